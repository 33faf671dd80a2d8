// swift-tools-version: 6.2
import PackageDescription

let package = Package(
    name: "examples",
    dependencies: [
        .package(url: "https://example.org/stormo.git", branch: "main")
    ],
    targets: [
        .executableTarget(
            name: "Examples", dependencies: [.product(name: "StormoClient", package: "stormo")],
            swiftSettings: [.enableUpcomingFeature("MemberImportVisibility")])
    ]
)
