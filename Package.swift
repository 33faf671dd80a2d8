// swift-tools-version: 6.2
import PackageDescription

/// The one settings block: every target of the package is compiled under the same rules.
let features: [SwiftSetting] = [
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("InternalImportsByDefault"),
]

/// Tests look into the modules that users run, so that one optimised build serves both. Only the Makefile asks for it: packages
/// that depend on the client get none of these flags.
let testable: [SwiftSetting] =
    Context.environment["STORMO_TESTABLE"] == nil
    ? [] : [.unsafeFlags(["-enable-testing"], .when(configuration: .release))]
let settings = features + testable

/// For the cluster's state machines, which nothing re-enters: the program skips their run-time checks of exclusive access. The
/// simulator runs the same code in a build that keeps them.
let deterministic: [SwiftSetting] =
    Context.environment["STORMO_UNCHECKED_CORE"] == nil
    ? settings : settings + [.unsafeFlags(["-enforce-exclusivity=unchecked"], .when(configuration: .release))]

/// For tests, and for code that only parses flags, composes the program or prints a report: it compiles in a fifth of the time.
/// Whatever moves data stays optimised.
let unoptimised = settings + [.unsafeFlags(["-Onone"], .when(configuration: .release))]

/// What users run needs no Swift on its host. Only the linker is told, so that tests, which cannot be linked like this, share
/// everything compiled. Foundation's archives name no others that they need. Unlike gold, lld does not warn of their `mktemp`.
/// The program exports only what it replaces in the C and C++ libraries, so that the linker can drop unused code.
let selfContained: [LinkerSetting] = [
    .unsafeFlags(
        [
            "-use-ld=lld", "-static-stdlib", "-l_FoundationICU", "-l_FoundationCShims", "-l_FoundationCollections",
            "-lCoreFoundation",
            "-lFoundationEssentials", "-l_FoundationICU", "-lswiftSynchronization", "-Xlinker", "--no-export-dynamic",
        ], .when(platforms: [.linux], configuration: .release))
]

/// The Makefile builds with the tested version of each package. A package that depends on the client may choose newer ones.
let isPinned = Context.environment["STORMO_PINNED"] != nil

func dependency(_ repository: String, from oldest: Version, pinned: Version) -> Package.Dependency {
    let url = "https://github.com/\(repository).git"
    return isPinned ? .package(url: url, exact: pinned) : .package(url: url, from: oldest)
}

/// The packages that other packages link into the program. The program names their products, or SwiftPM warns that they are unused.
let indirect: [(package: String, product: String, version: Version)] =
    isPinned
    ? [
        ("swift-async-algorithms", "AsyncAlgorithms", "1.1.4"), ("swift-atomics", "Atomics", "1.3.0"),
        ("swift-numerics", "Numerics", "1.1.1"),
    ] : []

// Products of other packages, named once.
let nioCore = Target.Dependency.product(name: "NIOCore", package: "swift-nio")
let nioPosix = Target.Dependency.product(name: "NIOPosix", package: "swift-nio")
let nioHTTP1 = Target.Dependency.product(name: "NIOHTTP1", package: "swift-nio")
let nioEmbedded = Target.Dependency.product(name: "NIOEmbedded", package: "swift-nio")
let logging = Target.Dependency.product(name: "Logging", package: "swift-log")
let deque = Target.Dependency.product(name: "DequeModule", package: "swift-collections")
let lifecycle = Target.Dependency.product(name: "ServiceLifecycle", package: "swift-service-lifecycle")
let httpTypes = Target.Dependency.product(name: "HTTPTypes", package: "swift-http-types")
let nioSSL = Target.Dependency.product(name: "NIOSSL", package: "swift-nio-ssl")
let arguments = Target.Dependency.product(name: "ArgumentParser", package: "swift-argument-parser")
let histogram = Target.Dependency.product(name: "Histogram", package: "hdrhistogram-swift")

/// What every module of commands uses.
let ofCommands: [Target.Dependency] = [
    "CommandKit", "Settings", "JSON", "Wire", "WireTransport", "StormoClient", arguments, logging,
]

/// What the tests of a running gateway use.
let ofGatewayTests: [Target.Dependency] = [
    "JSON", "Gateway", "StormoClient", "NodeShell", "NodeCore", "Wire", "WireTransport", "TestKit", httpTypes, logging,
    lifecycle,
]

/// A target of production code.
func library(
    _ name: String, _ path: String, _ dependencies: [Target.Dependency] = [], resources: [Resource]? = nil,
    settings: [SwiftSetting] = settings
) -> Target {
    .target(
        name: name, dependencies: dependencies, path: "Sources/\(path)", resources: resources, swiftSettings: settings)
}

/// An application in `Sources/Agents/NAME`, with its tests in `Tests/Agents/NAMETests`.
struct Application {
    let name: String
    /// Dependencies beyond those of every application.
    var uses: [Target.Dependency] = []
}

/// The applications of the program; `Sources/Stormo/Stormo/Applications.swift` lists the same.
let applications = [
    Application(name: "DroneDispatch"),
    Application(name: "EnergyGuard", uses: ["CMosquitto", deque, nioCore, nioPosix, nioHTTP1, nioSSL]),
]
/// Applications that are compiled and tested, and are not part of the program.
let examples = [Application(name: "GuestBook")]
let applicationModules = applications.map { Target.Dependency.target(name: $0.name) }

/// The targets of an application: its pure rules, everything else, and its tests.
func targets(of application: Application) -> [Target] {
    let name = application.name
    let common: [Target.Dependency] = [
        .target(name: "\(name)Rules"), "ApplicationKit", "CommandKit", "Settings", "JSON", "Wire", "StormoClient",
        "Gateway", arguments, logging,
    ]
    let own: [Target.Dependency] = [
        "CSV", "Tables", "Telemetry", "TimeZones", "WireTransport", httpTypes, lifecycle,
    ]
    return [
        library("\(name)Rules", "Agents/\(name)/Rules", ["Wire", "JSON", "TimeZones"]),
        .target(
            name: name, dependencies: common + own + application.uses, path: "Sources/Agents/\(name)",
            exclude: ["Rules"], resources: [.copy("Web")], swiftSettings: settings),
        tests("Agents/\(name)Tests", common + [.target(name: name), "ApplicationTestKit", "RealData", "SampleData"]),
    ]
}

/// A target of tests, named like the last folder of its path.
func tests(
    _ path: String, _ dependencies: [Target.Dependency], exclude: [String] = [], resources: [Resource]? = nil,
    settings: [SwiftSetting] = unoptimised
) -> Target {
    .testTarget(
        name: String(path.drop { $0 != "/" }.dropFirst()), dependencies: dependencies, path: "Tests/\(path)",
        exclude: exclude, resources: resources,
        swiftSettings: settings)
}

let package = Package(
    name: "stormo",
    products: [
        .executable(name: "stormo", targets: ["StormoProgram"]),
        .executable(name: "stormo-sim", targets: ["stormo-sim"]),
        .library(name: "StormoClient", targets: ["StormoClient"]),
    ],
    dependencies: [
        dependency("apple/swift-nio", from: "2.101.0", pinned: "2.101.2"),
        dependency("apple/swift-nio-ssl", from: "2.37.0", pinned: "2.37.6"),
        dependency("apple/swift-log", from: "1.14.0", pinned: "1.16.2"),
        dependency("apple/swift-collections", from: "1.3.0", pinned: "1.6.0"),
        dependency("apple/swift-argument-parser", from: "1.5.0", pinned: "1.8.2"),
        dependency("swift-server/swift-service-lifecycle", from: "2.8.0", pinned: "2.13.0"),
        dependency("apple/swift-http-types", from: "1.8.0", pinned: "1.8.0"),
        dependency("HdrHistogram/hdrhistogram-swift", from: "0.2.0", pinned: "0.2.0"),
    ] + indirect.map { dependency("apple/\($0.package)", from: $0.version, pinned: $0.version) },
    targets: (applications + examples).flatMap(targets(of:)) + [
        // Wire: bytes in, values out.
        .systemLibrary(name: "CLZ4", path: "Sources/Wire/CLZ4", pkgConfig: "liblz4", providers: [.apt(["liblz4-dev"])]),
        library("Wire", "Wire/Wire", ["CLZ4"], settings: deterministic),
        .systemLibrary(
            name: "COpenSSL", path: "Sources/Wire/COpenSSL", pkgConfig: "libcrypto", providers: [.apt(["libssl-dev"])]),
        library("Certificates", "Wire/Certificates", ["Wire", "COpenSSL"]),
        library(
            "WireTransport", "Wire/WireTransport",
            ["Wire", "Certificates", "COpenSSL", nioCore, nioPosix, nioSSL, logging, deque]),
        library("WireProbe", "Wire/WireProbe", ["Wire", "WireTransport", "JSON", nioCore, nioPosix]),
        library("QueueCore", "Wire/QueueCore", ["Wire", "TimeZones"], settings: deterministic),
        library(
            "ClusterAccess", "Wire/ClusterAccess", ["Settings", "Wire", "Certificates", "WireTransport", logging]),
        library(
            "StormoClient", "Wire/StormoClient",
            [
                "Wire", "WireTransport", "ClusterAccess", "Settings", "QueueCore", "TimeZones", nioCore, nioPosix,
                logging, deque,
            ]),

        // Node: what a cluster member decides, keeps and does.
        .systemLibrary(
            name: "CSQLite", path: "Sources/Node/CSQLite", pkgConfig: "sqlite3", providers: [.apt(["libsqlite3-dev"])]),
        library("Membership", "Node/Membership", ["Wire"], settings: deterministic),
        library(
            "NodeCore", "Node/NodeCore", ["Wire", "Membership", "QueueCore", "JSON", deque], settings: deterministic),
        library("NodeStorage", "Node/NodeStorage", ["Wire", "NodeCore", "CLZ4", "CSQLite", deque]),
        library(
            "NodeShell", "Node/NodeShell",
            [
                "Wire", "WireTransport", "WireProbe", "Certificates", "QueueCore", "Membership", "NodeCore",
                "NodeStorage", nioCore, nioPosix, logging, lifecycle, deque,
            ]),

        // JSON: one parser and one writer for gateway, applications and commands.
        library("JSON", "Shared/JSON"),

        // CSV: tables as spreadsheets write them, for the applications' files.
        library("CSV", "Agents/CSV"),

        // TimeZones: what the clocks of a place show, from the bytes of its zone file.
        library("TimeZones", "Shared/TimeZones", ["Wire"]),

        // Tables: CSV, workbooks, JSON and XML of any size, and what their columns hold.
        .systemLibrary(
            name: "CExpat", path: "Sources/Agents/CExpat", pkgConfig: "expat", providers: [.apt(["libexpat1-dev"])]),
        .systemLibrary(
            name: "CMinizip", path: "Sources/Agents/CMinizip", pkgConfig: "minizip",
            providers: [.apt(["libminizip-dev"])]),
        library("Tables", "Agents/Tables", ["CSV", "JSON", "Wire", "CExpat", "CMinizip"]),

        // Telemetry: what processes count, as Prometheus reads it.
        library("Telemetry", "Shared/Telemetry", ["Wire"]),

        // Diagnosis: what is wrong with a cluster, for commands and pages.
        library(
            "Diagnosis", "Shared/Diagnosis", ["Wire", "WireTransport", "QueueCore", "StormoClient", "Settings"],
            settings: unoptimised),

        // Claims: the rules of idempotency keys, as values that the simulator drives too.
        library("Claims", "Shared/Claims", ["Wire", "JSON"]),

        // Gateway: the cluster as HTTP. It knows no application.
        .systemLibrary(name: "CSocketOwner", path: "Sources/Shared/CSocketOwner"),
        library(
            "Gateway", "Gateway",
            [
                "JSON", "Telemetry", "Diagnosis", "Wire", "WireTransport", "COpenSSL", "StormoClient", "Claims",
                "QueueCore", "CSocketOwner", deque, httpTypes, nioCore,
                nioPosix, nioHTTP1, logging, lifecycle,
            ],
            resources: [.copy("Web")]),

        // Settings: one definition each, from which flags, environment names and the reference are made.
        library("Settings", "Shared/Settings", ["Wire"]),

        // CommandKit: what a command needs to find the cluster and print its result.
        .systemLibrary(
            name: "CYAML", path: "Sources/Stormo/CYAML", pkgConfig: "yaml-0.1", providers: [.apt(["libyaml-dev"])]),
        library(
            "CommandKit", "Stormo/CommandKit",
            [
                "Settings", "JSON", "Wire", "ClusterAccess", "WireTransport", "StormoClient", "CYAML", arguments,
                logging, deque,
            ]),

        // Agents: the applications. Each has its rules, its agents, and what it adds to gateways and settings.
        library(
            "ApplicationKit", "Agents/ApplicationKit",
            [
                "Certificates", "Gateway", "Settings", "JSON", "StormoClient", "TimeZones", "Wire", "WireTransport",
                arguments, logging,
                lifecycle, nioCore, nioPosix, nioHTTP1, nioSSL,
            ]),
        .systemLibrary(name: "CMosquitto", path: "Sources/Agents/CMosquitto", providers: [.apt(["libmosquitto-dev"])]),

        // The commands that name no application. They compile beside the applications.
        .systemLibrary(name: "CLinux", path: "Sources/Stormo/CLinux"),
        library(
            "Commands", "Stormo/Commands", ofCommands + ["CLinux", "Diagnosis", "Gateway", "Telemetry", "WireProbe"]),
        library(
            "Backup", "Stormo/Backup",
            ofCommands + ["Certificates", "Diagnosis", "Telemetry", "Gateway", "NodeCore", "NodeStorage", "QueueCore"]),
        library("Bench", "Stormo/Bench", ofCommands + ["Telemetry", histogram]),

        // Stormo: configuration and composition of all processes. The program is its main function.
        library(
            "Stormo", "Stormo/Stormo",
            applicationModules + ofCommands + [
                "Commands", "Backup", "Bench", "Certificates", "Membership", "NodeShell", "NodeCore", "NodeStorage",
                "Gateway", "Telemetry", "Diagnosis", "ApplicationKit", lifecycle,
            ], settings: unoptimised),
        .systemLibrary(
            name: "CJemalloc", path: "Sources/Stormo/CJemalloc", pkgConfig: "jemalloc",
            providers: [.apt(["libjemalloc-dev"])]),
        .executableTarget(
            name: "StormoProgram",
            dependencies: ["Stormo", "CJemalloc"] + indirect.map { .product(name: $0.product, package: $0.package) },
            path: "Sources/Stormo/Program", swiftSettings: settings, linkerSettings: selfContained),

        // The simulator: the core under faults on virtual time. Its own folder, since it is no production code.
        .target(
            name: "Simulation", dependencies: ["Claims", "NodeCore", "Membership", "QueueCore", "Wire"],
            path: "Tests/Simulation/Simulation",
            exclude: ["Command"], swiftSettings: settings),
        .executableTarget(
            name: "stormo-sim", dependencies: ["Simulation", "NodeCore", arguments],
            path: "Tests/Simulation/Simulation/Command",
            swiftSettings: settings),

        // The data that ships with the project is made; that of others is only read, where it is there.
        .target(
            name: "SampleData", dependencies: ["Wire"], path: "Tests/Support/SampleData",
            exclude: ["Command"],
            swiftSettings: settings),
        .executableTarget(
            name: "stormo-sample-data", dependencies: ["SampleData", arguments],
            path: "Tests/Support/SampleData/Command",
            swiftSettings: settings),
        .target(name: "RealData", path: "Tests/Support/RealData", swiftSettings: settings),
        .target(
            name: "ApplicationTestKit", dependencies: ["ApplicationKit", "StormoClient", "Wire", logging],
            path: "Tests/Support/ApplicationTestKit", swiftSettings: settings),
        .target(name: "TestKit", path: "Tests/Support/TestKit", swiftSettings: settings),

        tests("Wire/WireTests", ["Wire"]),
        tests("Wire/QueueCoreTests", ["QueueCore", "TimeZones", "Wire"]),
        tests("Agents/CSVTests", ["CSV"]),
        tests("Agents/TablesTests", ["Tables", "CSV", "CMinizip", "Wire"]),
        tests("Wire/WireTransportTests", ["WireTransport", "Certificates", "Wire", "TestKit", nioCore, nioPosix]),
        tests(
            "Wire/StormoClientTests",
            [
                "StormoClient", "ClusterAccess", "Certificates", "Wire", "WireTransport", "TestKit", nioCore, nioPosix,
                nioEmbedded, logging,
            ]),
        tests("Node/MembershipTests", ["Membership", "Wire"]),
        tests(
            "Node/NodeCoreTests", ["NodeCore", "Simulation", "Membership", "QueueCore", "Wire"], exclude: ["Golden"]),
        tests(
            "Simulation/SimulationTests", ["Simulation", "NodeCore", "Membership", "Wire", "RealData"],
            resources: [.copy("Fixtures")]),
        tests("Node/NodeStorageTests", ["NodeStorage", "NodeCore", "Wire", "CSQLite"]),
        tests("Node/NodeShellTests", ["NodeShell", "NodeCore", "Membership", "Wire", "WireTransport", nioCore]),
        // Only a target of tests may look into the gateway in every build.
        tests("Support/GatewayTestKit", ofGatewayTests),
        tests(
            "Gateway/GatewayTests",
            ofGatewayTests + ["GatewayTestKit", "Claims", "QueueCore", "Settings", nioCore, nioHTTP1, nioEmbedded]),
        tests(
            "Agents/GatewayApplicationTests",
            applicationModules + ofGatewayTests + ["GatewayTestKit", "ApplicationKit", "GuestBook", "Settings"]),
        tests("Support/SampleDataTests", ["SampleData"]),
        tests("Shared/JSONTests", ["JSON"]),
        tests("Wire/WireProbeTests", ["WireProbe", "Wire", "JSON"]),
        tests("Wire/SpecTests", ["Wire", "WireTransport", "WireProbe", "JSON"]),
        tests(
            "Stormo/StormoTests",
            [
                "Stormo", "JSON", "WireProbe", "Wire", "Certificates", "WireTransport", "StormoClient", "Membership",
                "NodeCore",
                "NodeStorage", "NodeShell",
                "Gateway", "Diagnosis", "Settings", "ApplicationKit", "CommandKit", arguments, logging,
                "Commands", "Backup", "Bench", "TestKit", histogram,
            ]),
        tests(
            "Process/ProcessTests",
            applicationModules + [
                "Stormo", "Commands", "Backup", "Bench", "CommandKit", "StormoClient", "Simulation", "Settings",
                "Telemetry", "Wire", "Certificates",
                "WireTransport",
                "RealData",
                nioCore, nioPosix, logging,
            ], exclude: ["Hosts"]),
        tests("Support/TidyTests", []),
    ]
)

// All targets of tests link into one program, so the Makefile names those that it wants, and the others are not compiled.
if let wanted = Context.environment["STORMO_TESTS"]?.split(separator: " ").map(String.init) {
    package.targets.removeAll { $0.isTest && $0.name.hasSuffix("Tests") && !wanted.contains($0.name) }
    let isKitUsed = package.targets.contains { $0.isTest && $0.name.hasPrefix("Gateway") && wanted.contains($0.name) }
    if !isKitUsed { package.targets.removeAll { $0.name == "GatewayTestKit" } }
} else {
    // These drive the release build and need further tools, so a plain `swift test` leaves them out.
    package.targets.removeAll { $0.name == "ProcessTests" }
}
