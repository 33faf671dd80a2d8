#!/usr/bin/env python3
"""Writes the files in layouts/ and their expected results. Each imitates a real export, with a generated load."""

import json
import random
import zipfile
from collections import defaultdict
from datetime import UTC, datetime, timedelta
from pathlib import Path
from xml.sax.saxutils import escape
from zoneinfo import ZoneInfo

FOLDER = Path(__file__).parent / "layouts"
EXPECTED = []
AUTUMN, SPRING, WINTER = "2025-10-26", "2026-03-29", "2026-01-14"


class Interval:
    """One interval of the load: local start and end, energy, mean power, and the register at both ends."""

    def __init__(self, start, end, kwh, register):
        self.start, self.end, self.kwh = start, end, kwh
        self.minutes = round((end.timestamp() - start.timestamp()) / 60)
        self.kw = round(kwh * 60 / self.minutes, 4)
        self.before, self.after = round(register, 3), round(register + kwh, 3)
        self.wh = round(kwh * 1000)


def load(zone, day, minutes, days=1, scale=1):
    """The intervals of whole local days. `minutes` is their length, or one length for each day."""
    zone, generator, register, intervals = (
        ZoneInfo(zone),
        random.Random(day),
        4821.5,
        [],
    )
    for index in range(days):
        midnight = datetime.fromisoformat(day) + timedelta(days=index)
        moment, end = (
            time.replace(tzinfo=zone).astimezone(UTC)
            for time in (midnight, midnight + timedelta(days=1))
        )
        length = minutes[index] if isinstance(minutes, list) else minutes
        while moment < end:
            later = end if length == 1440 else moment + timedelta(minutes=length)
            kw = (
                (5 if 8 <= moment.astimezone(zone).hour < 18 else 1.2)
                * generator.uniform(0.7, 1.3)
                * scale
            )
            kwh = round(kw * length / 60, 3)
            intervals.append(
                Interval(moment.astimezone(zone), later.astimezone(zone), kwh, register)
            )
            moment, register = later, register + kwh
    return intervals


def comma(number):
    return f"{number:.3f}".replace(".", ",")


def expect(name, intervals, flags=None, refusal=None, exported=None):
    entry = {"file": name, "time_zone": str(intervals[0].start.tzinfo)}
    days, hours = defaultdict(float), defaultdict(float)
    for interval in intervals:
        days[f"{interval.start:%F}"] += interval.kwh
        if interval.minutes <= 60:
            hours[f"{interval.start.astimezone(UTC):%FT%H}"] += interval.kwh
    entry["kwh_by_local_day"] = {key: round(kwh, 3) for key, kwh in days.items()}
    entry["kwh_by_utc_hour"] = {key: round(kwh, 3) for key, kwh in hours.items()}
    # A file with a refusal has the result once the flags are given.
    extra = {
        "refusal": refusal,
        "flags": flags,
        "exported_kwh": exported and round(exported, 3),
    }
    EXPECTED.append(entry | {key: value for key, value in extra.items() if value})


def text(
    name, intervals, head, row, foot="", encoding="utf-8", newest_first=False, **more
):
    rows = [row(interval) for interval in intervals]
    lines = [head, *(reversed(rows) if newest_first else rows), foot]
    (FOLDER / name).write_bytes(
        "\n".join(line for line in lines if line).encode(encoding)
        + "\n".encode(encoding)[-2 if "16" in encoding else 0 :]
    )
    expect(name, intervals, **more)


def by_day(intervals):
    days = defaultdict(list)
    for interval in intervals:
        days[interval.start.date()].append(interval)
    return days


def table(name, intervals, lines, **more):
    (FOLDER / name).write_text("\n".join(lines) + "\n")
    expect(name, intervals, **more)


def workbook(name, intervals, sheets, **more):
    """Writes sheets as spreadsheets do: shared texts, and dates as numbers with a style."""
    texts, main = (
        {},
        'xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main"',
    )
    kinds = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"

    def cell(reference, value):
        if isinstance(value, datetime):
            days = (value.replace(tzinfo=None) - datetime(1899, 12, 30)) / timedelta(
                days=1
            )
            return f'<c r="{reference}" s="1"><v>{days}</v></c>'
        if isinstance(value, timedelta):
            return f'<c r="{reference}" s="2"><v>{value / timedelta(days=1)}</v></c>'
        if isinstance(value, str):
            return f'<c r="{reference}" t="s"><v>{texts.setdefault(value, len(texts))}</v></c>'
        return "" if value is None else f'<c r="{reference}"><v>{value}</v></c>'

    def row(number, values):
        cells = "".join(
            cell(f"{chr(65 + index)}{number}", value)
            for index, value in enumerate(values)
        )
        return f'<row r="{number}">{cells}</row>'

    parts = {}
    for index, rows in enumerate(sheets.values()):
        data = "".join(row(number, values) for number, values in enumerate(rows, 1))
        parts[f"s{index}"] = (
            "worksheet",
            f"<worksheet {main}><sheetData>{data}</sheetData></worksheet>",
        )
    shared = "".join(f"<si><t>{escape(value)}</t></si>" for value in texts)
    parts["sharedStrings"] = ("sharedStrings", f"<sst {main}>{shared}</sst>")
    formats = '<numFmts><numFmt numFmtId="164" formatCode="dd\\.mm\\.yyyy\\ hh:mm"/></numFmts>'
    styles = '<cellStyleXfs><xf numFmtId="0"/></cellStyleXfs><cellXfs><xf/><xf numFmtId="164"/><xf numFmtId="20"/></cellXfs>'
    parts["styles"] = ("styles", f"<styleSheet {main}>{formats}{styles}</styleSheet>")
    links = "".join(
        f'<Relationship Id="{key}" Type="{kinds}/{kind}" Target="{key}.xml"/>'
        for key, (kind, _) in parts.items()
    )
    listed = "".join(
        f'<sheet name="{title}" sheetId="{index + 1}" r:id="s{index}"/>'
        for index, title in enumerate(sheets)
    )
    files = {f"xl/{key}.xml": content for key, (_, content) in parts.items()}
    files["xl/workbook.xml"] = (
        f'<workbook {main} xmlns:r="{kinds}"><sheets>{listed}</sheets></workbook>'
    )
    files["xl/_rels/workbook.xml.rels"] = f"<Relationships>{links}</Relationships>"
    with zipfile.ZipFile(FOLDER / name, "w") as archive:
        for path, content in files.items():
            archive.writestr(zipfile.ZipInfo(path), content, zipfile.ZIP_DEFLATED)
    expect(name, intervals, **more)


def shown_end(interval):
    """The end by the clock of the interval's start: 03:00 twice in autumn, and 02:00 in spring."""
    return interval.start.replace(tzinfo=None) + timedelta(minutes=interval.minutes)


def german():
    day = load("Europe/Vienna", AUTUMN, 15)
    text(
        "at-end-stamps-autumn.csv",
        day,
        "Messzeitpunkt;Verbrauch (kWh);Qualität;",
        lambda i: f"{i.end:%d.%m.%Y %H:%M};{comma(i.kwh)};L1;",
        encoding="cp1252",
        refusal="--encoding windows-1252",
        flags={"encoding": "windows-1252"},
    )
    text(
        "at-three-oclock-twice.csv",
        day,
        "Ende Ablesezeitraum;Messintervall;Abrechnungsmaßeinheit;Wert",
        lambda i: f"{shown_end(i):%d.%m.%Y %H:%M};QH;KWH;{comma(i.kwh)}",
    )
    text(
        "at-from-to.csv",
        day,
        "Datum;Zeit von;Zeit bis;AT0010000000000000001 - Verbrauch [kWh]",
        lambda i: f"{i.start:%d.%m.%Y;%T};{i.end:%T};{comma(i.kwh)}",
    )
    day = load("Europe/Berlin", SPRING, 15, scale=40)
    head = "Kunde;Muster GmbH;\nZählpunkt;DE000123;\nOBIS;1-1:1.29.0;1-1:3.29.0\nEinheit;kW;kvar\n\nZeitstempel;Wert;Wert"
    text(
        "de-load-profile-spring.csv",
        day,
        head,
        lambda i: f"{shown_end(i):%d.%m.%Y %H:%M};{comma(i.kw)};{comma(i.kw / 3)}",
        foot="Summe;12345,6;77,1",
        refusal="--mean-power Wert",
        flags={"mean-power": "Wert"},
    )
    day = load("Europe/Berlin", WINTER, 60)
    text(
        "de-obis-rows.csv",
        day,
        "Zeitpunkt;OBIS;Wert;Einheit",
        lambda i: (
            f"{i.start:%d.%m.%Y %H:%M};1-0:1.29.0;{i.wh};Wh\n{i.start:%d.%m.%Y %H:%M};1-0:2.29.0;100;Wh"
        ),
        exported=2.4,
    )
    days = load("Europe/Berlin", WINTER, 1440, days=9)
    registers = [(i.start, i.before) for i in days] + [(days[-1].end, days[-1].after)]
    table(
        "de-daily-registers.csv",
        days,
        ["Datum;1.8.0;1.8.1;1.8.2;2.8.0"]
        + [
            f"{at:%d.%m.%y};{comma(kwh)};{comma(kwh - 1000)};1.000,000;12,000"
            for at, kwh in registers
        ],
        refusal="--unit kWh",
        flags={"unit": "kWh"},
    )
    head = "Datum und Uhrzeit,Energie vom Netz bezogen,Energie ins Netz eingespeist,PV Produktion,Verbrauch\n[dd.MM.yyyy HH:mm],[Wh],[Wh],[Wh],[Wh]"
    text(
        "inverter-unit-row.csv",
        day,
        head,
        lambda i: f"{i.start:%d.%m.%Y %H:%M},{i.wh},50,300,{i.wh + 250}",
        exported=1.2,
        refusal="--usage",
        flags={"usage": "Energie vom Netz bezogen"},
    )


def romance():
    days = load("Europe/Paris", WINTER, [60, 30], days=2)
    head = (
        "Identifiant PRM;Type de donnees;Date de debut;Date de fin;Grandeur physique;Grandeur metier;Unite;Pas en minutes\n"
        "01234567890123;Courbe de charge;14/01/2026;16/01/2026;Energie active;Consommation;W;\nHorodate;Valeur"
    )
    text(
        "fr-watts-interval-changes.csv",
        days,
        head,
        lambda i: f"{i.end.isoformat()};{round(i.kw * 1000)}",
    )
    days = load("Europe/Madrid", "2025-10-25", 60, days=2)
    rows = [
        f"ES0021000000000000AB;{day:%d/%m/%Y};{hour};{comma(i.kwh)};0,000;R"
        for day, hours in by_day(days).items()
        for hour, i in enumerate(hours, 1)
    ]
    table(
        "es-hours-1-to-25.csv",
        days,
        ["CUPS;Fecha;Hora;AE_kWh;AS_KWh;REAL/ESTIMADO", *rows],
    )
    day = load("Europe/Madrid", WINTER, 60)
    text(
        "es-24-00.csv",
        day,
        "cups;fecha;hora;consumo_kWh;metodoObtencion",
        lambda i: (
            f"ES0021;{i.start:%Y/%m/%d};{i.start.hour + 1:02}:00;{comma(i.kwh)};Real"
        ),
    )
    days = load("Europe/Rome", "2025-10-25", 15, days=2)
    head = "Giorno;" + ";".join(f"{i.start:%H:%M}-{i.end:%H:%M}" for i in days[:96])
    table(
        "it-day-rows-autumn.csv",
        days,
        [head]
        + [
            f"{day:%d/%m/%Y};" + ";".join(comma(i.kwh) for i in row)
            for day, row in by_day(days).items()
        ],
        refusal="--unit kWh",
        flags={"unit": "kWh"},
    )
    days = load("Europe/Rome", WINTER, 1440, days=5)
    text(
        "it-tariff-bands.csv",
        days,
        "Data;Consumo F1 (kWh);Consumo F2 (kWh);Consumo F3 (kWh);Costo (€)",
        lambda i: f"{i.start:%d/%m/%Y};{comma(i.kwh - 5)};2,000;3,000;7,10",
    )


def dutch_and_nordic():
    day = load("Europe/Amsterdam", WINTER, 15)
    registers = [(i.start, i.before) for i in day] + [(day[-1].end, day[-1].after)]
    head = "time,Import T1 kWh,Import T2 kWh,Export T1 kWh,Export T2 kWh,L1 max W"
    table(
        "nl-tariff-registers.csv",
        day,
        [head]
        + [
            f"{at:%F %H:%M},{kwh - 900:.3f},900.000,10.000,20.000,{at.minute + 800}"
            for at, kwh in registers
        ],
    )
    day = load("Europe/Oslo", AUTUMN, 60)
    text(
        "no-from-to-autumn.csv",
        day,
        "Fra;Til;KWH 60 Forbruk;Kvalitet",
        lambda i: (
            f"{i.start:%d.%m.%Y %H:%M};{i.end:%d.%m.%Y %H:%M};{comma(i.kwh)};Avlest"
        ),
    )
    day = load("Europe/Helsinki", WINTER, 15)
    head = "Mittauspisteen tunnus;Tuotteen tyyppi;Resoluutio;Yksikkötyyppi;Lukeman tyyppi;Alkuaika;Määrä;Laatu"
    text(
        "fi-utc.csv",
        day,
        head,
        lambda i: (
            f"643000000000000001;8716867000030;PT15M;kWh;BN01;{i.start.astimezone(UTC):%FT%TZ};{comma(i.kwh)};OK"
        ),
    )
    day = load("Europe/Stockholm", AUTUMN, 60)
    text(
        "se-newest-first-utf16.csv",
        day,
        "Datum\tFörbrukning (kWh)\tTemperatur (°C)",
        lambda i: f"{i.start:%F %H:%M}\t{comma(i.kwh)}\t4,5",
        encoding="utf-16",
        newest_first=True,
    )
    day = load("Europe/Copenhagen", WINTER, 60)
    text(
        "dk-points-in-times.csv",
        day,
        "Målepunkt id;Fra dato;Til dato;Mængde;Måleenhed;Kvalitet",
        lambda i: (
            f"571313100000000001;{i.start:%d-%m-%Y %H.%M};{i.end:%d-%m-%Y %H.%M};{comma(i.kwh)};KWH;Målt"
        ),
    )


def english():
    days = load("Europe/London", "2026-03-28", 30, days=2)
    rows = [
        f"{day:%d-%b-%y},{period},{i.kwh}"
        for day, row in by_day(days).items()
        for period, i in enumerate(row, 1)
    ]
    table(
        "uk-settlement-periods.csv",
        days,
        ["Settlement Date,Settlement Period,kWh", *rows],
    )
    days = load("Europe/London", WINTER, 30, days=2)
    head = "MPAN,Date,Type,Total," + ",".join(f"{i.end:%H:%M}" for i in days[:48])
    rows = [
        f"1200000000001,{day:%d/%m/%Y},{kind},99,"
        + ",".join(str(round(i.kwh * share, 3)) for i in row)
        for day, row in by_day(days).items()
        for kind, share in (("kWh", 1), ("kVArh", 0.3))
    ]
    table("uk-day-rows-with-reactive.csv", days, [head, *rows])
    day = load("Europe/Dublin", WINTER, 30)
    text(
        "ie-mean-kw-with-export.csv",
        day,
        "MPRN,Read Value,Read Type,Read Date and End Time",
        lambda i: (
            f"1,{i.kw},Active Import Interval (kW),{i.end:%d-%m-%Y %H:%M}\n1,0.5,Active Export Interval (kW),{i.end:%d-%m-%Y %H:%M}"
        ),
        newest_first=True,
        exported=12,
    )
    day = load("America/Los_Angeles", "2025-11-02", 15)
    head = 'Name,A CUSTOMER\nAddress,"1 WATER ST, SPRINGFIELD"\nAccount Number,123456\n\nTYPE,DATE,START TIME,END TIME,USAGE,UNITS,COST,NOTES'
    text(
        "us-last-minute-autumn.csv",
        day,
        head,
        lambda i: (
            f"Electric usage,{i.start:%F,%H:%M},{i.start + timedelta(minutes=14):%H:%M},{i.kwh},kWh,$0.12,"
        ),
    )
    days = load("America/New_York", "2026-02-03", 60, days=2)
    text(
        "us-am-pm.csv",
        days,
        "Meter Number,Date,Start Time,Duration,Consumption,Generation,Net",
        lambda i: (
            f'"0123","{i.start:%-m/%-d/%Y}","{i.start:%-I:%M %p}","60","{i.kwh}","0","{i.kwh}"'
        ),
        refusal="--unit kWh",
        flags={"unit": "kWh"},
    )
    days = load("Australia/Brisbane", WINTER, 30)
    channels = [
        ("E1", "WH", [i.wh - 100 for i in days]),
        ("E2", "KWH", [0.1] * 48),
        ("B1", "KWH", [0.2] * 48),
        ("Q1", "KVARH", [0.3] * 48),
    ]
    rows = [
        f"200,6000000001,E1E2B1Q1,1,{suffix},N1,01,{unit},30,\n300,20260114,{','.join(map(str, values))},A,,,,"
        for suffix, unit, values in channels
    ]
    table(
        "au-nem12-four-channels.csv",
        days,
        ["100,NEM12,202601150900,A,B", *rows, "900"],
        exported=9.6,
    )


def other_formats():
    day = load("America/Toronto", WINTER, 60)

    def entry(own, content, related=""):
        return f'<entry><link rel="self" href="{own}"/><link rel="related" href="{related}"/><content>{content}</content></entry>'

    def block(value):
        period = "<e:timePeriod><e:duration>3600</e:duration><e:start>{}</e:start></e:timePeriod>"
        readings = (
            f"<e:IntervalReading><e:cost>7</e:cost>{period.format(int(i.start.timestamp()))}<e:value>{value(i)}</e:value></e:IntervalReading>"
            for i in day
        )
        return f"<e:IntervalBlock>{''.join(readings)}</e:IntervalBlock>"

    kind = "<e:ReadingType><e:flowDirection>{}</e:flowDirection><e:powerOfTenMultiplier>-3</e:powerOfTenMultiplier><e:uom>72</e:uom></e:ReadingType>"
    entries = [
        entry(
            f"/UsagePoint/1/MeterReading/{n}", "<e:MeterReading/>", f"/ReadingType/{n}"
        )
        for n in (1, 2)
    ]
    entries += [
        entry("/UsagePoint/1/MeterReading/2/IntervalBlock/1", block(lambda _: 250_000)),
        entry(
            "/UsagePoint/1/MeterReading/1/IntervalBlock/1", block(lambda i: i.wh * 1000)
        ),
    ]
    entries += [
        entry("/ReadingType/1", kind.format(1)),
        entry("/ReadingType/2", kind.format(19)),
    ]
    table(
        "green-button-linked.xml",
        day,
        [
            '<feed xmlns="http://www.w3.org/2005/Atom" xmlns:e="http://naesb.org/espi">',
            *entries,
            "</feed>",
        ],
        exported=6,
    )
    results = [
        {
            "consumption": i.kwh,
            "interval_start": i.start.isoformat(),
            "interval_end": i.end.isoformat(),
        }
        for i in day
    ]
    table(
        "api-response.json",
        day,
        [json.dumps({"count": 24, "results": results}, indent=1)],
        refusal="--unit kWh",
        flags={"unit": "kWh"},
    )
    text(
        "units-in-cells.csv",
        day,
        '"Time","Mean power"',
        lambda i: f"{i.start:%F %T}," + (f"{i.wh} W" if i.kw < 1.2 else f"{i.kw} kW"),
    )
    day = load("Europe/Zurich", WINTER, 15)
    notes = [["Export"], ["Erstellt", datetime(2026, 2, 1)]]
    rows = [
        [
            None,
            i.start.replace(hour=0, minute=0),
            timedelta(hours=i.start.hour, minutes=i.start.minute + 15),
            i.kwh,
        ]
        for i in day
    ]
    workbook(
        "date-and-time-cells.xlsx",
        day,
        {
            "Info": notes,
            "Werte": [
                ["Lastgang"],
                [],
                [None, "Datum", "Uhrzeit", "Bezug (kWh)"],
                *rows,
                [None, "Total", None, 70.1],
            ],
        },
    )


def ambiguous():
    day = load("Europe/London", "2026-02-03", 60)
    text(
        "one-day-either-order.csv",
        day,
        "Time,kWh",
        lambda i: f"{i.start:%d/%m/%Y %H:%M},{i.kwh}",
        refusal="--day-first",
        flags={"day-first": "true"},
    )
    text(
        "two-circuits.csv",
        day,
        "Time,Lifts (kWh),Lights (kWh)",
        lambda i: f"{i.start:%F %H:%M},{i.kwh},{i.kwh / 2:.3f}",
        refusal="--usage",
        flags={"usage": "Lifts (kWh)"},
    )
    text(
        "two-tenants.csv",
        day,
        "Time,Tenant,kWh",
        lambda i: f"{i.start:%F %H:%M},North,{i.kwh}\n{i.start:%F %H:%M},South,0.5",
        refusal="--select Tenant=North",
        flags={"select": "Tenant=North"},
    )
    text(
        "no-unit.csv",
        day,
        "Time,Consumption",
        lambda i: f"{i.start:%F %H:%M},{i.wh}",
        refusal="--unit Wh",
        flags={"unit": "Wh"},
    )
    text(
        "thousands-or-fraction.csv",
        day[8:18],
        "Start;Consumption (Wh)",
        lambda i: f"{i.start:%F %H:%M};{i.kwh:.3f}",
        refusal="--decimal comma",
        flags={"decimal": "comma"},
    )
    text(
        "part-of-a-day.csv",
        day[5:20],
        "Time,kWh",
        lambda i: f"{i.end:%F %H:%M},{i.kwh}",
        refusal="--stamps end",
        flags={"stamps": "end"},
    )


def main():
    FOLDER.mkdir(exist_ok=True)
    for group in (german, romance, dutch_and_nordic, english, other_formats, ambiguous):
        group()
    (FOLDER / "expected.json").write_text(
        "[\n" + ",\n".join(json.dumps(entry) for entry in EXPECTED) + "\n]\n"
    )


if __name__ == "__main__":
    main()
