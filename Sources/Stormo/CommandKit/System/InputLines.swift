import Dispatch

/// The lines of standard input, as they come in.
package struct InputLines {
    private let input: StandardInput
    private let lineBytesMax: Int
    /// Lines that were given.
    private var count = 0
    /// What has come of the next line.
    private var rest: [UInt8] = []
    private var hasEnded = false
    /// Bytes that the caller has read from the input already.
    private var head: [UInt8]

    /// Lines of at most so many bytes. They begin with `head`.
    package init(_ input: StandardInput = StandardInput(), lineBytesMax: Int, after head: [UInt8] = []) {
        self.head = head
        self.input = input
        self.lineBytesMax = lineBytesMax
    }

    /// The lines that have come in, waiting for at least one; nil at the end. Throws for a line that is too long, after
    /// those before it were given.
    package mutating func next() async throws -> [[UInt8]]? {
        var lines: [[UInt8]] = []
        while lines.isEmpty, !hasEnded {
            guard rest.count <= lineBytesMax else {
                throw StandardInput.error("line \(count + 1) is longer than \(lineBytesMax) bytes")
            }
            let chunk = head.isEmpty ? try await input.arriving() : head
            head = []
            hasEnded = chunk.isEmpty
            var start = 0
            while let end = chunk[start...].firstIndex(of: 0x0A) {
                lines.append(rest + chunk[start..<end])
                rest = []
                start = end + 1
            }
            rest += chunk[start...]
        }
        if lines.isEmpty, !rest.isEmpty {
            lines = [rest]
            rest = []
        }
        count += lines.count
        return lines.isEmpty ? nil : lines
    }
}

extension StandardInput {
    /// Waits for the next bytes without blocking a task's thread; empty at the end.
    package func arriving() async throws -> [UInt8] {
        // On a thread of its own: those of tasks are too few to let one wait for a person.
        try await withCheckedContinuation { continuation in
            DispatchQueue.global().async { continuation.resume(returning: Result { try next() }) }
        }.get()
    }
}
