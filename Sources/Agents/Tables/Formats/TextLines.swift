/// The lines of a text file of any size in UTF-8.
package struct TextLines: Sendable {
    /// A line that is not blank.
    package struct Line: Sendable {
        /// From 1.
        package let number: Int
        package let bytes: [UInt8]
        /// False if the file ends without a line end after it.
        package let isTerminated: Bool
    }

    private let source: ByteSource

    package init(_ source: ByteSource) { self.source = source }

    /// Passes the lines to `body`, until it returns false. CR LF, LF and CR each end a line.
    package func scan(progress: ByteSource.Progress, _ body: (Line) throws -> Bool) throws {
        var (pending, number, previous, wantsMore): ([UInt8], Int, UInt8, Bool) = ([], 0, 0, true)
        func emit(isTerminated: Bool) throws {
            number += 1
            defer { pending.removeAll(keepingCapacity: true) }
            guard pending.contains(where: { $0 > 0x20 }) else { return }
            wantsMore = try body(Line(number: number, bytes: pending, isTerminated: isTerminated))
        }
        try source.scan(progress: progress) { chunk in
            for byte in chunk where wantsMore {
                defer { previous = byte }
                if byte != 0x0A, byte != 0x0D {
                    pending.append(byte)
                } else if byte == 0x0D || previous != 0x0D {
                    try emit(isTerminated: true)
                }
            }
            guard pending.count <= TableLimits.rowBytes else {
                throw FileProblem("line \(number + 1) is longer than \(TableLimits.rowBytes >> 20) MiB")
            }
            return wantsMore
        }
        if wantsMore { try emit(isTerminated: false) }
    }
}
