package import Devices

/// How the payloads of a driver are decoded, and how they name their device.
package struct PayloadFormat: Hashable, Sendable {
    package var decoder: DecoderKind
    package var decoding: DecoderSettings
    /// ``DeviceNaming/level`` if the payload does not name it.
    package var naming: DeviceNaming

    package init(_ decoder: DecoderKind, decoding: DecoderSettings = DecoderSettings(), naming: DeviceNaming = .level) {
        self.decoder = decoder
        self.decoding = decoding
        self.naming = naming
    }
}
