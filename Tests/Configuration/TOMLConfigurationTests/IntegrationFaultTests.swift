import Testing

@Suite struct IntegrationFaultTests {
    @Test(arguments: [
        ("system'\nrules.DS18B20.Temperature = { scale = 2 }", #"quote names with dots: rules."DS18B20.Temperature""#),
        ("system'\nrules.t = { min = 2, max = 1 }", "4:13: `min` is above `max`"),
        ("system'\nrules.t = { scal = 2 }", "did you mean `scale`?"),
        ("exec'\ncommand = 'python3 a.py'", "must be an array of a program and its arguments"),
        ("exec'\ncommand = ['a']\ndecoder = 'shelly'", "needs the topics"),
        ("file'\npath = '/sys/{device}/t'", "if `id` contains it"), ("bluetooth'", "would mix several beacons"),
        ("modbus'\nhost = 'a'\nregisters.u = { address = 65535, type = 'f32' }", "from 0 to 65534"),
        ("modbus'\nserial = '/dev/a'\nbaud = 9601\nregisters.u = { address = 0 }", "`baud` must be one of"),
    ])
    func `a device with one fault gets one message`(rest: String, message: String) {
        let found = faults("[[device]]\nid = 'x'\ndriver = '" + rest)
        #expect(found.count == 1 && found[0].contains(message), "\(found)")
    }

    @Test(arguments: ["(alarms)", "(unrouted)", "(unattributed)", "(others)", "derived"])
    func `a reserved name is no id, and derived is reserved only beside derived series`(name: String) {
        let device = "[[device]]\nid = '\(name)'\ndriver = 'system'\n"
        let found = faults(device + "[[derived]]\nname = 'total'\nfunction = 'sum'\nseries = ['a/b', 'a/c']")
        #expect(found.count == 1 && found[0].contains("is reserved"), "\(found)")
        #expect(faults(device).isEmpty == (name == "derived"))
    }

    @Test(arguments: [
        ("postgres'\nurl = 'postgresql://u:secret@h/d'", "use `password_file`"),
        ("postgres'\nurl = 'postgresql://u@h:5432/d'\ntable = 'a;b'", "NAME or SCHEMA.NAME"),
        ("influx'\nurl = 'http://h/write?db=a&precision=s'", "times are sent in nanoseconds"),
        ("kafka'\nservers = 'h'", "HOST:PORT"),
        ("sparkplug'\n[[device]]\nid = '{device}'\ndriver = 'mqtt'\ndecoder = 'sparkplug'", "readings would loop"),
    ])
    func `an upload with one fault gets one message, without secrets`(rest: String, message: String) {
        let found = faults(broker + "[[upload]]\nname = 'x'\nsink = '" + rest)
        #expect(found.count == 1 && found[0].contains(message) && !found[0].contains("secret"), "\(found)")
    }
}
