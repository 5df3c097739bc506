// swift-tools-version: 6.2
import PackageDescription

// In a package of your own, write the URL of Covey's repository here.
let covey: Package.Dependency =
    Context.environment["COVEY_URL"].map { .package(url: $0, from: "0.6.0") } ?? .package(name: "covey", path: "../..")

let package = Package(
    name: "worker",
    dependencies: [covey],
    targets: [
        .target(name: "Model"),
        .executableTarget(
            name: "worker",
            dependencies: [
                "Model", .product(name: "SharedState", package: "covey"),
                .product(name: "StateRuntime", package: "covey"),
                .product(name: "StateNetwork", package: "covey"),
            ]),
    ]
)
