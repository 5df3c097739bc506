/// The web UI as one document, so that a browser needs one request and one connection.
///
/// The files in `Page` are concatenated without a build step. After a visible change, run `make screenshots` to update
/// the manual's images.
package struct WebPage: Sendable {
    private typealias Files = PackageResources

    /// The files share one scope. Each may use the constants of earlier ones while it loads, and `start.js` follows.
    private static let scripts = [
        Files.elements_js, Files.words_js, Files.requests_js, Files.resource_js, Files.model_js, Files.connection_js,
        Files.catalog_js, Files.widgets_js, Files.account_js, Files.alarms_js, Files.relays_js, Files.home_js,
        Files.devices_js, Files.ranges_js, Files.traces_js, Files.plot_js, Files.gestures_js, Files.chart_js,
        Files.download_js, Files.morning_js, Files.limits_js, Files.notifiers_js, Files.report_js, Files.site_js,
        Files.controls_js, Files.places_js, Files.system_js, Files.main_js,
    ]

    package static var everyday: WebPage { WebPage(scripts: [], style: []) }
    /// The set-up is a second document, so that the everyday page stays light.
    package static var setup: WebPage {
        WebPage(scripts: [Files.setup_forms_js, Files.setup_js], style: Files.setup_css)
    }

    package let script: [UInt8]
    package let style: [UInt8]

    /// Makes a document of the common files and these.
    private init(scripts: [[UInt8]], style: [UInt8]) {
        script = (Self.scripts + scripts + [Files.start_js]).flatMap(Self.withoutComments)
        self.style = Self.withoutStyleComments(Files.style_css + Files.views_css + style)
    }

    /// It lets a phone put the page on its home screen.
    package static var manifest: [UInt8] { Files.manifest_json }

    package var html: [UInt8] {
        let parts = [
            Files.index_html, Array("<style>".utf8), style, Array("</style><script type=\"module\">".utf8), script,
            Array("</script>\n".utf8),
        ]
        return Array(parts.joined())
    }

    /// Removes indentation and the lines that begin with a comment.
    private static func withoutStyleComments(_ source: [UInt8]) -> [UInt8] {
        let lines = source.split(separator: UInt8(ascii: "\n")).map { $0.drop { $0 == UInt8(ascii: " ") } }
        return Array(lines.filter { !$0.starts(with: "/*".utf8) }.joined(separator: [UInt8(ascii: "\n")]))
    }

    /// Removes indentation and the lines that begin like a comment, which are a fifth of the script. So a line of code
    /// must not begin with `*` or with a comment, unless that is a type cast such as `/** @type {T} */ (value)`.
    private static func withoutComments(_ source: [UInt8]) -> [UInt8] {
        var code: [UInt8] = []
        for indented in source.split(separator: UInt8(ascii: "\n")) {
            let line = indented.drop { $0 == UInt8(ascii: " ") }
            let isWholeBlock =
                line.starts(with: "/**".utf8) && [UInt8(ascii: "*"), UInt8(ascii: "/")].contains(line.last ?? 0)
            if isWholeBlock || line.starts(with: "//".utf8) || line.starts(with: "*".utf8) { continue }
            code += line
            code.append(UInt8(ascii: "\n"))
        }
        return code
    }
}
