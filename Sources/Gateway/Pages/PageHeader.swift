/// The header that the pages share.
enum PageHeader {
    private static let opening = #"<header class="top" data-shows=""#
    private static let closing = #""></header>"#
    private static let navigation = #"<nav aria-label="Pages"></nav>"#
    /// The elements that a page can name in `data-shows`, by their ids. The page's script keeps them up to date.
    private static let states: [Substring: String] = [
        "health": #"<span id="health" data-status="unknown">Cluster unknown</span>"#,
        "connection": #"<span id="connection" role="status"><span id="connection-label">Connecting</span></span>"#,
        "connection-detail": #"<span id="connection-detail">trying</span>"#,
    ]

    /// Fills an empty header, and the empty navigation of a page that brings its own header.
    static func fill(_ page: String, links: String) -> String {
        var page = page
        if let start = page.firstRange(of: opening), let end = page[start.upperBound...].firstRange(of: closing) {
            let shown = page[start.upperBound..<end.lowerBound].split(separator: " ").compactMap { states[$0] }
            let header = """
                <header class="top">
                <div class="brand"><img src="/web/icon.svg" alt="">Stormo</div>
                \(navigation)
                <div class="state">\(shown.joined(separator: " ")) <button id="sign-in" type="button">Sign in</button></div>
                </header>
                """
            page.replaceSubrange(start.lowerBound..<end.upperBound, with: header)
        }
        return page.replacing(navigation, with: #"<nav aria-label="Pages">\#(links)</nav>"#)
    }
}
