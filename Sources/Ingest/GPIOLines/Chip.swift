import CGPIOD
import Glibc
import Model

/// An open GPIO chip, found by name, label or path.
struct Chip: ~Copyable {
    let name: String
    let lineCount: UInt32
    private let library: covey_gpio_library
    private let handle: OpaquePointer

    /// - Parameter text: Name, label or path, as in ``GPIOSettings/chip``.
    init(opening text: String) throws(GPIOError) {
        let library = try Self.openLibrary(for: text)
        let path = try Self.path(of: text, library)
        guard let handle = library.chip_open(path) else { throw Self.openError(errno, chip: text, library) }
        var info = covey_gpio_chip_info()
        guard library.chip_get_info(handle, &info) == 0 else {
            let code = errno
            library.chip_close(handle)
            throw Self.openError(code, chip: text, library)
        }
        self.library = library
        self.handle = handle
        name = cString(info.name)
        lineCount = info.line_count
    }

    deinit { library.chip_close(handle) }

    /// Requests the configured line: as an output with `outputLevel`, otherwise as an input.
    func request(_ settings: GPIOSettings, bufferedEdges: Int, outputLevel: Bool? = nil) throws(GPIOError)
        -> RequestedLine
    {
        let place = settings.place
        let number = try number(of: settings.line, place: place)
        var request = covey_gpio_settings()
        request.edge = settings.watchedEdge.inC
        request.bias = settings.bias.inC
        request.is_active_low = settings.activeLow
        (request.is_output, request.output_level) = (outputLevel != nil, outputLevel ?? false)
        request.debounce_us = UInt32(settings.kernelDebounce.nanoseconds / 1000)
        request.event_buffer_size = UInt32(clamping: bufferedEdges)
        let line = (outputLevel == nil ? "covey" : "covey-outputs").withCString { consumer in
            request.consumer = consumer
            if request.debounce_us > 0, [.pullUp, .pullDown].contains(settings.bias) { charge(number, for: request) }
            return library.line_request(handle, number, &request)
        }
        guard let line else {
            let code = errno
            let user = info(of: number).map { cString($0.consumer) } ?? ""
            throw Self.requestError(code, chip: name, user: user, settings)
        }
        return RequestedLine(line, of: library, place: place)
    }

    /// Lets the pull resistor charge the cable. The kernel's debounce would keep a level that it has sampled meanwhile
    /// until the next edge.
    private func charge(_ number: UInt32, for wanted: covey_gpio_settings) {
        var request = wanted
        request.debounce_us = 0
        guard let line = library.line_request(handle, number, &request) else { return }
        usleep(Self.chargingMicroseconds)
        library.line_release(line)
    }

    /// 50 kΩ charge a capacitor of 100 nF at the contact within this time.
    private static let chargingMicroseconds: UInt32 = 20_000
}

// MARK: Finding

extension Chip {
    /// The installed libgpiod. It is loaded by the first call, so that only machines with GPIO devices need it.
    static func openLibrary(for chip: String) throws(GPIOError) -> covey_gpio_library {
        var reason = [CChar](repeating: 0, count: Int(COVEY_GPIO_ERROR_SIZE))
        guard let library = covey_gpio_library_open(&reason) else {
            let text = String(decoding: reason.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
            throw GPIOError(.noLibrary, place: chip, message: "GPIO devices need libgpiod: \(text)")
        }
        return library.pointee
    }

    /// The chips of the 40-pin header on the Raspberry Pi 5, on the 4, and on earlier models. The header is usually
    /// `gpiochip0`, but some kernels give that number to another chip, or to none.
    private static let headerLabels: [String] = ["pinctrl-rp1", "pinctrl-bcm2711", "pinctrl-bcm2835"]

    private static func path(of text: String, _ library: covey_gpio_library) throws(GPIOError) -> String {
        let path = text.hasPrefix("/") ? text : "/dev/" + text
        let meansHeader = path == "/dev/gpiochip0"
        let exists = access(path, F_OK) == 0
        if exists, !meansHeader { return path }
        let labelled = present(library).filter { meansHeader ? headerLabels.contains($0.label) : $0.label == text }
        if exists, labelled.count != 1 { return path }
        if labelled.count > 1 {
            let names = labelled.map(\.name).joined(separator: ", ")
            throw GPIOError(
                .ambiguousChip, place: text, message: "several chips have this label: use one of the names \(names)")
        }
        guard let chip = labelled.first else { throw openError(ENOENT, chip: text, library) }
        return "/dev/" + chip.name
    }

    /// The chips of this machine, sorted by number. The label is empty if there is no permission to open the chip.
    private static func present(_ library: covey_gpio_library) -> [(name: String, label: String)] {
        guard let folder = opendir("/dev") else { return [] }
        defer { closedir(folder) }
        var numbers: [UInt32] = []
        while let entry = readdir(folder) {
            let name = cString(entry.pointee.d_name)
            guard name.hasPrefix(prefix), let number = UInt32(name.dropFirst(prefix.count)), !isLink("/dev/" + name)
            else {
                continue
            }
            numbers.append(number)
        }
        return numbers.sorted().map { number in
            let name = prefix + String(number)
            guard let handle = library.chip_open("/dev/" + name) else { return (name, "") }
            defer { library.chip_close(handle) }
            var info = covey_gpio_chip_info()
            return (name, library.chip_get_info(handle, &info) == 0 ? cString(info.label) : "")
        }
    }

    /// `true` for the links with which Raspberry Pi OS keeps the chip numbers of older kernels. They are not separate
    /// chips.
    private static func isLink(_ path: String) -> Bool {
        var status = stat()
        return lstat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFLNK
    }

    private static let prefix = "gpiochip"

    private func number(of line: GPIOSettings.Line, place: String) throws(GPIOError) -> UInt32 {
        switch line {
        case .number(let number):
            guard number < lineCount else {
                throw GPIOError(
                    .noLine, place: place, message: "line \(number) is out of range 0…\(Int(lineCount) - 1) of \(name)")
            }
            return number
        case .name(let wanted):
            let found = library.chip_find_line(handle, wanted)
            if found >= 0 { return UInt32(found) }
            guard errno == ENOENT else { throw GPIOError(.system, place: place, message: describe(errno: errno)) }
            throw GPIOError(.noLine, place: place, message: "\(name) has no line named \(wanted); \(namedLines())")
        }
    }

    /// Limit for the line names in a message.
    private static let listedNames = 40

    private func namedLines() -> String {
        var names: [String] = []
        for number in 0..<lineCount {
            guard let info = info(of: number) else { continue }
            let name = cString(info.name)
            if !name.isEmpty { names.append(name) }
            if names.count > Self.listedNames { break }
        }
        if names.isEmpty { return "none of its lines has a name: use a number" }
        let more = names.count > Self.listedNames ? ", …" : ""
        return "its names are " + names.prefix(Self.listedNames).joined(separator: ", ") + more
    }

    private func info(of number: UInt32) -> covey_gpio_line_info? {
        var info = covey_gpio_line_info()
        return library.chip_get_line_info(handle, number, &info) == 0 ? info : nil
    }
}

// MARK: Errors

extension Chip {
    private static func openError(_ code: Int32, chip: String, _ library: covey_gpio_library) -> GPIOError {
        switch code {
        case EACCES, EPERM:
            return GPIOError(
                .permissionDenied, place: chip,
                message: "permission denied: add the user that runs Covey to the group gpio")
        case ENOENT:
            let present = present(library).map { $0.label.isEmpty ? $0.name : "\($0.name) (\($0.label))" }
            let list = present.isEmpty ? "none" : present.joined(separator: ", ")
            return GPIOError(
                .noChip, place: chip,
                message:
                    "no chip \(chip): is the overlay loaded? chips present: \(list); chip numbers can change with the kernel, labels do not"
            )
        case ENODEV, ENXIO, ENOTTY:
            return GPIOError(.noChip, place: chip, message: "\(chip) is not a GPIO chip")
        default:
            return GPIOError(.system, place: chip, message: "cannot open the chip: \(describe(errno: code))")
        }
    }

    /// - Parameter user: The current consumer of the line; empty if unknown.
    static func requestError(_ code: Int32, chip name: String, user: String, _ settings: GPIOSettings) -> GPIOError {
        let place = settings.place
        switch code {
        case EBUSY:
            let problem = user.isEmpty ? "or its interrupt is in use by the kernel" : "is used by '\(user)'"
            return GPIOError(
                .lineUsed, place: place, message: "line \(settings.line) \(problem): release it there first")
        case EACCES, EPERM:
            return GPIOError(
                .permissionDenied, place: place,
                message: "permission denied: add the user that runs Covey to the group gpio")
        case ENODEV where settings.watchedEdge != .none, ENXIO where settings.watchedEdge != .none:
            return GPIOError(
                .unsupported, place: place,
                message:
                    "\(name) does not report edges on this line (\(describe(errno: code))): set edge = \"none\", and interval for how "
                    + "often the level is read")
        case EINVAL, ENOTSUP, ENXIO:
            return GPIOError(
                .unsupported, place: place,
                message:
                    "\(name) does not support edge \"\(settings.edge.rawValue)\" with bias \"\(settings.bias.rawValue)\" "
                    + "on this line (\(describe(errno: code))): try edge \"none\" or bias \"as-is\"")
        default:
            return GPIOError(.system, place: place, message: "cannot request the line: \(describe(errno: code))")
        }
    }
}

extension GPIOSettings {
    /// The chip and line for error messages: `gpiochip0 line DOOR`.
    var place: String { "\(chip) line \(line)" }
}

extension GPIOSettings.Edge {
    fileprivate var inC: covey_gpio_edge {
        switch self {
        case .none: COVEY_GPIO_EDGE_NONE
        case .rising: COVEY_GPIO_EDGE_RISING
        case .falling: COVEY_GPIO_EDGE_FALLING
        case .both: COVEY_GPIO_EDGE_BOTH
        }
    }
}

extension GPIOSettings.Bias {
    fileprivate var inC: covey_gpio_bias {
        switch self {
        case .asIs: COVEY_GPIO_BIAS_AS_IS
        case .disabled: COVEY_GPIO_BIAS_DISABLED
        case .pullUp: COVEY_GPIO_BIAS_PULL_UP
        case .pullDown: COVEY_GPIO_BIAS_PULL_DOWN
        }
    }
}

/// Converts a C character array that ends with a zero.
private func cString<Characters>(_ characters: Characters) -> String {
    withUnsafeBytes(of: characters) { bytes in String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self) }
}
