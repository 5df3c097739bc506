import Backup
import ClusterLink
import Commissioning
import Console
import APIClient
import Gateway
import Glibc
import Model
import Posix
import RingTools
import Settings
import TOMLConfiguration

/// `covey restore --from`. It checks everything before its first change.
struct BackupRestoration {
    /// Peers on the local network answer within a second or two.
    private static let searchTime = Duration.seconds(8)

    let options: RestoreCommand
    private let report = SetupReport()

    init(_ options: RestoreCommand) { self.options = options }

    private var folder: String { Paths.folder(of: absolutePath(options.output)) }

    func run(from path: String) async throws {
        let file = SetupFile(path: options.output)
        Progress.begin("checking \(path)")
        defer { Progress.end() }
        let backup = try BackupFile(path)
        try file.checkReplaceable(force: options.force)
        var (text, files) = placeFiles(of: backup)
        guard
            let restored = RestoredConfiguration(
                text: text, name: backup.manifest.gateway, node: nil, path: options.output, files: files)
        else { throw Failure(.unhealthy, "this version cannot read the configuration in \(path): install a later one") }
        text = restored.text
        let local = restored.configuration
        if let keyFile = local.cluster?.keyFile, let key = try options.givenKey { files[keyFile] = key }
        let isService = ServiceCommand.canStart(options.output)
        guard isService || !RingFile(directory: local.gateway.dataDirectory).isInUse else {
            throw Failure(.usage, "a gateway runs on \(local.gateway.dataDirectory): stop it first")
        }
        guard !isService || !ServiceCommand.isRunning else {
            throw Failure(.usage, "the gateway of this board runs: sudo systemctl stop covey stops it")
        }
        let peers = try await livingPeers(backup, local, key: local.cluster?.keyFile.flatMap { files[$0] })

        Progress.begin("unpacking")
        try makeDataDirectory(local.gateway.dataDirectory, isService: isService)
        let (aside, keepsReadings) = try backup.unpack(
            into: local.gateway.dataDirectory, extent: peers.isEmpty ? .all : .own(withKey: options.clusterKey == nil))
        for (path, contents) in files {
            makeFolder(Paths.folder(of: path))
            if let old = try? File.read(path, limit: 4 << 20), old != contents { rename(path, path + ".old") }
            try SetupFile(path: path).write(secret: contents)
        }
        let old = try file.write(text)
        Progress.end()
        let age = LocalTime.ago(backup.manifest.time, now: SystemClock(trust: .always).timestamp.wall)
        try report.say(
            "restored gateway \(printable(local.gateway.name)) from its backup of \(age), \(backup.manifest.ringBytes > 0 ? "with" : "without") readings"
        )
        if keepsReadings { try report.say("the readings that this board had are still in use") }
        if peers.isEmpty {
            if !keepsReadings { try report.say("readings from after the backup are missing, unless a sink has them") }
            try report.say(
                backup.manifest.rules == nil
                    ? "this backup has no overrides and silences: give those again that must still hold"
                    : "relays that were held off at that time still are: give other overrides and silences again")
        }
        for damage in backup.manifest.damage {
            try report.say("this backup is incomplete, as its card was damaged: \(printable(damage.text))")
        }
        if isService, Paths.hostName != local.gateway.name {
            let name = printable(local.gateway.name)
            try report.say(
                "this board has the host name \(printable(Paths.hostName)), but status and notifications now call it \(name)"
            )
        }
        let kept = [old, aside].compactMap(\.self)
        if !kept.isEmpty {
            try report.say("what this board had is in \(kept.joined(separator: " and "))")
        }
        for path in files.keys.sorted() where path.hasPrefix(folder + "/restored-") {
            try report.say("a file from outside \(folder) is now \(printable(path))")
        }
        if !peers.isEmpty {
            try report.say(
                "its cluster lives, so the site file and shared state come from there, and not from this backup. "
                    + "To rebuild a site, begin with the newest backup")
        } else if local.cluster != nil {
            try report.say("no other gateway has answered, so the site file and shared state are those of the backup")
        }
        try start(local, peers: peers, expectsSiteFile: backup.hasSiteFile)
    }

    /// Returns the configuration's text, and the contents of its files by their paths. Nothing is written outside the
    /// folder of the configuration, whatever paths the backup has.
    private func placeFiles(of backup: BackupFile) -> (String, [String: [UInt8]]) {
        var relocation = FileRelocation(text: backup.configuration, path: absolutePath(options.output))
        var files: [String: [UInt8]] = [:]
        for (index, (name, contents)) in zip(backup.manifest.files, backup.files).enumerated() {
            let levels = name.split(separator: "/")
            if !name.hasPrefix("/"), !levels.contains("..") {
                files["\(folder)/\(name)"] = contents
                relocation.moveWithConfiguration(name, saved: backup.manifest.files)
            } else if (try? File.read(name, limit: 4 << 20)) != contents {
                let path = "\(folder)/restored-\(index)-\(levels.last ?? "")"
                files[path] = contents
                relocation.move(name, to: path)
            }
        }
        return (relocation.text, files)
    }

    /// The addresses of the other gateways that answer. Throws if the restored one would disturb a living site.
    private func livingPeers(_ backup: BackupFile, _ local: GatewayConfiguration, key: [UInt8]?) async throws
        -> [String]
    {
        guard !options.alone else { return [] }
        let address = backup.manifest.address
        let known = Array(((local.cluster?.seeds.map(\.description) ?? []) + backup.manifest.peers).prefix(16))
        if let cluster = local.cluster, let key {
            Progress.begin("looking for other gateways", isDelayed: false)
            let seeds = options.seed + [address].compactMap { $0.map { "\($0):\(cluster.listen.port)" } } + known
            if !seeds.isEmpty || cluster.mdns {
                let visit = try ClusterVisit(
                    key: key, rotatedKey: options.clusterKey == nil ? backup.rotatedKey : nil, seeds: seeds)
                let peers = try await visit.members(within: Self.searchTime)
                guard !peers.contains(where: { $0.name == local.gateway.name }) else {
                    throw Failure(
                        .usage,
                        "gateway \(printable(local.gateway.name)) is alive: stop it first, so that there is only one")
                }
                if !peers.isEmpty { return peers.map(\.address) }
            }
        }
        let listeners = known.compactMap(PeerAddress.parts).filter {
            (try? SocketConnection(host: $0.host, port: $0.port, timeout: .seconds(1))) != nil
        }
        let holder = address.flatMap { SiteConfiguration.isHost($0) && AddressInstaller.isInUse($0) ? $0 : nil }
        guard let machine = holder ?? listeners.first?.host else { return [] }
        throw Failure(
            .unhealthy,
            "\(printable(machine)) answers, but no gateway accepts the backup's key; nothing was changed. "
                + "If the site lives, add --cluster-key with its present key, or use covey invite. If it does not, add --alone"
        )
    }

    /// New folders get the group of their parent, through which the service reads them. A failure shows with the first
    /// file.
    private func makeFolder(_ path: String) {
        guard access(path, F_OK) != 0, case let parent = Paths.folder(of: path), parent != path else { return }
        makeFolder(parent)
        var status = stat()
        if stat(parent, &status) == 0, mkdir(path, 0o750) == 0 { _ = chown(path, .max, status.st_gid) }
    }

    private func makeDataDirectory(_ path: String, isService: Bool) throws {
        guard access(path, F_OK) != 0 else { return }
        guard !isService else {
            throw Failure(
                .usage, "the backup's data_dir is missing: sudo install -d -o covey -g covey -m 750 \(printable(path))")
        }
        do { try File.makeDirectory(path) } catch { throw Failure(.unhealthy, error.description) }
    }

    private func start(_ local: GatewayConfiguration, peers: [String], expectsSiteFile: Bool) throws {
        let setup = SiteSetup(path: options.output, name: nil, force: false)
        guard ServiceCommand.canStart(options.output) else {
            try report.start(options.output)
            if let peer = peers.first { try report.say("then: covey join \(peer) --socket \(local.api.socket)") }
            return
        }
        let configuration = SiteStore.resolution(of: local).configuration
        if local.site?.address == nil, local.ownBroker != nil { try LocalBroker.open() }
        try report.start(options.output)
        if !DriverDropIn.findings(configuration).isEmpty {
            try report.say("the drivers need more: sudo covey init --drivers")
        }
        if peers.isEmpty {
            try setup.setUpAddress(onlyIfAny: true)
            if local.cluster != nil {
                try report.say("next: restore the other boards, or add new ones with sudo covey invite")
            }
        } else {
            try setup.meet(peers, as: local.gateway.name, expectsSiteFile: expectsSiteFile)
        }
    }
}
