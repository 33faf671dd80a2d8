import ArgumentParser
import CommandKit
import Settings
import StormoClient
import Wire

/// Which frames are wanted.
struct TapOptions: ParsableArguments {
    @Option(help: "Only these messages, by name or number: writeRequest, 34.") var type: [String] = []
    @Option(help: "Only frames with this process, by its name or address.") var peer: String?
    @Option(help: "Only requests about this key, with their answers; * stands for any text.") var key: String?
    @Option(help: "Only requests about this topic, with their answers.") var topic: String?
    @Option(help: "Only frames of at least this size, as in 10KiB.") var larger: String?
    @Option(help: "Only requests whose answer took at least this long, with the answer, as in 50ms.") var slower:
        String?

    /// The filter without the id of its topic, which only a cluster or a capture knows.
    func unresolvedFilter() throws -> TapFilter {
        var filter = TapFilter()
        filter.types = try type.flatMap { $0.split(separator: ",") }.map { name in
            if let number = UInt16(name) {
                if MessageType(rawValue: number) != nil { return number }
                throw ValidationError("no message has the number \(number): proto-spec/messages.md lists them")
            }
            guard let type = MessageType.allCases.first(where: { "\($0)".lowercased() == name.lowercased() }) else {
                let near = MessageType.allCases.map { "\($0)" }.filter {
                    $0.lowercased().contains(name.lowercased().prefix(4))
                }
                throw ValidationError(
                    "no message is called '\(name)'"
                        + (near.isEmpty ? "" : "; did you mean \(near.joined(separator: ", "))?"))
            }
            return type.rawValue
        }
        filter.peer = peer ?? ""
        if let key {
            filter.key = PrintedBytes.typed(key)
            guard (1...WireLimits.keyBytesMax).contains(filter.key.count) else {
                throw ValidationError("--key has 1 to \(WireLimits.keyBytesMax) bytes")
            }
        }
        if let larger {
            guard let bytes = Quantity.bytes(larger), bytes <= TapFilter.snapBytesMax else {
                throw ValidationError("--larger is a size up to 16MiB, as in 10KiB")
            }
            filter.bytesMin = UInt32(bytes)
        }
        if let slower {
            guard let ms = Quantity.durationMs(slower, unit: "ms"), (1...3_600_000).contains(ms) else {
                throw ValidationError("--slower is a time from 1ms to 1h, as in 50ms")
            }
            filter.slowerUs = UInt32(ms) * 1_000
        }
        filter.topicName = topic ?? ""
        return filter
    }

    /// The filter. A topic must exist, since frames name it by its id.
    func filter(_ session: ClientSession) async throws -> TapFilter {
        var filter = try unresolvedFilter()
        if let topic {
            let known = try await session.run { try await $0.topics() }
            guard let found = known.first(where: { $0.name == topic }) else {
                throw ValidationError("there is no topic '\(topic)': `stormo topic list` shows all of them")
            }
            filter.topic = found.id
        }
        return filter
    }
}
