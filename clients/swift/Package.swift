// swift-tools-version: 6.2
import PackageDescription

let package = Package(
    name: "examples",
    dependencies: [
        .package(url: "https://example.org/stormo.git", revision: "cd83ecf4b0667ae1830f3ebc5b015ec8e89f0c71")
    ],
    targets: [
        .executableTarget(
            name: "Examples", dependencies: [.product(name: "StormoClient", package: "stormo")],
            swiftSettings: [.enableUpcomingFeature("MemberImportVisibility")])
    ]
)
