package import Model

/// `GET /v1/web`.
package struct WebDocument: Document {
    package struct Phone: Document {
        package var name = ""
        package var role = ""

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("name", &name)
            member("role", &role)
        }
    }

    package var isOpen = false
    package var certificate: String?
    package var phones: [Phone] = []

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("open", &isOpen)
        member("certificate", &certificate, "DER, in hexadecimal digits")
        member("phones", &phones, "Those with a token of their own")
    }
}

/// The answer of `POST /v1/web`.
package struct WebTokensDocument: Document {
    package var page = WebDocument()
    package var isNew = false
    package var host = ""
    package var port = 0
    package var isSiteAddress = false
    package var publicURL: String?
    package var readToken = ""
    package var controlToken = ""
    package var phoneToken: String?
    package var setupToken: String?
    package var fingerprint = ""
    package var expiry: UnixTime?

    package init() {}

    package mutating func declare(_ member: inout Members) {
        page.declare(&member)
        member("is_new", &isNew)
        member("host", &host)
        member("port", &port)
        member("is_site_address", &isSiteAddress)
        member("public_url", &publicURL)
        member("read_token", &readToken)
        member("control_token", &controlToken)
        member("phone_token", &phoneToken)
        member.ifPresent("setup_token", &setupToken, "Only this gateway accepts it, for an hour")
        member("fingerprint", &fingerprint, "SHA-256 of the certificate")
        member("expires_t", &expiry)
    }
}

/// `/v1/session`.
package struct SessionDocument: Document {
    package enum Role: String, DocumentWord {
        case read, control
    }

    package enum Token: String, DocumentWord {
        case valid, wrong, none
    }

    package var role = Role.read
    package var token = Token.none
    package var name: String?
    package var now = UnixTime(0)

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("role", &role)
        member("token", &token, "A listener without a read token answers with any")
        member("name", &name, "That of the phone whose token it is")
        member("now_t", &now)
    }
}

/// `/v1/version`.
package struct VersionDocument: Document {
    package var version = ""

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("version", &version)
    }
}
