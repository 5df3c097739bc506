package import Devices

extension DecoderKind {
    /// All formats, sorted by name. Each has a folder beside this file.
    package static let all: [DecoderKind] = [
        .chirpstack,
        .columns,
        .dsmr,
        .esphome,
        .form,
        .json,
        .line,
        .number,
        .points,
        .rtl433,
        .senml,
        .shelly,
        .sparkplug,
        .tasmota,
        .text,
        .ttn,
        .victron,
        .wmbusmeters,
        .zigbee2mqtt,
    ]
}
