import Foundation
import Glibc

@testable import CommandKit
@testable import Stormo

/// `Soak/host.c`, with the file through which a test controls the processes that preload it.
struct PreloadedHost {
    /// The offsets of the fields of `struct host`.
    enum Field: Int {
        case clockOffsetSeconds = 4
        case syncDelayMs = 8
        case sleptSeconds = 12
    }

    private let library: PreloadedLibrary
    private let file: String

    init(in directory: TestDirectory) async throws {
        let source = try String(contentsOfFile: "\(Project.root)/Tests/Process/Soak/host.c", encoding: .utf8)
        library = try await PreloadedLibrary("host", source, in: directory)
        file = try directory.file("host", String(repeating: "\0", count: 16))
    }

    var environment: [String: String] { library.environment.merging(["SOAK_HOST": file]) { $1 } }

    /// Writes in place, because running processes have mapped the file.
    func set(_ field: Field, toBits bits: UInt32) throws {
        let descriptor = open(file, O_WRONLY | O_CLOEXEC)
        defer { close(descriptor) }
        guard pwrite(descriptor, [bits], 4, field.rawValue) == 4 else {
            throw WaitedInVain(description: "\(file): \(Files.text(ofError: errno))")
        }
    }
}
