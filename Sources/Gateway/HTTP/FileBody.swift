import HTTPTypes

/// The body of a request to a route that takes a file as it is.
enum FileBody {
    static let mediaType = "application/octet-stream"

    /// A page of another origin can send these types without a preflight, and a form's body is not the file's bytes.
    private static let formTypes = ["application/x-www-form-urlencoded", "multipart/form-data", "text/plain"]

    /// The 415 for a body that is compressed, has no declared type, or has that of a form; nil for any other.
    static func problem(with headers: HTTPFields) -> Problem? {
        if let problem = JSONBody.encodingProblem(with: headers) { return problem }
        let type = headers[.contentType]?.lowercased() ?? ""
        guard type.isEmpty || formTypes.contains(where: type.contains) else { return nil }
        return Problem(
            .unsupportedMediaType, "unsupported_media_type", "The body is not declared as a file",
            "send the file's bytes with Content-Type: \(mediaType)")
    }
}
