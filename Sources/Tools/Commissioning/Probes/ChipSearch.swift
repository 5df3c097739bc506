import Glibc

/// A GPIO chip of this machine.
package struct FoundChip: Hashable, Sendable {
    package let name: String
    /// Name of the hardware, which stays the same if the kernel numbers the chips anew. Empty if the chip cannot be
    /// opened.
    package let label: String
    package let lineCount: Int

    /// Sorted by number.
    package static func all() -> [FoundChip] {
        guard let folder = opendir("/sys/bus/gpio/devices") else { return [] }
        defer { closedir(folder) }
        var numbers: [Int] = []
        while let entry = readdir(folder) {
            let name = text(ofCharacters: entry.pointee.d_name)
            if name.hasPrefix(prefix), let number = Int(name.dropFirst(prefix.count)) { numbers.append(number) }
        }
        return numbers.sorted().map { FoundChip(prefix + String($0)) }
    }

    private static let prefix = "gpiochip"

    /// The kernel's `struct gpiochip_info`: name and label of 32 bytes each, and the number of lines.
    private static let infoBytes = 68
    /// `GPIO_GET_CHIPINFO_IOCTL`.
    private static let infoRequest: UInt = 0x8044_B401

    private init(_ name: String) {
        self.name = name
        var info = [UInt8](repeating: 0, count: Self.infoBytes)
        let descriptor = open("/dev/" + name, O_RDWR | O_CLOEXEC)
        if descriptor >= 0 {
            _ = ioctl(descriptor, Self.infoRequest, &info)
            close(descriptor)
        }
        label = String(decoding: info[32..<64].prefix { $0 != 0 }, as: UTF8.self)
        lineCount = info.withUnsafeBytes { Int($0.loadUnaligned(fromByteOffset: 64, as: UInt32.self)) }
    }
}

/// The characters of a C array, up to the 0 that ends them.
package func text<Characters>(ofCharacters characters: Characters) -> String {
    withUnsafeBytes(of: characters) { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) }
}
