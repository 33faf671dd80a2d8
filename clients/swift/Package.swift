// swift-tools-version: 6.2
import PackageDescription

let package = Package(
    name: "examples",
    dependencies: [
        .package(url: "https://example.org/stormo.git", revision: "87360652f54c9068054a8ec138f2cb366b959960")
    ],
    targets: [
        .executableTarget(
            name: "Examples", dependencies: [.product(name: "StormoClient", package: "stormo")],
            swiftSettings: [.enableUpcomingFeature("MemberImportVisibility")])
    ]
)
