import Wire

/// The `Authorization` header of AWS Signature Version 4, and the texts that it signs.
struct SignatureV4: Sendable {
    let keyID: String
    /// `DAY/REGION/SERVICE/aws4_request`.
    let scope: [UInt8]
    /// In lower case.
    let signedHeaders: [String]
    /// In hexadecimal digits.
    let signature: [UInt8]

    private static let algorithm = Array("AWS4-HMAC-SHA256".utf8)
    private static let scopeEnd = Array("/sqs/aws4_request".utf8)
    private static let headerBytesMax = 2_048
    private static let newline = UInt8(ascii: "\n")

    init(authorization: String?) throws(SQSError) {
        let bytes = Array((authorization ?? "").utf8)
        guard bytes.starts(with: Self.algorithm) else {
            throw SQSError(
                .missingAuthenticationToken,
                "the request has no Signature Version 4: sign it with a key from `stormo token create NAME --sqs`")
        }
        let parts = bytes.dropFirst(Self.algorithm.count).split { $0 == UInt8(ascii: ",") || $0 == UInt8(ascii: " ") }
        func part(_ label: String) -> ArraySlice<UInt8>? {
            parts.first { $0.starts(with: label.utf8) }?.dropFirst(label.utf8.count)
        }
        guard bytes.count <= Self.headerBytesMax, parts.count == 3, let credential = part("Credential="),
            let slash = credential.firstIndex(of: UInt8(ascii: "/")), let names = part("SignedHeaders="),
            let signature = part("Signature=")
        else {
            throw SQSError(
                .incompleteSignature, "the Authorization header needs Credential=ID/SCOPE, SignedHeaders and Signature")
        }
        keyID = String(decoding: credential[..<slash], as: UTF8.self)
        scope = Array(credential[(slash + 1)...])
        signedHeaders = names.split(separator: UInt8(ascii: ";")).map { String(decoding: $0, as: UTF8.self) }
        self.signature = Array(signature)
        // A repeated name would multiply the text to digest.
        guard zip(signedHeaders, signedHeaders.dropFirst()).allSatisfy(<) else {
            throw SQSError(.incompleteSignature, "SignedHeaders must be sorted, and name each header once")
        }
    }

    /// Throws unless the signature is recent, is meant for SQS, and covers the headers that give the request its meaning.
    /// - Parameter hostMs: this host's clock. After the hosts' clocks were set right, it is right before the cluster's is.
    func checkCoverage(date: String, hasTarget: Bool, nowMs: UInt64, hostMs: UInt64? = nil) throws(SQSError) {
        guard let signedMs = Self.milliseconds(date) else {
            throw .invalid(
                "X-Amz-Date", expected: "a time such as 20260131T235959Z", found: date, as: .incompleteSignature)
        }
        guard signedHeaders.contains("host"), !hasTarget || signedHeaders.contains("x-amz-target") else {
            throw SQSError(.incompleteSignature, "the headers Host and X-Amz-Target must be signed")
        }
        guard scope.starts(with: date.utf8.prefix(8)), scope.suffix(Self.scopeEnd.count) == Self.scopeEnd[...],
            scope.count(where: { $0 == UInt8(ascii: "/") }) == 3
        else {
            throw SQSError(
                .signatureDoesNotMatch, "the credential's scope must be \(date.prefix(8))/REGION/sqs/aws4_request")
        }
        func isNear(_ ms: UInt64) -> Bool { max(signedMs, ms) - min(signedMs, ms) <= SQSLimits.clockSkewMs }
        guard isNear(nowMs) || hostMs.map(isNear) == true else {
            throw SQSError(
                .signatureDoesNotMatch,
                "the request was signed at \(date), more than 15 minutes from the cluster's \(Timestamp.rfc3339(milliseconds: nowMs)): check the clocks"
            )
        }
    }

    /// The canonical form of a POST. `path` and `query` are as they were sent, and the headers' names are in lower case.
    func canonicalRequest(
        path: Substring, query: Substring, headers: [(name: String, value: String)], bodyDigest: String
    ) -> [UInt8] {
        var text: [UInt8] = []
        text.reserveCapacity(512)
        let path = path == "/" ? "/" : Self.encoded(String(path)).replacing("%2F", with: "/")
        text += "POST\n\(path)\n\(query.isEmpty ? "" : Self.canonicalQuery(query))\n".utf8
        for name in signedHeaders {
            text += name.utf8
            text.append(UInt8(ascii: ":"))
            var isFirst = true
            for header in headers where header.name == name {
                if !exchange(&isFirst, with: false) { text.append(UInt8(ascii: ",")) }
                for byte in header.value.utf8 where byte != UInt8(ascii: " ") || text.last != byte { text.append(byte) }
            }
            text.append(Self.newline)
        }
        for line in [signedHeaders.joined(separator: ";"), bodyDigest] {
            text.append(Self.newline)
            text += line.utf8
        }
        return text
    }

    func stringToSign(date: String, requestDigest: String) -> [UInt8] {
        var text = Self.algorithm
        text.reserveCapacity(256)
        for line in [Array(date.utf8), scope, Array(requestDigest.utf8)] {
            text.append(Self.newline)
            text += line
        }
        return text
    }

    private static func canonicalQuery(_ query: Substring) -> String {
        func normalized(_ text: Substring) -> String { encoded(PercentCoding.decoded(text) ?? String(text)) }
        let pairs = query.split(separator: "&").map { pair in
            let name = pair.prefix { $0 != "=" }
            return (normalized(name), normalized(pair[name.endIndex...].dropFirst()))
        }
        return pairs.sorted(by: <).map { "\($0)=\($1)" }.joined(separator: "&")
    }

    private static func encoded(_ text: String) -> String { PercentCoding.encoded(text).replacing(":", with: "%3A") }

    /// Reads the basic format of ISO 8601 by adding the separators that it omits.
    private static func milliseconds(_ date: String) -> UInt64? {
        var text = Array(date.utf8)
        guard text.count == 16 else { return nil }
        for index in [13, 11, 6, 4] { text.insert(UInt8(ascii: index > 8 ? ":" : "-"), at: index) }
        return Timestamp.milliseconds(rfc3339: String(decoding: text, as: UTF8.self))
    }
}
