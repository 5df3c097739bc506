/// The web page as one document, so that a browser needs one request and one connection.
package enum WebPage {
    /// The policy allows only the page's own style and script, and no way to turn a text into markup.
    package static func make() -> (html: [UInt8], securityPolicy: String) {
        let nonce = String(UInt128.random(in: .min ... .max), radix: 36)
        let parts = [
            PackageResources.index_html, Array("<style nonce=\"\(nonce)\">\n".utf8), PackageResources.style_css,
            Array("</style><script type=\"module\" nonce=\"\(nonce)\">\n".utf8), PackageResources.elements_js,
            PackageResources.views_js, PackageResources.connection_js, Array("</script>\n".utf8),
        ]
        let policy = """
            default-src 'none'; script-src 'nonce-\(nonce)'; style-src 'nonce-\(nonce)'; connect-src 'self'; img-src data:; \
            base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'
            """
        return (Array(parts.joined()), policy)
    }
}
