import Model

/// Every row of every table, and the page that is written from them.
enum Matrix {
    static let rows: [BadInput] =
        PayloadRow.rows.map(\.page) + FloodRow.rows.map(\.page) + ConfigurationRow.rows.map(\.page)
        + RingRow.rows.map(\.page) + BrokerRow.rows.map(\.page) + SinkRow.rows.map(\.page)

    /// `Documentation/Reference/BadInput.md`.
    static var page: String {
        var text = """
            # Bad input: messages and remedies

            Bad input is logged, counted and skipped. Other devices, brokers and sinks continue, without loss or
            duplicates. A message is logged once per source and minute, with the number of repetitions. Counters are
            members of `covey status --json`.

            The tables show the part of each message to search for. Names and numbers are examples, and `…` stands for
            variable text. Most messages that name their remedy are not listed.

            `COVEY_WRITE_PAGES=1 make test-only ONLY=BadInputTests.MatrixTests` writes this page from the tables in `Tests/Programs/BadInputTests`, which test each
            case with the real program, broker and receiver.

            """
        for source in BadInput.Source.allCases {
            text += "\n## \(source.rawValue)\n\(remark(source))\n\n| message | cause and remedy |\n|---|---|\n"
            text += lines(rows.filter { $0.source == source })
        }
        return text
    }

    private static func remark(_ source: BadInput.Source) -> String {
        switch source {
        case .payload:
            """
            `ledger.streams.DEVICE.rejected.REASON` counts them; REASON is in parentheses. One bad value does not affect the others of its
            message. A payload has at most \(Limits.payloadBytes / 1024) KiB, \(Limits.valuesPerMessage) values and \(Limits.jsonDepth) levels.
            """
        case .topic:
            """
            Messages that belong to no device are counted as device `(unrouted)`. QoS 0 and 2 and the retain flag are no faults. Retained
            messages from before the subscription are not stored; `covey latest` shows them until a reading arrives.
            """
        case .configuration:
            """
            `covey check` prints all faults as `FILE:LINE:COLUMN: message` and exits with 1. `covey run` does the same and does not start.
            A byte order mark, CRLF and tabs are allowed; a tab is one column.
            """
        case .ring:
            """
            The gateway starts in all these cases. The messages are in the log and in `ring.recovery`. [Storage](Storage.md#files-beside-the-ring) covers the
            other files.
            """
        case .broker:
            """
            `brokers.NAME.failures` counts failed connections. The gateway tries again at least every minute.
            """
        case .sink:
            """
            `covey uploads` shows the last error. The log has it after five failures in a row. Pending readings wait.
            The text after an HTTP status is the beginning of the receiver's answer.
            """
        }
    }

    private static func lines(_ rows: [BadInput]) -> String {
        var lines: [String] = []
        for row in rows where row.advice != BadInput.unlisted {
            let cells = [row.message.map(code) ?? "none", row.advice]
            let line =
                "| " + cells.map { $0.split(separator: "|").joined(separator: "\\|") }.joined(separator: " | ") + " |\n"
            // Decoders with the same answer share a line.
            if !lines.contains(line) { lines.append(line) }
        }
        return lines.joined()
    }

    private static func code(_ message: String) -> String {
        let text = message.hasSuffix(" ") ? message + "…" : message
        return text.contains("`") ? "`` \(text) ``" : "`\(text)`"
    }
}
