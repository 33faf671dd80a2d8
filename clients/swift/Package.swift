// swift-tools-version: 6.2
import PackageDescription

let package = Package(
    name: "examples",
    dependencies: [
        .package(url: "https://example.org/stormo.git", revision: "1a81084d12b39b5d4f81fabfa0a69fcc18e92d42")
    ],
    targets: [
        .executableTarget(
            name: "Examples", dependencies: [.product(name: "StormoClient", package: "stormo")],
            swiftSettings: [.enableUpcomingFeature("MemberImportVisibility")])
    ]
)
