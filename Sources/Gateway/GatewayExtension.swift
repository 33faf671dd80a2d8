package import Telemetry
package import Wire

/// What an application adds to a gateway. Everything is optional.
package struct GatewayExtension: Sendable {
    /// Its calls. No other application has one of the same path and method.
    package var routes: [Route] = []
    /// Its event streams, whose clients the gateway's metrics count.
    package var streams: [StreamFeed] = []
    /// Its pages, in the order in which the header of every page lists them.
    package var pages: [Page] = []
    /// Files of pages that no header lists, by the pattern of their path, such as `/track/{token}`.
    package var unlistedPages: [(path: String, file: String)] = []
    /// The directory of all files that its pages load, served under `/web/`; nil when there is none.
    package var webDirectory: String?
    /// Other origins from which its pages load images, such as `https://tiles.example.org`.
    package var imageOrigins: [String] = []
    /// Its keys whose values are computed when they are read.
    package var computedKeys: (any ComputedKeys)?
    /// By topic, a function that returns a published record with the key that its value requires. A retry must get the same result.
    package var recordKeys: [String: @Sendable (Record) -> Record] = [:]
    /// Appends its metrics to `/metrics`.
    package var metrics: (@Sendable (inout PrometheusText) -> Void)?
    /// Each returns a present problem for `/health`, without asking the cluster.
    package var problems: [@Sendable () -> ApplicationProblem?] = []
    /// Work that goes on as long as the gateway runs. It is cancelled at the end.
    package var background: [@Sendable () async -> Void] = []

    /// Adds nothing.
    package init() {}
}

/// The reason why an application cannot work. `/health` needs no token, so it must reveal no stored value.
package struct ApplicationProblem: Sendable, Hashable {
    package let kind: String
    package let text: String
    /// Whether it turns the status `ok` into `degraded`.
    package let isDegrading: Bool

    package init(kind: String, text: String, isDegrading: Bool) {
        self.kind = kind
        self.text = text
        self.isDegrading = isDegrading
    }
}

/// A page for people.
package struct Page: Sendable, Hashable {
    /// Where it is: `/dashboard/energy`.
    package let path: String
    /// Its name in the header of every page.
    package let title: String
    /// Its HTML file. `PageHeader` fills its header.
    package let file: String

    package init(path: String, title: String, file: String) {
        self.path = path
        self.title = title
        self.file = file
    }

    /// The cluster's own page.
    package static let cluster = Page(path: "/dashboard/cluster", title: "Cluster", file: "cluster.html")
    static let search = Page(path: "/dashboard/search", title: "Search", file: "search.html")
    static let keys = Page(path: "/dashboard/keys", title: "Keys", file: "keys.html")
    static let topics = Page(path: "/dashboard/topics", title: "Topics", file: "topics.html")
    static let queues = Page(path: "/dashboard/queues", title: "Queues", file: "queues.html")
    static let access = Page(path: "/dashboard/access", title: "Access", file: "access.html")
    /// The gateway's calls, the last page.
    static let api = Page(path: "/dashboard/api", title: "API", file: "api.html")
}
