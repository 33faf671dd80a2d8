import Glibc

@testable import Stormo

/// A small library in C, compiled here, that stands before the system's in processes that a test starts.
struct PreloadedLibrary {
    private let path: String

    private static let compiler: String? = {
        let path = getenv("PATH").map { String(cString: $0) } ?? "/usr/bin"
        let places = ["clang", "cc", "gcc"].flatMap { name in path.split(separator: ":").map { "\($0)/\(name)" } }
        return places.first { (path: String) in access(path, X_OK) == 0 }
    }()

    /// Why there is none; nil when there is.
    static let obstacle: String? = compiler == nil ? "no C compiler (clang, cc, gcc) is in the PATH" : nil

    /// Compiles it.
    init(_ name: String, _ source: String, in directory: TestDirectory) async throws {
        guard let compiler = Self.compiler else { throw WaitedInVain(description: Self.obstacle ?? "") }
        path = directory.newPath("\(name).so")
        let source = try directory.file("\(name).c", source)
        try await runCommand([compiler, "-shared", "-fPIC", "-O1", "-o", path, source], in: directory)
    }

    /// What a process needs to have it.
    var environment: [String: String] { ["LD_PRELOAD": path] }
}
