@testable import Gateway

/// Fuzz targets for the forms and signatures of SQS.
enum SQSTargets {
    /// The input is a form, and is also tried as the text of a field and of an XML element.
    static func forms(_ bytes: [UInt8]) {
        if let form = try? SQSForm(bytes) {
            let fields = bytes.split(separator: UInt8(ascii: "&"))
            check(
                (try? SQSForm(Array(fields.reversed().joined(separator: "&".utf8)))) == form,
                "the order of fields means nothing")
            for entry in (try? SQSInput.form(form).list("Entries", element: "Entry")) ?? [] {
                _ = try? entry.integer("DelaySeconds", in: SQSLimits.delaySeconds)
                _ = try? entry.map("Attributes", element: "Attribute").map { try $0.value.text("DataType") }
            }
        }
        let text = String(decoding: bytes, as: UTF8.self)
        _ = SQSText.lastSegment(of: text)
        let value = (try? SQSForm(Array("a=\(PercentCoding.encoded(text))".utf8)))?.members["a"]?.value
        check(value?.utf8.elementsEqual(text.utf8) == true, "a value survives a round trip")
        let xml = SQSOutput.xml(root: "a", [("b", .text(text))])
        check(xml.count { $0 == UInt8(ascii: "<") } == 5 && SQSText.text(xml) != nil, "text stays text in XML")
    }

    /// The input's lines are the `Authorization` header, the date, the path, the query and the host.
    static func signatures(_ bytes: [UInt8]) {
        let lines = bytes.split(separator: 0x0A, omittingEmptySubsequences: false).map {
            String(decoding: $0, as: UTF8.self)
        }
        guard lines.count >= 5, let signature = try? SignatureV4(authorization: lines[0]) else { return }
        // Noon on 1 January 2026.
        if (try? signature.checkCoverage(date: lines[1], hasTarget: true, nowMs: 1_767_268_800_000)) != nil {
            check(signature.scope.starts(with: "20260101".utf8), "only a key of the present day is accepted")
        }
        let request = signature.canonicalRequest(
            path: lines[2][...], query: lines[3][...], headers: [("host", lines[4])], bodyDigest: "")
        check(
            request.count { $0 == 0x0A } == signature.signedHeaders.count + 5, "no part adds a line to the signed text")
    }
}
