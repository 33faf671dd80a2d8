import ApplicationKit
import JSON

// The requests of chat services. A floor's name is a user's text, so each format uses elements that interpret no markup.
extension WebhookRequest {
    /// Slack refuses a longer header block.
    private static let slackHeaderMax = 150

    /// The body of a Slack incoming webhook. `text` is shown in push notifications, and by services that know no blocks.
    static func slack(_ message: AlertMessage) -> WebhookRequest {
        func escaped(_ text: String) -> String {
            let entities: [Unicode.Scalar: String] = ["&": "&amp;", "<": "&lt;", ">": "&gt;"]
            return text.unicodeScalars.map { entities[$0] ?? String($0) }.joined()
        }
        var header = message.title
        while escaped(header).utf16.count > slackHeaderMax { header = header.dropLast(2) + "…" }
        return object { json in
            json.member("text", escaped(message.title + "\n" + message.body))
            json.member("mrkdwn", false)
            json.objects("blocks", [("header", header), ("section", message.body)]) { json, block in
                json.member("type", block.0)
                json.name("text")
                json.object { json in
                    json.member("type", "plain_text")
                    json.member("text", escaped(block.1))
                    json.member("emoji", false)
                }
            }
        }
    }

    /// The body of a Teams workflow's webhook trigger: one Adaptive Card. Unlike a `TextBlock`, a `TextRun` is not Markdown.
    static func teams(_ message: AlertMessage) -> WebhookRequest {
        let color =
            switch message.tone {
            case .info: "Accent"
            case .warning: "Warning"
            case .critical: "Attention"
            case .resolved: "Good"
            }
        func writeCard(to json: inout JSONWriter) {
            json.member("$schema", "http://adaptivecards.io/schemas/adaptive-card.json")
            json.member("type", "AdaptiveCard")
            json.member("version", "1.4")
            json.objects("body", ([message.title] + message.lines).enumerated()) { json, line in
                json.member("type", "RichTextBlock")
                json.objects("inlines", [line.element]) { json, text in
                    json.member("type", "TextRun")
                    json.member("text", text)
                    guard line.offset == 0 else { return }
                    json.member("weight", "Bolder")
                    json.member("size", "Medium")
                    json.member("color", color)
                }
            }
        }
        return object { json in
            json.member("type", "message")
            json.objects("attachments", ["application/vnd.microsoft.card.adaptive"]) { json, type in
                json.member("contentType", type)
                json.name("content")
                json.object(writeCard)
            }
        }
    }

    /// A message for the URL of an ntfy topic. It is far below the 4,096 bytes at which ntfy makes it an attachment.
    static func ntfy(_ message: AlertMessage) -> WebhookRequest {
        // Priorities go from 1 to 5, and ntfy shows these tags as emoji.
        let (priority, tag) =
            switch message.tone {
            case .info: ("3", "information_source")
            case .warning: ("4", "warning")
            case .critical: ("5", "rotating_light")
            case .resolved: ("2", "white_check_mark")
            }
        return WebhookRequest(
            body: Array(message.body.utf8),
            headers: [
                "Content-Type": "text/plain; charset=utf-8", "X-Priority": priority, "X-Tags": tag,
                "X-Title": EncodedWords.encode(message.title).joined(separator: " "),
            ])
    }

    /// A request whose body is one JSON object.
    static func object(_ members: (inout JSONWriter) -> Void) -> WebhookRequest {
        var json = JSONWriter()
        json.object(members)
        return WebhookRequest(body: json.bytes)
    }
}

extension JSONWriter {
    /// Writes a member that is an array with one object for each element.
    fileprivate mutating func objects<Element>(
        _ name: String, _ elements: some Sequence<Element>, _ members: (inout JSONWriter, Element) -> Void
    ) {
        self.name(name)
        array { json in
            for element in elements { json.object { members(&$0, element) } }
        }
    }
}
