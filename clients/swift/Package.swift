// swift-tools-version: 6.2
import PackageDescription

let package = Package(
    name: "examples",
    dependencies: [
        .package(url: "https://example.org/stormo.git", revision: "d30dd60036dde1838cb5c5491f2e46034e1c3729")
    ],
    targets: [
        .executableTarget(
            name: "Examples", dependencies: [.product(name: "StormoClient", package: "stormo")],
            swiftSettings: [.enableUpcomingFeature("MemberImportVisibility")])
    ]
)
