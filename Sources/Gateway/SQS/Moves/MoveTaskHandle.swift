import JSON

/// Names a move task, in the form that Amazon gives its handles.
struct MoveTaskHandle: Sendable {
    let id: String
    let queue: String

    init(id: String, queue: String) { (self.id, self.queue) = (id, queue) }

    init(_ text: String) throws(SQSError) {
        guard let bytes = Base64.decode(text), let input = try? SQSInput(json: bytes),
            let id = try? input.requiredText("taskId"), let arn = try? input.requiredText("sourceArn")
        else { throw .invalid("TaskHandle", expected: "one that StartMessageMoveTask has returned", found: text) }
        (self.id, queue) = (id, SQSText.lastSegment(of: arn))
    }

    var output: SQSOutput {
        let members: SQSOutput.Members = [("taskId", .text(id)), ("sourceArn", .text(SQSAddress.arn(of: queue)))]
        return .text(Base64.encode(SQSOutput.structure(members).json))
    }
}
