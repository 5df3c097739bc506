import Glibc
import Model
import Posix
import Testing

@testable import Backup

/// Backups.
///
/// Other versions of Covey read and write these formats. If one grows, add a case and keep the old ones.
struct BackupGoldenTests {
    @Test func `the manifest`() {
        let text = """
            {"covey_backup":1,"gateway":"north","t":1000,"files":["a"],"ring_bytes":300,"address":"b","peers":["c"]}
            """
        let manifest = BackupManifest(
            gateway: "north", time: UnixTime(1000), files: ["a"], ringBytes: 300, address: "b", peers: ["c"])
        #expect(String(decoding: manifest.encoded, as: UTF8.self) == text)
        #expect(BackupManifest(JSONValue(Array(text.utf8)) ?? .null).encoded == manifest.encoded)
    }

    @Test func `an archive is read`() throws {
        // The entries of a backup of 53a518a9, without the ring. Each file after the manifest has only one letter.
        let archive = try bytes(
            """
            1f8b0800000000000203eddadd6ac2301407f03ecac8d506b59e7cb4555f6588c43673d1ac95242a32f6ee8b8e5d8c5d\
            0c8bedaa3d7f844290169afc3ca7a945bd57c7d152169bdd3659bbba8aae1f08c900ce47f87d044621a2290f1fce1965\
            619c5226b208a20eb2735eda70c968987927c569052cbe560099d198aca4570779243352d5d6bf9298f8309e4f27d984\
            b114d28988c98b36ca91d933193bbb1f3bedd5b830e1562a9b6cd491cc636275b55a2c8ffef435ced35408ce6222cbd2\
            2a1786aa9d3131d92a654fa7997f44987fc979f6135fbf99f6aef197ffe0fda77f1a8678f480fedb8f4402834e17ebfe\
            62ff904396ddb8ff7385ecfffc2f9100d6ffa45cf6ca3f0526f21bf75f4a7f0bb5b54002e83ff81f1da4e98f7f0a1cd0\
            7f172991c0a01356bfd7ceebc2b5d70434f0cfa940ff5d442101f4ffedbfa526e072ff0cf214fd7791172430e8c8edd6\
            68d56e17d8a0fe875f803bf07f7e31d6eff95f218141878e18085950c8ca5c8a299b4cfbe09fa799b817ffe3bdb24ed7\
            553f5f06bc228141e75196ebd3ff36caa744ed55e577d25c7d23e072ff02e87dd4fff074d5ef06402301f4ffcbff7537\
            021af84f738afebbc81a090cdbbf555edb56cb7f93fe3f131cfd77910d1240ffb6d5f2dfa4fe0b26d07f1731480083c1\
            6006994fede5a5a500380000
            """)
        let path = "/tmp/covey-golden-\(UInt64.random(in: .min ... .max)).backup"
        try File.replace(path, with: archive)
        defer { unlink(path) }
        let backup = try BackupFile(path)
        #expect(backup.manifest.gateway == "north")
        #expect(backup.configuration == "a")
        #expect(backup.files == [Array("b".utf8)])
        #expect(backup.hasSiteFile)
    }
}

private func bytes(_ hex: String) throws -> [UInt8] { try #require([UInt8](hexText: hex)) }
