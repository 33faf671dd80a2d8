import Glibc
import Wire
import WireTransport

/// Sends requests on some connections, each time when the last answer is there. One thread waits for all of them:
/// what measures must cost less than what is measured.
struct HTTPLoad {
    /// Returns the bytes of a request by its number.
    typealias Requests = @Sendable (UInt64) -> [UInt8]

    /// Why it could not begin.
    struct Failure: Error, CustomStringConvertible {
        let description: String
    }

    private struct Connection {
        let descriptor: Int32
        var answer: [UInt8] = []
        /// Bytes of the answer, once its head is there.
        var length: Int?
        var sentNs: UInt64 = 0
    }

    /// The longest wait for any answer, in ms, before it looks at the clock.
    private static let pollMs: Int32 = 100

    private let requests: Requests
    private var sent: UInt64 = 0
    private let recorder: LatencyRecorder
    private var connections: [Connection] = []
    private var buffer = [UInt8](repeating: 0, count: 1 << 16)

    /// Connects.
    init(_ address: HostPort, requests: @escaping Requests, connections count: Int, recorder: LatencyRecorder)
        throws(Failure)
    {
        self.requests = requests
        self.recorder = recorder
        for _ in 0..<count { connections.append(Connection(descriptor: try Self.connect(address))) }
    }

    private static func connect(_ address: HostPort) throws(Failure) -> Int32 {
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var found: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(address.host, String(address.port), &hints, &found) == 0, let first = found else {
            throw Failure(description: "\(address.host) is no address of a host")
        }
        defer { freeaddrinfo(found) }
        let descriptor = socket(first.pointee.ai_family, first.pointee.ai_socktype, 0)
        guard descriptor >= 0, Glibc.connect(descriptor, first.pointee.ai_addr, first.pointee.ai_addrlen) == 0 else {
            if descriptor >= 0 { close(descriptor) }
            throw Failure(description: "no gateway answers at \(address): name one by --gateway")
        }
        var on: Int32 = 1
        setsockopt(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY, &on, socklen_t(MemoryLayout<Int32>.size))
        return descriptor
    }

    /// Goes on until `isOver`; what is sent while `isMeasured` holds is recorded. Blocks its thread.
    mutating func run(isMeasured: () -> Bool, isOver: () -> Bool) {
        for index in connections.indices { send(index) }
        var events = connections.map { pollfd(fd: $0.descriptor, events: Int16(POLLIN), revents: 0) }
        while !isOver() {
            guard poll(&events, nfds_t(events.count), Self.pollMs) > 0 else { continue }
            let isMeasured = isMeasured()
            for index in events.indices where events[index].revents != 0 {
                guard receive(index, isMeasured: isMeasured) else {
                    events[index].fd = -1
                    continue
                }
            }
            if events.allSatisfy({ $0.fd < 0 }) { break }
        }
        for connection in connections { close(connection.descriptor) }
    }

    private mutating func send(_ index: Int) {
        let request = requests(sent)
        sent += 1
        connections[index].sentNs = SystemClock.monotonicNs
        connections[index].answer.removeAll(keepingCapacity: true)
        connections[index].length = nil
        // A request fits the buffer of a socket whose last answer has been read.
        _ = request.withUnsafeBytes {
            Glibc.send(connections[index].descriptor, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL))
        }
    }

    /// Reads what has come; false when the connection has ended.
    private mutating func receive(_ index: Int, isMeasured: Bool) -> Bool {
        let count = buffer.withUnsafeMutableBytes { recv(connections[index].descriptor, $0.baseAddress, $0.count, 0) }
        guard count > 0 else {
            recorder.record(error: "closed", detail: "the gateway closed a connection")
            return false
        }
        connections[index].answer += buffer[..<count]
        if connections[index].length == nil { connections[index].length = Self.length(of: connections[index].answer) }
        guard let length = connections[index].length, connections[index].answer.count >= length else { return true }
        if isMeasured {
            let latencyNs = SystemClock.monotonicNs - connections[index].sentNs
            if length > 9, connections[index].answer[9] == UInt8(ascii: "2") {
                recorder.record(latencyNs: latencyNs, items: 1)
            } else {
                let text = String(decoding: connections[index].answer, as: UTF8.self)
                recorder.record(
                    error: "status \(text.dropFirst(9).prefix(3))", detail: String(text.suffix(300)))
            }
        }
        send(index)
        return true
    }

    /// The bytes of an answer with its head; nil while that is not all there. Byte by byte: it is done for every answer.
    private static func length(of answer: [UInt8]) -> Int? {
        answer.withUnsafeBufferPointer { bytes in
            var (lineStart, length) = (0, 0)
            for index in bytes.indices where bytes[index] == UInt8(ascii: "\n") {
                if index - lineStart <= 1 { return index + 1 + length }
                if let found = number(UnsafeBufferPointer(rebasing: bytes[lineStart..<index])) { length = found }
                lineStart = index + 1
            }
            return nil
        }
    }

    private static let lengthName = Array("content-length:".utf8)

    /// The number in a line that says the body's length; nil for any other line.
    private static func number(_ line: UnsafeBufferPointer<UInt8>) -> Int? {
        guard line.count > lengthName.count else { return nil }
        for (index, letter) in lengthName.enumerated() where line[index] | 0x20 != letter | 0x20 { return nil }
        return line.dropFirst(lengthName.count).reduce(0) {
            (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($1) ? $0 * 10 + Int($1 - UInt8(ascii: "0")) : $0
        }
    }
}
