// The monthly report, to print or to download. The gateway makes its tables, as for `covey report`.

/** @typedef {string | number | null} ReportCell */
/** @typedef {{title: string, columns: string[], rows: ReportCell[][], total: ReportCell[]}} ReportTable */
/** @typedef {{title: string, month: string, notes: string[], tables: ReportTable[]}} MonthlyReport */

/**
 * The key is a query.
 * @type {Resource<MonthlyReport>}
 */
const monthlyReport = new Resource("the report", HOUR, key => getJSON("v1/report?" + key, { signal: timeLimit(3 * MINUTE) }));
const monthName = timeFormat({ month: "long", year: "numeric" });

/** @param {MonthlyReport} report */
function downloadReport({ title, notes, tables }) {
  const hasDecimalComma = number(1.5).includes(",");
  /** @type {ReportCell[][]} */
  const rows = [[title], ...notes.map(text => [text]), ...tables.flatMap(({ title, columns, rows, total }) => [[], [title], columns, ...rows, total])];
  const lines = rows.map(row => row.map(cell => csvField(cell ?? undefined, hasDecimalComma)).join(hasDecimalComma ? ";" : ","));
  toast(`${saveCSV(title, "\ufeff" + lines.join("\r\n") + "\r\n")} was downloaded.`);
}

/** @param {ReportTable} table @param {number} index */
function reportTable({ title, columns, rows, total }, index) {
  /** @param {ReportCell[]} cells @param {string} tag */
  const row = (cells, tag) => element("tr", {}, cells.map(cell => element(tag, {}, typeof cell === "string" ? cell : number(cell))));
  return element("section", { "data-key": index }, heading(title), !rows.length ? note("None.")
    : element("div.wide-table", { tabindex: 0, role: "group", "aria-label": title },
      element("table", {}, element("thead", {}, row(columns, "th")), element("tbody", {}, rows.map(cells => row(cells, "td")), total.length > 0 && row(total, "th")))));
}

function reportView() {
  const today = new Date(now()), firsts = Array.from({ length: 25 }, (_, index) => +new Date(today.getFullYear(), today.getMonth() - index));
  const months = firsts.map(first => [localISO(first).slice(0, 7), monthName(first)]), month = parameter("month") || months[1][0], id = parameter("id");
  const report = monthlyReport.read(query({ month, glob: id && globOf(id), time_zone: Intl.DateTimeFormat().resolvedOptions().timeZone }));
  /** @param {{target: HTMLSelectElement}} event */
  const onchange = ({ target }) => replaceParameters({ [target.name]: target.value });
  return element("div.report", {}, heading(capitalized(report?.title ?? "Monthly report"), 1),
    element("div.pair.unprinted", { onchange }, choice("Month", "month", months, month),
      choice("Device", "id", [["", "The main values"], ...allDevices().map(device => [device.id, device.name])], id)),
    report ? [
      element("p.actions.unprinted", {}, button("Print", () => print()), button("Download CSV", () => downloadReport(report))),
      report.notes.map(text => note(sentence(text))), report.tables.map(reportTable),
    ] : !monthlyReport.error && note("Loading…"));
}
