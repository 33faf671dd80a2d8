/// The line of `/proc/PID/stat` (proc(5)).
package struct ProcessStat {
    /// The process's id in the namespace of `/proc`.
    package let id: Int32
    /// The fields after the name. The first is the state, which proc(5) counts as field 3.
    package let fields: [Substring]

    /// Nil if there is no such process.
    /// - Parameter process: an id, or `self`.
    package static func read(_ process: String) -> ProcessStat? {
        guard let bytes = try? Files.read("/proc/\(process)/stat", bytesMax: 16_384) else { return nil }
        return ProcessStat(bytes)
    }

    /// The name may hold any bytes, so the fields count from its last bracket.
    init?(_ line: [UInt8]) {
        guard let bracket = line.lastIndex(of: UInt8(ascii: ")")),
            let id = Int32(String(decoding: line.prefix { $0 != UInt8(ascii: " ") }, as: UTF8.self))
        else { return nil }
        self.id = id
        fields = String(decoding: line[(bracket + 1)...], as: UTF8.self).split(separator: " ")
    }
}
