import Glibc
import Model
package import Posix

/// What the gateway wants of the privileged unit. `covey-setup.path` starts that unit when the file appears. Request
/// and answer are JSON files in the gateway's runtime folder, which is in memory.
package struct SetupRequest: Sendable {
    package struct Answer: Sendable {
        package var error: String?
        /// The new name of mosquitto's database, if that was set aside.
        package var setAside: String?
        /// The copies of damaged files that were written anew.
        package var damaged: [String]
        /// The password files that were made again from their copies.
        package var restored: [String]

        package init(
            error: String? = nil, setAside: String? = nil, damaged: [String] = [], restored: [String] = []
        ) {
            self.error = error
            self.setAside = setAside
            self.damaged = damaged
            self.restored = restored
        }
    }

    private static let limit = 256 << 10
    private static let taken = "/setup-request.taken"

    private let folder: String
    private let id: String
    private let json: JSONValue

    /// `nil` asks to remove the site's address.
    package var setup: BrokerSetup? { get throws { try json["users"] == nil ? nil : BrokerSetup(json) } }

    /// `true` if the gateway cannot read the board's passwords, and asks only for their repair.
    package var isForPasswords: Bool { json["passwords"] != nil }

    // MARK: The gateway

    package static func send(_ setup: BrokerSetup?, isForPasswords: Bool = false, in folder: String) throws(SystemError)
        -> SetupRequest
    {
        let id = generatePassword()
        var json = JSONWriter()
        json.object { json in
            json.member("id", id)
            if isForPasswords { json.member("passwords", true) }
            setup?.write(to: &json)
        }
        try File.replace(folder + "/setup-request", with: json.bytes)
        return SetupRequest(folder: folder, id: id, json: .null)
    }

    /// `true` while the unit works on this request or an earlier one.
    var isUnitBusy: Bool { access(folder + Self.taken, F_OK) == 0 }

    /// `nil` until there is one.
    package var answer: Answer? {
        guard let json = Self.read(folder + "/setup-answer"), json.text("id") == id else { return nil }
        return Answer(
            error: json["error"]?.string, setAside: json["set_aside"]?.string,
            damaged: json["damaged"]?.elements.compactMap(\.string) ?? [],
            restored: json["restored"]?.elements.compactMap(\.string) ?? [])
    }

    // MARK: The unit

    /// Removes the request from the folder. Returns `nil` if there is none, or if it is not JSON.
    package static func take(in folder: String) -> SetupRequest? {
        FolderOwner.act(in: folder) {
            // The gateway may write the next one meanwhile.
            guard rename(folder + "/setup-request", folder + taken) == 0 else { return nil }
            guard let json = read(folder + taken) else {
                unlink(folder + taken)
                return nil
            }
            return SetupRequest(folder: folder, id: json.text("id"), json: json)
        }
    }

    package func send(_ answer: Answer) {
        var json = JSONWriter()
        json.object { json in
            json.member("id", id)
            json.member("error", answer.error)
            json.member("set_aside", answer.setAside)
            json.list("damaged", answer.damaged)
            json.list("restored", answer.restored)
        }
        // The folder is gone if the gateway has been stopped.
        FolderOwner.act(in: folder) {
            try? File.replace(folder + "/setup-answer", with: json.bytes)
            unlink(folder + Self.taken)
        }
    }

    private static func read(_ path: String) -> JSONValue? {
        (try? File.read(path, limit: limit)).flatMap { JSONValue($0) }
    }
}
