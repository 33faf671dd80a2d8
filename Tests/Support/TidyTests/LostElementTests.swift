import Foundation
import Testing

/// The compiler's fault that the rule on awaited tuples is about, shown by a program of a few lines.
@Suite struct LostElementTests {
    /// Prints the first elements of tuples that tasks return, in order. `BODY` is how a task makes its tuple.
    private static let program = """
        struct Failure: Error {}

        @inline(never) func half(_ number: Int) async throws(Failure) -> Int {
            await Task.yield()
            guard number >= 0 else { throw Failure() }
            return number / 2
        }

        @main struct Main {
            static func main() async {
                let pairs = await withTaskGroup(of: (Int, Int).self) { group in
                    for index in 1...4 {
                        group.addTask { do throws(Failure) { BODY } catch { return (index, -1) } }
                    }
                    return await group.reduce(into: [Int]()) { $0.append($1.0) }
                }
                print(pairs.sorted())
            }
        }
        """

    @Test func `an optimised task keeps a tuple that is made after the call`() throws {
        #expect(try output("let value = try await half(index); return (index, value)") == "[1, 2, 3, 4]\n")
    }

    @Test func `an optimised task may lose the elements before an awaited call`() throws {
        let output = try output("return (index, try await half(index))")
        // A repaired compiler passes too. Once .swift-version names one, remove the rule `awaitedTuples` and these tests.
        withKnownIssue("Swift 6.3.1 miscompiles this pattern.", isIntermittent: true) {
            #expect(output == "[1, 2, 3, 4]\n")
        }
    }

    /// Compiles the program with `-O`, runs it, and gives what it prints.
    private func output(_ body: String) throws -> String {
        let folder = FileManager.default.temporaryDirectory.appending(path: "stormo-optimised-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        let source = folder.appending(path: "main.swift")
        try Self.program.replacing("BODY", with: body).write(to: source, atomically: true, encoding: .utf8)
        let binary = folder.appending(path: "program").path
        _ = try run(["swiftc", "-parse-as-library", "-O", source.path, "-o", binary])
        return try run([binary])
    }

    private func run(_ command: [String]) throws -> String {
        let (process, pipe) = (Process(), Pipe())
        process.executableURL = URL(filePath: "/usr/bin/env")
        process.arguments = command
        process.standardOutput = pipe
        try process.run()
        let output = String(decoding: try pipe.fileHandleForReading.readToEnd() ?? Data(), as: UTF8.self)
        process.waitUntilExit()
        try #require(process.terminationStatus == 0, "\(command.joined(separator: " ")) failed")
        return output
    }
}
