/// The names of a queue. A cluster is one account in one region.
enum SQSAddress {
    static let account = "000000000000"
    private static let topicPrefix = "sqs."

    static func topic(of queue: String) -> String { topicPrefix + queue }

    static func queue(owning topic: String) -> String? {
        topic.hasPrefix(topicPrefix) ? String(topic.dropFirst(topicPrefix.count)) : nil
    }

    static func arn(of queue: String) -> String { "arn:aws:sqs:us-east-1:\(account):\(queue)" }

    /// Whether a path is the root, or begins with the number of an account. No native route does.
    static func isEndpoint(_ path: Substring) -> Bool {
        path.utf8.dropFirst().prefix { $0 != UInt8(ascii: "/") }.allSatisfy { (0x30...0x39).contains($0) }
    }
}
