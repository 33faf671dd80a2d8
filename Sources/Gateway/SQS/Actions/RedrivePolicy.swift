import StormoClient
import Wire

/// The attribute that sends a message to another queue after some receives.
struct RedrivePolicy: Equatable, Sendable {
    let target: String
    let receivesMax: Int

    init(_ text: String) throws(SQSError) {
        guard let input = try? SQSInput(json: Array(text.utf8)), let arn = try? input.text("deadLetterTargetArn"),
            TopicInfo.isName(SQSText.lastSegment(of: arn)),
            let count = try input.integer("maxReceiveCount", in: 1...1_000)
        else {
            throw .invalid("RedrivePolicy", expected: "JSON with deadLetterTargetArn and maxReceiveCount", found: text)
        }
        (target, receivesMax) = (SQSText.lastSegment(of: arn), count)
    }

    /// The policy in force, which a native command may have changed.
    init?(_ configuration: QueueConfiguration) {
        guard configuration.attemptsMax != QueueConfiguration.unlimitedAttempts,
            let target = configuration.deadLetterTopic.flatMap(SQSAddress.queue(owning:))
        else { return nil }
        (self.target, receivesMax) = (target, configuration.attemptsMax)
    }

    var text: String { #"{"deadLetterTargetArn":"\#(SQSAddress.arn(of: target))","maxReceiveCount":\#(receivesMax)}"# }
}
