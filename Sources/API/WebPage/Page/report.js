// The monthly report, to print or to download. The gateway makes its tables, as for `covey report`.

/** @type {Resource<API.Report>} */
const monthlyReport = new Resource("the report", HOUR, path => getJSON(path, patiently()));

/** @param {API.ReportTable} table */
function reportTable({ title, columns, rows, total, plain_title: plainTitle = title, plain_columns: plainColumns = columns, shown = [...columns.keys()] }) {
  // The readings that explain a meter's use precede it, except on a phone, where they would push it off the screen.
  const order = title === "Meters" && isNarrow() ? [...shown].sort((one, other) => one - other) : shown;
  const classes = columns.map((_, column) => rows.some(cells => typeof cells[column] === "string") ? "words" : "");
  /** @param {API.ReportTable["total"]} cells @param {string} tag */
  const row = (cells, tag) => element("tr", {}, order.map(column =>
    element(`${tag}.${classes[column]}`, {}, cells[column]?.toLocaleString() ?? "–")));
  return element("section", {}, heading(plainTitle), !rows.length ? note("None.")
    : element("div.wide-table", { tabindex: 0, role: "group", "aria-label": plainTitle },
      element("table", {}, element("thead", {}, row(plainColumns, "th")), element("tbody", {}, rows.map(cells => row(cells, "td")), total.length > 0 && row(total, "th")))));
}

/**
 * Paper has all notes. On a screen, many are folded.
 * @param {string[]} notes
 */
function reportNotes(notes) {
  const lines = () => notes.map(text => note(sentence(text)));
  if (notes.length <= 5) return lines();
  return [element("details.notes.unprinted", {}, element("summary", {}, counted(notes.length, "note")), lines()), element("div.printed", {}, lines())];
}

/**
 * The alarms precede the extremes, which may fill the first page.
 * @param {API.Report} report
 */
function reportBody({ summary, notes, tables: [alarmTable, ...daily] }) {
  const leading = new Set([...summary.filter(({ title }) => title === "Meters"), alarmTable, ...summary]);
  return [[...leading].map(reportTable), heading("Notes"), reportNotes(notes), element("div.daily", {}, daily.map(reportTable))];
}

function reportView() {
  const firsts = Array.from({ length: 25 }, (_, index) => startOf("month", now(), -index));
  const months = firsts.map(first => [localISO(first).slice(0, 7), monthAndYear(first)]), month = parameter("month") || months[1][0], id = parameter("id");
  const path = "v1/report?" + query({ month, glob: id && globOf(id), time_zone: TIME_ZONE }), report = monthlyReport.read(path);
  /** @param {{target: HTMLSelectElement}} event */
  const onchange = ({ target }) => replaceParameters({ [target.name]: target.value });
  return element("div.report", {}, heading(capitalized(report?.title ?? "Monthly report"), 1),
    element("div.pair.unprinted", { onchange }, choice("Month", "month", months, month),
      choice("Device", "id", [["", "The main values"], ...allDevices().map(device => [device.id, device.name])], id)),
    report ? [
      element("p.actions.unprinted", {}, button("Print", () => print()), button(downloadLabel(), () => download(report.title, path, USUAL_LOCALE))),
      reportBody(report),
    ] : !monthlyReport.error && note("Loading…"));
}
