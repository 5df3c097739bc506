import APIDocuments

/// The supervision tree as a table: the tree drawn with box characters, and the state of each child beside it.
struct TreeText {
    /// Limit up to which all children of a parent are shown. Beyond it only those with problems are, because a gateway
    /// may have thousands of devices.
    private static let healthyShown = 20

    private(set) var table = Table(
        [
            .left("TREE", least: 16), .left("KIND", least: 6), .left("STATE"), .right("RESTARTS"),
            .left("LAST FAILURE", least: 8),
        ], indent: 2)

    init(_ root: TreeDocument) {
        add(root, own: "", below: "")
    }

    private mutating func add(_ node: TreeDocument, own: String, below: String) {
        table.rows.append([
            Cell(own + node.id), Cell(node.strategy ?? node.kind, .dim), Cell(state: node.state),
            Cell(count: node.restarts), Cell(node.lastFailure ?? ""),
        ])
        let children = node.children ?? []
        let shown = Self.worthShowing(children)
        let hidden = children.count - shown.count
        for (index, child) in shown.enumerated() {
            let isLast = index == shown.count - 1 && hidden == 0
            add(child, own: below + (isLast ? "└─ " : "├─ "), below: below + (isLast ? "   " : "│  "))
        }
        if hidden > 0 {
            table.rows.append([
                Cell(below + "└─ … \(hidden) more"), Cell(""), Cell(state: "running"), Cell(""), Cell(""),
            ])
        }
    }

    private static func worthShowing(_ children: [TreeDocument]) -> [TreeDocument] {
        guard children.count > healthyShown else { return children }
        let troubled = children.filter { $0.state != "running" || $0.restarts > 0 || $0.children?.isEmpty == false }
        return troubled.isEmpty ? Array(children.prefix(3)) : troubled
    }
}
