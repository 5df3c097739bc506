// swift-tools-version: 6.2
import PackageDescription

// In a package of your own, write the URL of Covey's repository here.
let covey: Package.Dependency =
    Context.environment["COVEY_URL"].map { .package(url: $0, branch: "main") } ?? .package(name: "covey", path: "../..")

let package = Package(
    name: "lamport-register",
    dependencies: [covey],
    targets: [
        .executableTarget(
            name: "lamport-register",
            dependencies: [
                .product(name: "SharedState", package: "covey"), .product(name: "StateSimulator", package: "covey"),
            ],
            path: "Sources")
    ]
)
