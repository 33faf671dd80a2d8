import HTTPTypes
import NIOCore

/// The pages and what they load.
struct PageRoutes {
    let services: GatewayServices

    var routes: [Route] {
        let pages = services.pages
        let first = pages[0].path
        // Links in a page count from its path, so it has only one.
        func redirect(_ path: String, to page: String) -> Route {
            Route(.get, path, .open) { _ in Response(status: .found, headers: [.location: Self.root(from: path) + page])
            }
        }
        let unlisted = services.extensions.flatMap(\.unlistedPages).map { page in
            Route(.get, page.path, .open) { try show(page.file, at: page.path, $0) }
        }
        let listed = pages.map { page in Route(.get, page.path, .open) { try show(page.file, at: page.path, $0) } }
        return listed + unlisted
            + pages.map { redirect("\($0.path)/", to: $0.path) } + [
                redirect("/", to: first),
                Route(.get, "/web/{file...}", .open) { try file(.web, $0) },
                Route(.get, "/lib/leaflet/{file...}", .open) { try file(.leaflet, $0) },
                Route(.get, "/lib/chart.js/{file...}", .open) { try file(.chart, $0) },
            ]
    }

    /// The relative path from a page to the gateway's root, without a final slash. A proxy may serve that root under a prefix.
    private static func root(from path: String) -> String {
        let depth = path.count { $0 == "/" } - 1
        return depth == 0 ? "." : Array(repeating: "..", count: depth).joined(separator: "/")
    }

    /// Names the kinds of grant that a page's application has, so that scripts can hide the page from accounts without one.
    private func kindsAttribute(of page: Page) -> String {
        let routes = services.extensions.first { $0.pages.contains(page) }?.routes ?? []
        let kinds = Set(routes.compactMap { $0.resources?.subject?.kind.name }).sorted().joined(separator: " ")
        return kinds.isEmpty ? "" : " data-kinds=\"\(kinds)\""
    }

    /// Fills in the header, and makes the file's absolute paths relative.
    private func show(_ name: String, at path: String, _ call: Call) throws(Problem) -> Response {
        let file = services.files.file(name, in: .web).map { file in
            let links = services.pages.map { other in
                let current = other.path == path ? " aria-current=\"page\"" : ""
                return "<a href=\"\(other.path)\"\(current)\(kindsAttribute(of: other))>\(other.title)</a>"
            }
            var text = PageHeader.fill(String(buffer: file.content), links: links.joined())
            for attribute in [" href=\"", " src=\"", " action=\""] {
                text = text.replacing(attribute + "/", with: attribute + Self.root(from: path) + "/")
            }
            return StaticFiles.File(content: ByteBuffer(string: text), contentType: file.contentType)
        }
        return try answer(file, call, cacheControl: "no-cache")
    }

    private func file(_ folder: StaticFiles.Folder, _ call: Call) throws(Problem) -> Response {
        // The gateway's own files change with it; the libraries only when the system is updated.
        try answer(
            services.files.file(call.parameter("file"), in: folder), call,
            cacheControl: folder == .web ? "no-cache" : "public, max-age=86400")
    }

    private func answer(_ file: StaticFiles.File?, _ call: Call, cacheControl: String) throws(Problem) -> Response {
        guard let file else {
            throw .notFound(
                "file",
                "this gateway has no such file; if it has no pages at all, check gateway.web, or run the program of 'make release'"
            )
        }
        let headers: HTTPFields = [
            .contentType: file.contentType, .eTag: EntityTag.quoted(file.tag), .cacheControl: cacheControl,
        ]
        if let header = call.header(.ifNoneMatch), EntityTag.isNamed(file.tag, in: header) {
            return Response(status: .notModified, headers: headers)
        }
        return Response(status: .ok, headers: headers, body: Array(buffer: file.content))
    }
}
