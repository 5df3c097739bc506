import Testing

@Suite("The sources match the table of layers in Architecture.md")
struct LayerTests {
    private struct Module {
        let name: String
        /// Its row in the table: 0 is the highest layer.
        let row: Int
        let isPure: Bool
        let imports: [(name: String, line: Checkout.Line)]
    }

    private let layers: [Checkout.Layer]
    private var modules: [String: Module] = [:]

    init() throws {
        layers = try Checkout.layers()
        for (row, layer) in layers.enumerated() {
            for name in layer.modules {
                let imports = try Checkout.code(in: "Sources/\(layer.folder)/\(name)").joined().compactMap { line in
                    Self.importedModule(line.text).map { (name: $0, line: line) }
                }
                modules[name] = Module(name: name, row: row, isPure: layer.pureModules.contains(name), imports: imports)
            }
        }
    }

    private static func importedModule(_ line: String) -> String? {
        let words = line.utf8.split(separator: UInt8(ascii: " "), maxSplits: 5).map {
            String(decoding: $0, as: UTF8.self)
        }
        .drop { $0.hasPrefix("@") || ["public", "package", "internal", "private"].contains($0) }
        guard words.first == "import" else { return nil }
        // `import struct A.B` has a kind before the module.
        let name = words.dropFirst().first { $0.first?.isUppercase ?? false }
        return name.map { String($0.prefix { $0 != "." }) }
    }

    @Test("The table names every folder and every module")
    func isComplete() throws {
        #expect(try Checkout.entries(of: "Sources") == layers.map(\.folder).sorted())
        for layer in layers { #expect(try Checkout.entries(of: "Sources/" + layer.folder) == layer.modules.sorted()) }
    }

    @Test("No module imports from a higher layer")
    func importsGoDown() {
        for module in modules.values {
            for (name, line) in module.imports where modules[name].map({ $0.row < module.row }) ?? false {
                Issue.record("\(line.path):\(line.number): \(name) is in a higher layer than \(module.name)")
            }
        }
    }

    @Test("Pure modules import only pure modules, checksums, compression and locks")
    func pureImports() {
        for module in modules.values where module.isPure {
            for (name, line) in module.imports where !["CCovey", "CZlib", "Synchronization"].contains(name) {
                #expect(modules[name]?.isPure == true, "\(line.path):\(line.number): \(name) is not pure")
            }
        }
    }

    @Test("The gateway contains no simulator and no tool for tests")
    func shippedModules() throws {
        let testing = try #require(layers.first { $0.folder == "Testing" }).modules + ["StateSimulator"]
        var reached: Set = ["covey"]
        var open = ["covey"]
        while let name = open.popLast() {
            open += (modules[name]?.imports ?? []).map(\.name).filter { reached.insert($0).inserted }
        }
        #expect(reached.contains("RingLog"))
        #expect(reached.intersection(testing) == [])
    }

    @Test("Imports are recognized in all their forms")
    func importForms() {
        for line in ["import A", "package import A", "    @preconcurrency public import A", "import struct A.B"] {
            #expect(Self.importedModule(line) == "A")
        }
        #expect(Self.importedModule("let text = \"import A\"") == nil)
    }
}
