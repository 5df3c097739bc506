"""Opens the files of `covey query --format spreadsheet` in LibreOffice, in German and in English. `make spreadsheets` runs it."""

import datetime
import json
import os
import subprocess
import zoneinfo
from xml.etree import ElementTree

from gateways import Gateway, folder, program, until

Cell = float | str | datetime.datetime | None
ZONE = "Europe/Berlin"
NUMBERS = {"current": 0.261, "energy": 12.345, "total": 1234.567, "frost": -3.5, "leak": 1.5e-7}
TEXTS = {"formula": "=1+1", "split": "x;=1+1,=2+2", "place": "Gewächshaus"}
EXPECTED = {**NUMBERS, **TEXTS, "formula": "'=1+1", "open": 1}
TABLE, OFFICE = (f"{{urn:oasis:names:tc:opendocument:xmlns:{name}:1.0}}" for name in ("table", "office"))


def query(*arguments: str) -> bytes:
    return subprocess.run([program, "query", *arguments], env={**os.environ, "TZ": ZONE}, check=True, capture_output=True).stdout


def content(cell: ElementTree.Element) -> Cell:
    assert TABLE + "formula" not in cell.attrib, cell.attrib
    match cell.get(OFFICE + "value-type"):
        case "float":
            return float(cell.attrib[OFFICE + "value"])
        case "date":
            return datetime.datetime.fromisoformat(cell.attrib[OFFICE + "date-value"])
    return "".join(cell.itertext()).strip() or None


def opened(csv: bytes, language: int) -> list[dict[Cell, Cell]]:
    """Splits at commas, semicolons and tabs, and detects no special numbers. `language` is a Windows language id."""
    (folder / "sheet.csv").write_bytes(csv)
    (folder / "sheet.fods").unlink(missing_ok=True)
    options = f"--infilter=Text - txt - csv (StarCalc):44/59/9,34,76,1,,{language},false,false"
    command = ["soffice", "--headless", f"-env:UserInstallation=file://{folder}/office", options, "--convert-to", "fods", "sheet.csv"]
    subprocess.run(command, cwd=folder, check=True, capture_output=True)
    heading, *rows = (
        [content(cell) for cell in row for _ in range(int(cell.get(TABLE + "number-columns-repeated", 1)))]
        for row in ElementTree.parse(folder / "sheet.fods").iter(TABLE + "table-row")
    )
    return [dict(zip(heading, row, strict=True)) for row in rows]


gateway = Gateway("north")
gateway.send("plug", **NUMBERS, **TEXTS, open=True)
live = ["--socket", gateway.socket]
until("the readings are stored", lambda: len(json.loads(query(*live, "--format", "json"))) == len(EXPECTED))
second = json.loads(query(*live, "--format", "json"))[0]["t"] // 1000
moment = datetime.datetime.fromtimestamp(second, zoneinfo.ZoneInfo(ZONE)).replace(tzinfo=None)
LOCALES = {"de_DE": 1031, "en_US": 1033}

for locale, language in LOCALES.items():
    rows = opened(query(*live, "--format", "spreadsheet", "--locale", locale), language)
    assert {row["metric"]: row["value"] for row in rows} == EXPECTED, rows
    assert {row["time"] for row in rows} == {moment}, rows
    print(f"{locale}: a row for each reading is right")

gateway.process.terminate()
gateway.process.wait()
for locale, language in LOCALES.items():
    arguments = ["--data-dir", str(folder / "north"), "--format", "spreadsheet", "--locale", locale, "--wide", "--every", "1min"]
    rows = opened(query(*arguments), language)
    assert rows == [{"time": moment.replace(second=0), **{f"plug/{name}": value for name, value in EXPECTED.items()}}], rows
    print(f"{locale}: a column for each series, from a stopped gateway, is right")
