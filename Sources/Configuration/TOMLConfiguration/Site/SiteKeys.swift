import ConnectorKit
import Settings

/// What a site file may contain. Whoever has the cluster's key can give one to every board, so nothing here may name a
/// program, a device file or a path. A new key stays local until it is added here.
package enum SiteKeys {
    private static let tls = ["ca_file", "cert_file", "key_file"]
    private static let http =
        tls + [
            "url", "headers", "token_file", "username", "password_file", "proxy", "proxy_username",
            "proxy_password_file",
            "gzip", "confirm", "timeout",
        ]

    /// By section.
    package static let keys: [String: [String]] = [
        "site": [
            "name", "address", "port", "unicast_peers", "gateway_password_file", "sensor_password_file",
            "operator_password_file", "shared_backend", "health", "health_interval", "public_url",
        ],
        // Client ids must differ between gateways.
        "broker": tls + [
            "name", "url", "alpn", "username", "password_file", "version", "keep_alive", "session_expiry",
            "receive_maximum", "silent_alarm", "publish", "shared", "control",
        ],
        "device": [
            "id", "driver", "rules", "commit_window", "max_rate", "expected_interval", "sleeps", "priority", "broker",
            "topic",
            "decoder", "device_path", "metric", "unit", "paths", "units", "time_zone", "time_path", "base_topic",
            "discover", "commands", "command_topic", "state_topic", "state_path", "verbs", "channel", "command_timeout",
            "endpoint", "safe", "min_on", "min_off", "interlock", "interlock_pause", "requires", "proof",
            "proof_within",
            "retry_after", "max_age", "dead_man_timer",
            "host", "shared", "unit_id", "registers", "interval", "timeout", "framing", "template", "retries", "delay",
            "connect_delay", "max_block", "max_gap", "relay", "tags", "answer_status", "trim_slash", "allow_browsers",
            "url", "headers",
            "username", "password_file", "ca_file", "cert_file", "key_file", "proxy", "proxy_username",
            "proxy_password_file", "listen", "token_file", "wave", "period",
            "amplitude", "mean", "noise", "seed", "columns", "payload_units", "digest", "base_address",
        ],
        "upload": http + [
            "name", "sink", "only", "except", "required", "linger", "max_rate", "chunks_in_flight", "broker", "topic",
            "require_subscriber", "table", "servers", "properties", "discovery_prefix", "group", "primary_host",
            "metered", "format", "max_request", "dialect", "retention", "classes", "client_id", "every", "aggregates",
            "tags", "since", "monthly_budget",
        ],
        "state": ["name", "model", "store", "voters"],
        "notify": http + [
            "name", "heartbeat", "topic", "broker", "to", "from", "faults", "fault_delay", "service", "url_file",
            "chat", "user", "method", "body", "content_type", "require_subscriber", "sms", "modem", "time_zone",
            "budget", "reserve", "fallback_for", "fallback_after",
        ],
        "alarm": [
            "name", "series", "above", "below", "hysteresis", "hold", "silent", "window", "aggregate", "notify",
            "command",
            "clear_command", "maintain", "max_age", "severity", "repeat", "escalate", "escalate_after", "except",
            "when", "schedule", "time_zone", "unless", "unless_after", "unless_for", "threshold", "locked",
            "adjust_range",
        ],
        "control": [
            "name", "device", "series", "on_below", "off_above", "on_above", "off_below", "schedule", "time_zone",
            "max_age", "safe", "max_on", "rest", "adjust_range", "adjust_daily",
        ],
        "derived": ["name", "function", "series", "interval", "max_age"],
    ]

    /// The values of the keys that select a connector.
    package static let connectors = [
        "driver": ["mqtt", "modbus", "http", "url", "lines", "simulated", "system"],
        "sink": [
            "http", "mqtt", "influx", "postgres", "kafka", "prometheus", "homeassistant", "sparkplug", "thingsboard",
            "azure", "aws",
        ],
    ]

    private static let advice = "write it to covey.toml of each board that needs it"

    /// Reports all that is not listed. Call it after the sections are read: unknown words have their faults then.
    static func check(_ document: DocumentReader) {
        let findings = document.findings
        for section in document.root.entries {
            guard let allowed = keys[section.key] else {
                guard GatewayConfiguration.declarations.contains(where: { $0.name == section.key }) else { continue }
                findings.fault(at: section.keyPosition, "a site file may not have [\(section.key)]", suggestion: advice)
                continue
            }
            for table in section.item.tables { check(table, allowed: allowed, findings) }
        }
    }

    private static func check(_ table: TOMLTable, allowed: [String], _ findings: Findings) {
        for entry in table.entries {
            guard let names = connectors[entry.key], case .string(let name) = entry.item.value, !names.contains(name)
            else {
                continue
            }
            if findings.hasFault(at: entry.item.position) { return }
            return findings.fault(
                at: entry.item.position, "a site file may not have \(entry.key) = \(quoted(name))", suggestion: advice)
        }
        for entry in table.entries where !allowed.contains(entry.key) && !findings.hasFault(at: entry.keyPosition) {
            findings.fault(at: entry.keyPosition, "a site file may not have `\(entry.key)`", suggestion: advice)
        }
    }
}

extension TableReader {
    /// Reports settings of a connector that must stay local.
    func checkForSite(_ connector: (any Connector)?) {
        if isForSite, let (key, message) = connector?.siteFault { fault(key, message) }
    }
}
