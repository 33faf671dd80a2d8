import Testing

@testable import Gateway

@Suite struct PageHeaderTests {
    private let navigation = #"<nav aria-label="Pages"><a>All</a></nav>"#

    @Test(arguments: ["", "health", "health connection connection-detail"])
    func `an empty header gets the links, the sign-in and the elements that it names`(shown: String) {
        let page = PageHeader.fill(#"<p><header class="top" data-shows="\#(shown)"></header><hr>"#, links: "<a>All</a>")
        let named = ["health", "connection", "connection-detail"].filter { page.contains(#"id="\#($0)""#) }
        #expect(named.joined(separator: " ") == shown)
        #expect(page.contains(navigation) && page.contains(#"id="sign-in""#))
        #expect(page.hasPrefix(#"<p><header class="top">"#) && page.hasSuffix("</header><hr>"))
    }

    @Test func `a page with a header of its own gets only the links`() {
        let page = PageHeader.fill(#"<header class="top"><nav aria-label="Pages"></nav></header>"#, links: "<a>All</a>")
        #expect(page == #"<header class="top">\#(navigation)</header>"#)
    }
}
