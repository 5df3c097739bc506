// swift-tools-version: 6.2
import PackageDescription

// SwiftPM 6.2 and later accepts these unsafe flags in dependencies, too.

/// `.ci/run` makes warnings errors. For users they stay warnings, as a newer compiler may add some.
let warnings: [SwiftSetting] = Context.environment["COVEY_STRICT"] == "1" ? [.treatAllWarnings(as: .error)] : []

/// Every target is built the same way, and its imports are explicit.
let strict: [SwiftSetting] =
    warnings + [
        .swiftLanguageMode(.v6),
        .enableUpcomingFeature("ExistentialAny"),
        .enableUpcomingFeature("MemberImportVisibility"),
        .enableUpcomingFeature("InternalImportsByDefault"),
        // Overrides the `-Osize` that `make release` gives to all packages. The frontend's last option wins.
        .unsafeFlags(["-Xfrontend", "-O"], .when(configuration: .release)),
    ]

/// In release builds, other modules may inline their small functions.
let inlinable: [SwiftSetting] = [.unsafeFlags(["-enable-default-cmo"], .when(configuration: .release))]

/// The debug build of the system tests and the long simulations. The Makefile explains it.
let isOptimizedBuild = Context.environment["COVEY_BUILD"] == "optimized"

/// Optimizes a module in debug builds too. It then runs four times as fast, and compiles four times as long.
let optimizing = SwiftSetting.unsafeFlags(["-O"], .when(configuration: .debug))

/// For what simulated histories spend their time in.
let optimized: [SwiftSetting] = isOptimizedBuild ? [optimizing] : []

/// Keeps the assertions of a debug build, which ``optimizing`` would remove.
let asserting: SwiftSetting = .unsafeFlags(["-assert-config", "Debug"], .when(configuration: .debug))

/// For the codecs and the state machines.
let fast: [SwiftSetting] = optimized + inlinable

/// Like ``fast``, where even the unit tests gain more time than the compiler loses.
let alwaysFast: [SwiftSetting] = [optimizing] + inlinable

/// For what does little for each reading: less code in a small board's memory.
let small: [SwiftSetting] = [.unsafeFlags(["-Xfrontend", "-Osize"], .when(configuration: .release))]

/// A library target of ours.
func module(_ name: String, _ dependencies: [Target.Dependency] = [], _ more: [SwiftSetting] = []) -> Target {
    .target(name: name, dependencies: dependencies, swiftSettings: strict + more)
}

func program(
    _ name: String, _ dependencies: [Target.Dependency], path: String? = nil, _ more: [SwiftSetting] = []
) -> Target {
    .executableTarget(name: name, dependencies: dependencies, path: path, swiftSettings: strict + more)
}

func tests(_ name: String, _ dependencies: [Target.Dependency]) -> Target {
    .testTarget(name: name, dependencies: dependencies + ["CTestDefaults", "Seeds"], swiftSettings: strict)
}

let nio: [Target.Dependency] = [
    .product(name: "NIOCore", package: "swift-nio"),
    .product(name: "NIOPosix", package: "swift-nio"),
    .product(name: "NIOHTTP1", package: "swift-nio"),
]
let nioTLS: Target.Dependency = .product(name: "NIOTLS", package: "swift-nio")
let logging: Target.Dependency = .product(name: "Logging", package: "swift-log")
let deque: Target.Dependency = .product(name: "DequeModule", package: "swift-collections")
let heap: Target.Dependency = .product(name: "HeapModule", package: "swift-collections")
let argumentParser: Target.Dependency = .product(name: "ArgumentParser", package: "swift-argument-parser")

let package = Package(
    name: "covey",
    products: [
        .executable(name: "covey", targets: ["covey"]),
        .library(name: "SharedState", targets: ["SharedState"]),
        .library(name: "StateRuntime", targets: ["StateRuntime"]),
        .library(name: "StateNetwork", targets: ["StateNetwork"]),
        .library(name: "StateSimulator", targets: ["StateSimulator"]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-nio.git", from: "2.101.2"),
        .package(url: "https://github.com/apple/swift-log.git", from: "1.16.2"),
        .package(url: "https://github.com/apple/swift-collections.git", from: "1.6.0"),
        .package(url: "https://github.com/apple/swift-argument-parser.git", from: "1.8.2"),
    ],
    cxxLanguageStandard: .cxx17
)

/// Adds targets that are in `Sources/FOLDER`, and tests that are in `Tests/FOLDER`.
@MainActor
func addFolder(_ folder: String, _ targets: [Target]) {
    for target in targets where target.path == nil {
        target.path = "\(target.isTest ? "Tests" : "Sources")/\(folder)/\(target.name)"
    }
    package.targets += targets
}

// The folders are the layers of Documentation/Internals/Architecture.md, from the lowest to the highest.

addFolder(
    "C",
    [
        .target(name: "CCovey"),
        // The Makefile names the commit. It has a target of its own, so that a new one rebuilds little.
        .target(
            name: "CCommit",
            cSettings: [.define("COVEY_COMMIT", to: "\"\(Context.environment["COVEY_COMMIT"] ?? "")\"")]),
        .target(name: "CGPIOD", cSettings: [.define("_GNU_SOURCE")]),
        .target(name: "CAvahi", cSettings: [.define("_GNU_SOURCE")]),
        .target(
            name: "CAvahiSearch", dependencies: ["CAvahi"],
            cSettings: [.define("_GNU_SOURCE"), .headerSearchPath("../CAvahi")]),
        .target(name: "CCurl"),
        .target(name: "COptional"),
        .target(name: "COpenSSL", linkerSettings: [.linkedLibrary("ssl"), .linkedLibrary("crypto")]),
        .target(name: "CTOML"),
        .systemLibrary(name: "CMosquitto"),
        .systemLibrary(name: "CSQLite"),
        .systemLibrary(name: "CZlib"),
    ])

addFolder(
    "Base",
    [
        .target(name: "Model", swiftSettings: strict + alwaysFast, linkerSettings: [.linkedLibrary("m")]),
        module("Environment", ["Model"], fast),
        module("Catalogue", ["Model"], alwaysFast),
        module("Gzip", ["CZlib"], small),
        module("Threads", [deque]),
        module("Posix", ["CCovey", "Environment", "Model", "Threads"], small),
        module("TLS", ["COpenSSL", nioTLS] + nio, small),
        module("Settings", ["CTOML", "Model", "Posix"], small),
        module("SupervisionCore", ["Environment", "Model"], inlinable + small),
        module("Supervision", ["Environment", "Model", "SupervisionCore", "Threads"], small),
        tests("ModelTests", ["Environment", "Model"]),
        tests("CatalogueTests", ["Catalogue", "Model"]),
        tests("ThreadsTests", ["TestKit", "Threads"]),
        tests("PosixTests", ["CCovey", "Environment", "Model", "Posix"]),
        tests("TLSTests", ["TLS", nioTLS, .product(name: "NIOEmbedded", package: "swift-nio")] + nio),
        tests("SupervisionCoreTests", ["Environment", "Model", "SupervisionCore"]),
        tests("SupervisionTests", ["Environment", "Model", "Supervision", "SupervisionCore", "TestKit", "Threads"]),
    ])

addFolder(
    "Storage",
    [
        module("LogFormat", ["CCovey", "CZlib", "Model"], alwaysFast),
        module("RingLog", ["Environment", "LogFormat", "Model"], alwaysFast),
        module("History", ["Environment", "LogFormat", "Model", "RingLog"], alwaysFast),
        module("KeyValue", [], small),
        // Its asynchronous functions block on the disk, so they must stay on the thread of their caller.
        module(
            "Statistics", ["Catalogue", "Environment", "History", "KeyValue", "LogFormat", "Model", "RingLog"],
            alwaysFast + [.enableUpcomingFeature("NonisolatedNonsendingByDefault")]),
        module("SQLiteStore", ["CSQLite", "KeyValue", "Model", "Posix", "Threads"], small),
        module("SavedFiles", ["Environment", "KeyValue", "Model", "Posix", "SQLiteStore", "Threads"], small),
        tests("LogFormatTests", ["Environment", "LogFormat", "Model"]),
        tests("RingLogTests", ["DiskSimulator", "Environment", "LogFormat", "Model", "RingLog"]),
        tests("HistoryTests", ["DiskSimulator", "Environment", "History", "LogFormat", "Model", "RingLog"]),
        tests(
            "StatisticsTests",
            [
                "Catalogue", "DiskSimulator", "Environment", "History", "KeyValue", "LogFormat", "Model", "RingLog",
                "Statistics",
            ]),
        tests("KeyValueTests", ["KeyValue", "TestKit"]),
        tests(
            "SavedFilesTests", ["Environment", "KeyValue", "Model", "Posix", "SQLiteStore", "SavedFiles", "TestKit"]),
        .target(name: "CSQLiteTrace", path: "Tests/Storage/CSQLiteTrace", linkerSettings: [.linkedLibrary("sqlite3")]),
        tests("SQLiteStoreTests", ["CSQLite", "CSQLiteTrace", "KeyValue", "SQLiteStore", "TestKit"]),
    ])

addFolder(
    "Cluster",
    [
        module("Membership", ["Environment", "Model"], fast + small),
        module("GossipState", ["Environment", "Model"], fast + small),
        module("Replication", ["Environment", "Model"], fast + small),
        module("Duties", ["Environment", "Model"], fast + small),
        module("SiteVersions", ["Model"], small),
        module("MDNS", ["CAvahi", "Model"], small),
        module("KeySelection", ["Environment", "Model"], fast),
        module("ClusterLink", ["Environment", "KeySelection", "Model", "Posix", "TLS", nioTLS] + nio, small),
        tests("ClusterLinkTests", ["ClusterLink", "Environment", "Model", "TLS", "TestKit", nioTLS] + nio),
        tests("MembershipTests", ["Environment", "Membership", "Model"]),
        tests("GossipStateTests", ["Environment", "GossipState", "Model"]),
        tests("DutiesTests", ["Duties", "Model", "SiteVersions"]),
        tests("ReplicationTests", ["Environment", "Model", "Replication", "Uploads"]),
    ])

addFolder(
    "Upload",
    [
        module("Uploads", ["Environment", "Model"], alwaysFast),
        module("HTTPClient", ["CCovey", "CCurl", "Gzip", "Model", "Posix", "TLS", "Threads", "Uploads"], small),
        tests("UploadsTests", ["Environment", "Model", "Uploads"]),
        tests("HTTPClientTests", ["Environment", "HTTPClient", "Model", "TestKit", "Uploads"]),
    ])

addFolder(
    "Ingest",
    [
        module("Devices", ["CZlib", "Catalogue", "Environment", "Model"], optimized),
        module("Modbus", ["Catalogue", "Devices", "Model"], small),
        module("MQTTSession", ["Devices", "Environment", "LogFormat", "Model"], fast),
        module(
            "MQTTLink",
            [
                "CCovey", "CMosquitto", "COpenSSL", "Devices", "Environment", "LogFormat", "MQTTSession", "Model",
                "Posix",
                "TLS", "Threads", "Uploads", deque,
            ]),
        module("SharedFeeds", ["Environment", "LogFormat", "Model", "Replication"], fast),
        module("GPIOLines", ["CGPIOD", "Catalogue", "Devices", "Environment", "Model", "Threads"]),
        tests("GPIOLinesTests", ["Environment", "GPIOLines", "Model"]),
        tests(
            "GPIOChipTests",
            ["APIDocuments", "Devices", "Environment", "GPIOLines", "Model", "Posix", "TestKit", "Threads", "covey"]),
        tests("DevicesTests", ["Decoders", "Devices", "Environment", "Model"]),
        tests("ModbusTests", ["Devices", "Environment", "Modbus", "Model"]),
        tests("MQTTSessionTests", ["Devices", "Environment", "LogFormat", "MQTTSession", "Model"]),
        tests("MQTTLinkTests", ["Devices", "Environment", "MQTTLink", "MQTTSession", "Model", "TestKit", "Uploads"]),
        tests("SharedFeedsTests", ["Environment", "LogFormat", "Model", "SharedFeeds"]),
    ])

addFolder(
    "State",
    [
        module("SharedState", ["Environment", "Model"], small),
        module("StateRuntime", ["Environment", "KeyValue", "Model", "Posix", "SQLiteStore", "SharedState"], small),
        module("StateNetwork", ["ClusterLink", "Model", "SharedState", "StateRuntime", "Threads"], small),
        module("StateSimulator", ["Environment", "Model", "SharedState"]),
        tests(
            "SharedStateTests", ["Environment", "Model", "SharedState", "StateRuntime", "StateSimulator", "TestKit"]),
        tests("StateRuntimeTests", ["Model", "SharedState", "StateNetwork", "StateRuntime", "TestKit"]),
    ])

addFolder(
    "API",
    [
        .target(
            name: "WebPage", exclude: ["Page/types.js"],
            resources: [
                "index.html", "manifest.json", "style.css", "views.css", "elements.js", "words.js", "requests.js",
                "resource.js", "model.js", "connection.js", "catalog.js", "widgets.js", "account.js", "alarms.js",
                "relays.js", "controls.js", "places.js",
                "home.js", "devices.js", "ranges.js", "traces.js", "plot.js", "gestures.js", "chart.js", "download.js",
                "morning.js", "limits.js", "notifiers.js", "report.js", "site.js", "system.js", "main.js", "setup.css",
                "setup-forms.js", "setup.js", "start.js",
            ].map { .embedInCode("Page/" + $0) }, swiftSettings: strict),
        module("APIDocuments", ["Model"], small),
        module("HTTPAPI", ["APIDocuments", "Gzip", "Model", "Posix", "TLS", "WebPage"] + nio, small),
        module("PrometheusMetrics", [], small),
        tests("APIDocumentsTests", ["APIDocuments", "Model"]),
        tests("HTTPAPITests", ["APIDocuments", "HTTPAPI", "Model", "TestKit"]),
        tests("PrometheusMetricsTests", ["PrometheusMetrics", "TestKit"]),
    ])

addFolder(
    "Automation",
    [
        module("Commands", ["Model", "SharedState"], small),
        module("Rules", ["Catalogue", "Duties", "Environment", "Model"], alwaysFast + small + [asserting]),
        module("Outputs", ["Devices", "Environment", "Model"], small),
        module(
            "OutputService", ["Devices", "Environment", "GPIOLines", "Model", "Outputs", "Posix", "Threads"], small),
        tests(
            "CommandsTests",
            [
                "ClusterLink", "CommandSimulator", "Commands", "HTTPAPI", "Devices", "Environment", "Gateway",
                "Model", "Outputs", "SharedState",
            ]),
        tests("RulesTests", ["Catalogue", "Duties", "Environment", "Model", "Rules", "Settings"]),
    ])

addFolder(
    "Connectors",
    [
        module("Decoders", ["Catalogue", "Devices", "Environment", "Model"], optimized),
        .target(
            name: "ModbusTemplates",
            resources: [
                "abb-b23", "em24", "em24-e1", "em340", "epever", "huawei-sun2000", "huawei-sun2000-hybrid", "iem3000",
                "sdm120", "sdm630", "sdm72", "sma", "sungrow-sh", "sunspec", "xy-md02",
            ].map { .embedInCode("Templates/\($0).toml") }, swiftSettings: strict),
        module(
            "ConnectorKit",
            [
                "Catalogue", "Decoders", "Devices", "Environment", "HTTPClient", "MQTTLink", "Model", "Outputs",
                "Posix", "Settings",
                "Uploads",
            ],
            small),
        module(
            "Drivers",
            [
                "CCovey", "COptional", "Catalogue", "ConnectorKit", "HTTPAPI", "Decoders", "Devices", "Environment",
                "GPIOLines",
                "HTTPClient", "Modbus", "ModbusTemplates", "Model", "Outputs", "Posix", "Settings", "Threads",
                "Uploads",
            ], small),
        module(
            "Sinks",
            [
                "CCovey", "COptional", "Catalogue", "ConnectorKit", "Decoders", "Devices", "HTTPClient", "MQTTLink",
                "Model",
                "Posix",
                "Settings", "Supervision", "TLS", "Threads", "Uploads",
            ], small),
        module(
            "Notifiers",
            [
                "COptional", "ConnectorKit", "HTTPClient", "MQTTLink", "Model", "Posix", "Settings", "Threads",
                "Uploads",
            ], small),
        tests(
            "DriversTests",
            [
                "ConnectorKit", "Devices", "Drivers", "Environment", "Model", "Posix", "Settings", "TOMLConfiguration",
                "TestKit", "Threads",
            ]),
        tests(
            "SinksTests",
            [
                "Catalogue", "ConnectorKit", "Decoders", "HTTPClient", "MQTTLink", "Model", "Notifiers", "Settings",
                "Sinks",
                "TOMLConfiguration",
                "TestKit", "Uploads",
            ]),
    ])

addFolder(
    "Configuration",
    [
        module(
            "TOMLConfiguration",
            [
                "Catalogue", "ConnectorKit", "Decoders", "Devices", "Drivers", "GPIOLines", "HTTPClient", "MQTTLink",
                "Model",
                "Notifiers", "OutputService", "Outputs", "Posix", "Rules", "Settings", "Sinks", "Statistics", "TLS",
            ], small),
        tests(
            "TOMLConfigurationTests",
            [
                "ConnectorKit", "Devices", "Drivers", "Environment", "GPIOLines", "Modbus", "ModbusTemplates", "Model",
                "OutputService", "Outputs", "Posix", "Rules", "Settings", "Sinks", "TOMLConfiguration",
            ]),
    ])

addFolder(
    "Daemon",
    [
        module(
            "GatewayCore",
            [
                "Environment", "GossipState", "History", "LogFormat", "Membership", "Model", "Replication", "RingLog",
                "Uploads",
            ],
            fast + small),
        module(
            "GatewaySetup",
            [
                "Catalogue", "Commands", "ConnectorKit", "Decoders", "Devices", "Drivers", "Duties", "Environment",
                "GatewayCore", "MQTTLink", "Model", "Outputs", "Replication", "RingLog", "Rules", "Settings",
                "SharedFeeds", "TOMLConfiguration", "Uploads",
            ], small),
        module(
            "GatewayStatus",
            [
                "APIDocuments", "Catalogue", "ClusterLink", "ConnectorKit", "Devices", "Drivers", "Environment",
                "GatewayCore",
                "GatewaySetup",
                "History", "LogFormat", "MDNS", "MQTTLink", "Membership", "Model", "Outputs", "Posix",
                "PrometheusMetrics",
                "Replication", "RingLog", "Rules", "Settings", "SharedFeeds", "SharedState", "Supervision",
                "SupervisionCore", "TOMLConfiguration", "Threads", "Uploads", logging,
            ], small),
        module(
            "Batches",
            [
                "Decoders", "Devices", "Environment", "GatewayCore", "GatewaySetup", "LogFormat", "MQTTLink",
                "MQTTSession", "Model", "RingLog", "SharedFeeds", "TOMLConfiguration",
            ], fast),
        module("GatewayLog", ["Devices", "Environment", "GatewayCore", "Model", "SupervisionCore", logging], small),
        module(
            "Gateway",
            [
                "APIDocuments", "Batches", "Catalogue", "ClusterLink", "Commands", "ConnectorKit", "HTTPAPI",
                "Decoders",
                "Devices", "Drivers", "Duties", "Environment", "GatewayCore", "GatewayLog", "GatewaySetup",
                "GatewayStatus", "HTTPClient", "History", "KeyValue", "LogFormat", "MDNS", "MQTTLink", "MQTTSession",
                "Membership", "Model", "OutputService", "Outputs", "Posix", "Replication", "RingLog", "Rules",
                "SQLiteStore", "SavedFiles", "Settings", "SharedFeeds", "SharedState", "Sinks", "SiteVersions",
                "StateRuntime", "Statistics", "Supervision", "SupervisionCore", "TLS", "TOMLConfiguration", "Threads",
                "Uploads", logging,
            ], small),
        tests(
            "AllocationTests",
            [
                "CAllocations", "Decoders", "Devices", "DiskSimulator", "Environment", "GatewayCore", "LogFormat",
                "Model", "RingLog", "Uploads",
            ]),
        tests(
            "GatewayCoreTests",
            [
                "DiskSimulator", "Environment", "GatewayCore", "GossipState", "LogFormat", "MQTTSession", "Membership",
                "Model", "Replication", "RingLog", "Simulator", "Uploads",
            ]),
        tests(
            "GatewayTests",
            [
                "APIDocuments", "Batches", "Catalogue", "ClusterLink", "HTTPAPI", "Decoders", "Devices",
                "DiskSimulator",
                "Duties", "Environment", "Gateway", "GatewayCore", "GatewayLog", "GatewaySetup", "GatewayStatus",
                "KeyValue", "LogFormat", "MQTTLink", "MQTTSession", "Model", "Posix", "PrometheusMetrics", "RingLog",
                "Rules", "SavedFiles", "Settings", "SharedFeeds", "Simulator", "Supervision", "SupervisionCore", "TLS",
                "TOMLConfiguration", "TestKit", "Uploads", "covey", logging,
            ]),
    ])

addFolder(
    "Tools",
    [
        module("Console", ["Model", "Settings"], small),
        module(
            "Backup",
            [
                "CZlib", "Console", "Gateway", "LogFormat", "Model", "Posix", "RingLog", "RingTools", "Rules",
                "SavedFiles", "Settings", "TOMLConfiguration",
            ], small),
        module("APIClient", ["APIDocuments", "Console", "Model", "Posix"], small),
        module("Manual", ["APIDocuments", "GatewayStatus", "Model", "SavedFiles", "Settings"], small),
        module(
            "RingTools",
            [
                "APIDocuments", "Console", "HTTPAPI", "Environment", "GatewayCore", "LogFormat", "Model", "Posix",
                "RingLog",
            ], small),
        module(
            "Commissioning",
            [
                "APIDocuments", "CAvahiSearch", "Catalogue", "ClusterLink", "ConnectorKit", "Console", "APIClient",
                "Decoders",
                "Devices", "Drivers", "GPIOLines", "Gateway", "GatewayCore", "GatewayLog", "MQTTLink", "Model", "Posix",
                "Rules", "SavedFiles", "Settings", "SiteVersions", "TLS", "TOMLConfiguration", "Threads", logging,
            ], small),
        module(
            "Doctor",
            [
                "APIDocuments", "Commissioning", "ConnectorKit", "Console", "APIClient", "Decoders", "Devices",
                "Drivers", "GPIOLines", "Gateway", "GatewaySetup", "HTTPClient", "MQTTLink", "Model", "Posix",
                "Rules", "SavedFiles", "Settings", "SiteVersions", "TOMLConfiguration",
            ] + nio, small),
        tests(
            "CommissioningTests",
            [
                "Commissioning", "ConnectorKit", "Decoders", "Devices", "Drivers", "Environment", "GPIOLines",
                "Gateway", "Model", "Posix", "Rules", "Settings", "TOMLConfiguration",
            ]),
    ])

addFolder(
    "Testing",
    [
        module(
            "Simulator",
            [
                "Batches", "Catalogue", "Decoders", "Devices", "DiskSimulator", "Duties", "Environment", "GatewayCore",
                "GatewaySetup",
                "GossipState", "HTTPClient", "KeySelection", "LogFormat", "MQTTLink", "MQTTSession", "Membership",
                "Model",
                "OutputService", "Outputs", "Plant", "Replication", "RingLog", "Rules", "Settings", "SharedFeeds",
                "Sinks", "TOMLConfiguration", "Uploads", heap,
            ], fast),
        module("DiskSimulator", ["Environment", "LogFormat", "Model", "RingLog"], alwaysFast),
        module("Seeds", [], isOptimizedBuild ? [.define("OPTIMIZED")] : []),
        module("Plant", ["Environment", "Model"], fast),
        module("Firmware", ["Model"]),
        module(
            "PlantSimulator",
            [
                "Batches", "Catalogue", "Devices", "DiskSimulator", "Drivers", "Duties", "Environment", "Firmware",
                "GatewayCore", "GatewaySetup", "GatewayStatus", "LogFormat", "MQTTLink", "MQTTSession", "Membership",
                "Model", "Outputs", "Plant", "RingLog", "Rules", "Settings", "SharedFeeds", "TOMLConfiguration",
            ]),
        module("SiteSimulator", ["Duties", "Model", "SiteVersions", "StateSimulator"], fast),
        module("CommandSimulator", ["Commands", "SharedState", "StateSimulator"]),
        module(
            "TestKit",
            [
                "APIDocuments", "CCovey", "CMosquitto", "CZlib", "Environment", "KeyValue", "Model", "Posix", "TLS",
                "Threads",
            ] + nio),
        .target(name: "CAllocations", path: "Tests/Testing/CAllocations", publicHeadersPath: "."),
        .target(name: "CTestDefaults", path: "Tests/Testing/CTestDefaults", publicHeadersPath: "."),
        tests("StructureTests", []),
        tests("LongSimulationTests", ["Simulator", "SiteSimulator", "StateSimulator"]),
        tests("CaseTests", ["PlantSimulator"]),
        tests("LiveCaseTests", ["CMosquitto", "Firmware", "Model", "PlantSimulator", "Rules", "TestKit", "covey"]),
        tests("PlantTests", ["Plant"]),
        tests("TestKitTests", ["TestKit"]),
        tests(
            "SimulatorTests",
            [
                "DiskSimulator", "Environment", "LogFormat", "Model", "Plant", "RingLog", "Simulator", "SiteSimulator",
                "covey-sim",
            ]),
    ])

addFolder(
    "Programs",
    [
        program(
            "covey",
            [
                "APIDocuments", "Backup", "CCommit", "COptional", "Catalogue", "ClusterLink", "Commissioning",
                "ConnectorKit", "Console", "HTTPAPI", "APIClient", "Devices", "Doctor", "Drivers", "Environment",
                "GPIOLines", "Gateway", "GatewayCore", "GatewayLog", "GatewaySetup", "GatewayStatus", "HTTPClient",
                "History", "LogFormat", "MQTTLink", "Manual", "Modbus", "ModbusTemplates", "Model", "OutputService",
                "Posix", "RingLog", "RingTools", "SavedFiles", "Settings", "SharedState", "Sinks", "SiteVersions",
                "StateRuntime", "Statistics", "TOMLConfiguration", "Threads", argumentParser, logging,
            ], small),
        program("covey-demo", ["APIDocuments", "Model", "Posix", "TestKit"]),
        program(
            "covey-sim",
            [
                "CommandSimulator", "Model", "Plant", "PlantSimulator", "Simulator", "SiteSimulator", "StateSimulator",
                argumentParser,
            ]),
        tests(
            "CommandLineTests",
            [
                "APIDocuments", "Backup", "Console", "HTTPAPI", "APIClient", "Environment", "GatewaySetup",
                "History", "LogFormat", "Model", "Posix", "RingLog", "TestKit", "covey",
            ]),
        tests("CommandProcessTests", ["APIDocuments", "Model", "SharedState", "StateSimulator", "TestKit", "covey"]),
        tests(
            "IntegrationTests",
            ["APIDocuments", "Devices", "Drivers", "HTTPClient", "Model", "Sinks", "TestKit", "Uploads", "covey"]),
        tests("FieldCaseTests", ["APIDocuments", "TestKit", "covey"]),
        tests("BadInputTests", ["APIDocuments", "LogFormat", "Model", "TestKit", "covey"]),
        tests("CoveyProcessTests", ["APIDocuments", "ClusterLink", "Environment", "Model", "TestKit", "covey"]),
        tests(
            "SiteProcessTests",
            ["Commissioning", "Gateway", "Model", "Plant", "TOMLConfiguration", "TestKit", "covey"]),
        tests("CoveyNetworkTests", ["APIDocuments", "Environment", "Model", "TestKit", "covey"]),
    ])

package.targets += [
    .target(
        name: "BenchmarkKit", dependencies: ["APIDocuments", "Environment", "Model", "TestKit"], path: "Benchmarks/Kit",
        swiftSettings: strict),
    program(
        "store-benchmark",
        [
            "BenchmarkKit", "CSQLite", "Environment", "GatewayCore", "LogFormat", "Model", "Posix", "RingLog",

            "TestKit", "Uploads",
        ], path: "Benchmarks/Store"),
    program(
        "footprint-benchmark",
        ["APIDocuments", "BenchmarkKit", "Environment", "LogFormat", "Model", "Posix", "RingLog", "TestKit"],
        path: "Benchmarks/Footprint"),
    program("membership-benchmark", ["BenchmarkKit", "TestKit"], path: "Benchmarks/Membership"),
    program("covey-benchmark", ["APIDocuments", "BenchmarkKit", "TestKit"], path: "Benchmarks/Covey"),
    program(
        "integration-benchmark", ["APIDocuments", "BenchmarkKit", "Decoders", "Devices", "Model", "TestKit"],
        path: "Benchmarks/Integrations"),
    program("soak", ["APIDocuments", "BenchmarkKit", "Model", "TestKit"], path: "Benchmarks/Soak"),
]

let targetsByName = Dictionary(uniqueKeysWithValues: package.targets.map { ($0.name, $0) })

/// The names of these targets, and of all of ours that they need.
@MainActor
func withDependencies(_ names: [String]) -> Set<String> {
    var found: Set<String> = []
    var open = names
    while let name = open.popLast() {
        guard found.insert(name).inserted else { continue }
        for case .byNameItem(let dependency, _) in targetsByName[name]?.dependencies ?? [] { open.append(dependency) }
    }
    return found
}

// SwiftPM builds all targets for any test, so the Makefile selects them with COVEY_TARGETS:
// - Without a value: all except the long simulations, and the tests that need root, other programs or optimization.
// - `gate`, for `make test-system`: all except the long simulations and the benchmarks.
// - `portable`, for `make run` and `make test`: the first of these without the benchmarks. The optimized build keeps
//   the folders `System` and `Optimized`, so that `gate` compiles no target again.
// - A list of names: these, and what they need.

/// These need root, other programs or features of the kernel.
let systemTests = [
    "AllocationTests", "BadInputTests", "CommandProcessTests", "CoveyNetworkTests", "CoveyProcessTests",
    "FieldCaseTests", "GPIOChipTests", "IntegrationTests", "LiveCaseTests", "SiteProcessTests",
]
/// These keep such tests in a folder `System`.
let mixedTests = [
    "ClusterLinkTests", "CommandLineTests", "GatewayTests", "HTTPClientTests", "MQTTLinkTests", "SQLiteStoreTests",
]

@MainActor
func removeSystemTests(keepingFolders: Bool) {
    package.targets.removeAll { systemTests.contains($0.name) || $0.name == "LongSimulationTests" }
    guard !keepingFolders else { return }
    for name in mixedTests { targetsByName[name]?.exclude = ["System"] }
    for name in ["CaseTests", "SimulatorTests"] { targetsByName[name]?.exclude = ["Optimized"] }
}

let products = Set(package.products.map(\.name))
switch Context.environment["COVEY_TARGETS"]?.split(separator: " ").map(String.init) ?? [] {
case []:
    removeSystemTests(keepingFolders: false)
case ["portable"]:
    removeSystemTests(keepingFolders: isOptimizedBuild)
    fallthrough
case ["gate"]:
    package.targets.removeAll { $0.path?.hasPrefix("Benchmarks/") == true || $0.name == "LongSimulationTests" }
case let names:
    let needed = withDependencies(names)
    package.targets.removeAll { !needed.contains($0.name) }
    package.products.removeAll { !needed.contains($0.name) }
}

// Module names are global in a program, so ours must not be those that a user of the libraries may choose. Each
// internal module is therefore built as `CoveyNAME`, and our sources import it by the alias `NAME`.
let internalNames = Set(package.targets.filter { [.regular, .system].contains($0.type) }.map(\.name))
    .subtracting(products)
for target in package.targets {
    // With the aliases of all modules, a new module or another selection would rebuild every target.
    let names = withDependencies([target.name]).intersection(internalNames).sorted()
    let aliases = names.flatMap { ["-module-alias", "\($0)=Covey\($0)"] }
    if !aliases.isEmpty { target.swiftSettings?.append(.unsafeFlags(aliases)) }
}
for target in package.targets {
    if internalNames.contains(target.name) { target.name = "Covey" + target.name }
    target.dependencies = target.dependencies.map { dependency in
        guard case .byNameItem(let name, _) = dependency, internalNames.contains(name) else { return dependency }
        return .byName(name: "Covey" + name)
    }
}
