import Model
import Rules

extension MonitoringConfiguration {
    func write(to writer: inout TOMLWriter) {
        for alarm in alarms {
            writer.section("[[alarm]]")
            writer.text("name", alarm.name)
            writer.text("series", alarm.series.pattern)
            for case (let key, let number?) in [
                ("above", alarm.above), ("below", alarm.below), ("hysteresis", alarm.hysteresis),
            ] {
                writer.raw(key, "\(number)")
            }
            for case (let key, let time?) in [
                ("hold", alarm.hold), ("silent", alarm.silence), ("window", alarm.window),
            ] {
                writer.duration(key, time)
            }
            if alarm.window != nil { writer.text("aggregate", alarm.aggregate.rawValue) }
            writer.raw("notify", TOMLWriter.list(alarm.notify))
            writer.list("command", alarm.command)
            writer.list("clear_command", alarm.clearCommand)
        }
        for series in derived {
            writer.section("[[derived]]")
            writer.text("name", series.name)
            writer.text("function", series.function.rawValue)
            writer.list("series", series.inputs)
            writer.duration("interval", series.interval)
            writer.duration("max_age", series.maximumAge)
        }
        for notifier in notifiers { notifier.write(to: &writer) }
        guard let traces else { return }
        writer.section("[traces]")
        traces.write(to: &writer)
    }
}

extension NotifierConfiguration {
    fileprivate func write(to writer: inout TOMLWriter) {
        writer.section("[[notify]]")
        writer.text("name", name)
        switch target {
        case .webhook(let http): http.write(to: &writer)
        case .mqtt(let broker, let topic):
            writer.text("broker", broker)
            writer.text("topic", topic)
        case .mail(let mail):
            writer.text("url", mail.url)
            writer.text("from", mail.from)
            writer.list("to", mail.to)
            writer.text("username", mail.username)
            writer.text("password_file", mail.passwordFile)
            writer.text("ca_file", mail.caFile)
        }
        if let heartbeat { writer.duration("heartbeat", heartbeat) }
    }
}
