// The series of a chart as a CSV file that a spreadsheet in the user's language opens with the right numbers.

/** @typedef {{t: number, value: Reading["value"]}} Cell */

/** For each series. A phone holds no more in memory. */
const MOST_DOWNLOADED = 100_000;

/**
 * Texts are quoted, and one that a spreadsheet would run as a formula gets an apostrophe.
 * @param {Reading["value"] | undefined} value
 * @param {boolean} hasDecimalComma
 */
function csvField(value, hasDecimalComma) {
  if (typeof value === "string") return `"${value.replace(/^(?=\s*[=+\-@]|[\t\r\n])/, "'").replaceAll('"', '""')}"`;
  return value === undefined ? "" : String(+value).replace(".", hasDecimalComma ? "," : ".");
}

/**
 * A row has the readings of one second. A second reading of a series gets another row.
 * @param {string[]} titles
 * @param {Cell[][]} columns
 * @param {boolean} hasDecimalComma
 */
function csvText(titles, columns, hasDecimalComma) {
  /** @type {Map<number, (Reading["value"] | undefined)[][]>} */
  const seconds = new Map();
  columns.forEach((cells, column) => {
    for (const { t, value } of cells) {
      const second = Math.floor(t / SECOND), rows = seconds.get(second) ?? [];
      seconds.set(second, rows);
      if (!rows.some(row => row[column] === undefined)) rows.push(columns.map(() => undefined));
      rows.filter(row => row[column] === undefined)[0][column] = value;
    }
  });
  const separator = hasDecimalComma ? ";" : ",";
  /** @param {(Reading["value"] | undefined)[]} values */
  const fields = values => values.map(value => csvField(value, hasDecimalComma)).join(separator);
  // With a space for the T, LibreOffice keeps a time as text.
  const lines = [...seconds].sort(([one], [other]) => one - other)
    .flatMap(([second, rows]) => rows.map(row => localISO(second * SECOND) + separator + fields(row)));
  // Without the byte order mark, Excel shows °C as Â°C.
  return "\ufeff" + [fields([`Time (${Intl.DateTimeFormat().resolvedOptions().timeZone})`, ...titles]), ...lines, ""].join("\r\n");
}

/** @param {Series} series @param {TimeRange} range @param {boolean} isHourly @returns {Promise<{cells: Cell[], notes: string[]}>} */
async function loadColumn(series, { since, until }, isHourly) {
  // The changes of a flag say more than its share of each hour.
  if (!isHourly || ["string", "boolean"].includes(typeof latestOf(series)?.value)) {
    const { readings, notes, isCut } = await loadReadings(series, since, until, MOST_DOWNLOADED);
    if (isCut) throw new Error(`${seriesTitle(series)} has too many readings in this time: choose hourly means or a shorter time`);
    // As a text, a bad value is visible, and stays out of sums and charts.
    return { cells: readings.map(({ t, value, quality }) => ({ t, value: quality === "bad" ? `bad (${value})` : value })), notes };
  }
  if (isCounter(series)) {
    const { rows, notes } = await loadIncreases(series, { every: "1h", since: since - since % HOUR }, until);
    return { cells: rows.flatMap(({ t, increase }) => increase == null ? [] : [{ t, value: increase }]), notes };
  }
  /** @type {{cells: Cell[], notes: string[]}} */
  const column = { cells: [], notes: [] };
  for (let start = atHour(since, new Date(since).getHours()); start < until; start += 2000 * HOUR) {
    const hours = Math.min(2000, Math.ceil((until - start) / HOUR)), { rows, notes } = await loadSteps(series, start, start + hours * HOUR, hours);
    column.cells.push(...rows.map(({ t, mean }) => ({ t, value: +mean.toPrecision(9) })));
    column.notes.push(...notes);
  }
  return column;
}

/**
 * Returns the name of the file.
 * @param {string} title
 * @param {string} text
 */
function saveCSV(title, text) {
  const href = URL.createObjectURL(new Blob([text], { type: "text/csv" })), name = title.replace(/[^\p{L}\p{N}]+/gu, "-") + ".csv";
  /** @type {HTMLElement} */ (element("a", { href, download: name })).click();
  setTimeout(() => URL.revokeObjectURL(href), MINUTE);
  return name;
}

/** @param {Series[]} list @param {TimeRange} range @param {boolean} isHourly @param {boolean} hasDecimalComma */
async function download(list, range, isHourly, hasDecimalComma) {
  const columns = [];
  for (const series of list) columns.push(await loadColumn(series, range, isHourly));
  const titles = list.map(series => {
    const unit = isHourly ? unitOf(series) : latestOf(series)?.unit;
    return seriesTitle(series) + (isHourly && isCounter(series) ? ", increase" : "") + (unit ? ` (${unit})` : "");
  });
  const name = saveCSV(`${nameOf(list[0].device)} ${localISO(range.since).slice(0, 10)}`, csvText(titles, columns.map(column => column.cells), hasDecimalComma));
  const [doubt] = columns.flatMap(column => column.notes);
  if (doubt) throw new Error(`${name} was downloaded, but ${doubt}`);
  return `${name} was downloaded.`;
}

/** @param {Series[]} list @param {TimeRange} range */
function chooseDownload(list, range) {
  const isCommaUsual = number(1.5).includes(",");
  /** @param {string} name @param {string} value @param {string} label @param {boolean} checked */
  const option = (name, value, label, checked) => element("label.option", {}, element("input", { type: "radio", name, value, checked }), label);
  openSheet("Download for a spreadsheet", () => [
    note(`${rangeText(range)}. Each value has a column, and times are local.`),
    form("download", ({ rows, decimals }) => perform("download", () => download(list, range, rows === "hourly", decimals === "comma")),
      element("fieldset", {}, element("legend", {}, "Rows"), option("rows", "all", "Every reading", true), option("rows", "hourly", "Hourly means", false)),
      element("fieldset", {}, element("legend", {}, "Your spreadsheet writes numbers as"),
        option("decimals", "point", "21.5", !isCommaUsual), option("decimals", "comma", "21,5", isCommaUsual)),
      element("button.primary", {}, pendingActions.has("download") ? "Preparing…" : "Download CSV")),
  ]);
}
