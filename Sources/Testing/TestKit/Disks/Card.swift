import Synchronization

/// A simulated SD card: a small ext4 file system in a file, mounted at a folder. It can turn read-only as after a
/// failed write, fill up, hang, and be removed and inserted again. Needs root, and a kernel with loop devices and ext4.
package final class Card: Sendable {
    private let image: String
    /// The loop device and the mount point; `nil` while the card is removed.
    private let slot: Mutex<(device: String, folder: String)?>

    /// Creates the card and mounts it at `folder`. The folder is created, its parent must exist.
    package init(at folder: String, mebibytes: Int) throws(ChildFailure) {
        image = folder + ".card"
        slot = Mutex(nil)
        try LabTool.run("truncate", of: "coreutils", ["-s", "\(mebibytes)M", image])
        try LabTool.run("mkfs.ext4", of: "e2fsprogs", ["-q", "-F", image])
        try putIn(at: folder)
    }

    deinit {
        try? pull()
        _ = try? LabTool.run("rm", of: "coreutils", ["-f", image])
    }

    /// Checks the file system as at every boot, and mounts it at `folder`.
    package func putIn(at folder: String, readOnly: Bool = false) throws(ChildFailure) {
        try LabTool.run("mkdir", of: "coreutils", ["-p", folder])
        // The exit code is 1 if errors were corrected.
        _ = try? LabTool.run("e2fsck", of: "e2fsprogs", ["-p", image])
        // A new loop device each time, as open files may still hold the previous one.
        let made = try LabTool.run("losetup", of: "mount", ["--show", "-f", image])
        let path = made.filter { !$0.isWhitespace }
        slot.withLock { $0 = (path, folder) }
        let options = "errors=remount-ro" + (readOnly ? ",ro" : "")
        try LabTool.run("mount", of: "mount", ["-t", "ext4", "-o", options, path, folder])
    }

    /// Removes the card even if it is in use. Open files see the old file system until they are closed.
    package func pull() throws(ChildFailure) {
        guard let (device, folder) = slot.withLock({ $0 }) else { return }
        slot.withLock { $0 = nil }
        try LabTool.run("umount", of: "mount", ["-l", folder])
        // If open files hold the device, it is released when they are closed.
        _ = try? LabTool.run("losetup", of: "mount", ["-d", device])
    }

    /// Causes the kernel's reaction to a failed journal: the file system turns read-only.
    package func failUnderJournal() throws(ChildFailure) {
        let name = try mounted().device.split(separator: "/").last.map(String.init) ?? ""
        try LabTool.run("sh", of: "dash", ["-c", "echo test > /sys/fs/ext4/\(name)/trigger_fs_error"])
    }

    package func remount(readOnly: Bool) throws(ChildFailure) {
        try LabTool.run("mount", of: "mount", ["-o", "remount,\(readOnly ? "ro" : "rw")", try mounted().folder])
    }

    /// Blocks all writes until ``thaw()``.
    package func freeze() throws(ChildFailure) {
        try LabTool.run("fsfreeze", of: "util-linux", ["-f", try mounted().folder])
    }

    package func thaw() throws(ChildFailure) {
        try LabTool.run("fsfreeze", of: "util-linux", ["-u", try mounted().folder])
    }

    /// Fills the file system, including the blocks reserved for root, until ``empty()``.
    package func fill() throws(ChildFailure) {
        let filler = try filler
        // Both end with the intended error, a full disk.
        _ = try? LabTool.run("dd", of: "coreutils", ["if=/dev/zero", "of=\(filler)", "bs=64k"])
        _ = try? LabTool.run("dd", of: "coreutils", ["if=/dev/zero", "of=\(filler).rest", "bs=512"])
        try LabTool.run("sync", of: "coreutils", ["-f", try mounted().folder])
    }

    /// Frees a part of what ``fill()`` used.
    package func empty(mebibytes: Int) throws(ChildFailure) {
        try LabTool.run("truncate", of: "coreutils", ["-s", "-\(mebibytes)M", try filler])
    }

    package func empty() throws(ChildFailure) {
        try LabTool.run("rm", of: "coreutils", ["-f", try filler, try filler + ".rest"])
    }

    private func mounted() throws(ChildFailure) -> (device: String, folder: String) {
        guard let slot = slot.withLock({ $0 }) else { throw ChildFailure(description: "\(image) is pulled") }
        return slot
    }

    private var filler: String {
        get throws(ChildFailure) { try mounted().folder + "/everything-else" }
    }
}
