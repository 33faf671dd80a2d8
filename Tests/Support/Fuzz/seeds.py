"""Writes the first inputs of each fuzz target: python3 seeds.py FOLDER.

They come from the protocol's vectors and the sample data, or are generated here.
"""

import io
import json
import struct
import sys
import zipfile
from collections.abc import Callable, Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
VECTORS = ROOT / "proto-spec/vectors"
SAMPLES = ROOT / "deploy/sample-data"
LAYOUTS = ROOT / "Tests/Agents/MeterFiles/layouts"


def vectors(*names: str) -> list[bytes]:
    files = (json.loads((VECTORS / f"{name}.json").read_text()) for name in names)
    return [bytes.fromhex(vector["hex"]) for file in files for vector in file["vectors"]]


def frames() -> Iterator[bytes]:
    yield from vectors("frames", "generated", "malformed")


def messages() -> Iterator[bytes]:
    compressed, traced = 2, 4
    for frame in vectors("frames", "generated"):
        if not frame[10] & compressed:
            yield frame[8:10] + frame[57 if frame[10] & traced else 32 :]
    for gossip in vectors("membership"):
        yield bytes(2) + gossip


def batches() -> Iterator[bytes]:
    yield from vectors("batches")


def packets(payloads: list[bytes], ipv6: bool) -> Iterator[bytes]:
    """Yields the Ethernet packets of one direction of a TCP connection, beginning with its SYN."""
    sequence = 0
    for payload in [b"", *payloads]:
        tcp = struct.pack(">HHIIBB6x", 5000, 7400, sequence, 0, 0x50, 0x18 if payload else 0x02) + payload
        sequence += len(payload) or 1
        if ipv6:
            yield struct.pack(">12xHB3xHBB15xB15xB", 0x86DD, 0x60, len(tcp), 6, 64, 1, 2) + tcp
        else:
            yield struct.pack(">12xHBxH4xBB2xII", 0x0800, 0x45, 20 + len(tcp), 64, 6, 0x7F000001, 0x7F000002) + tcp


def pcapng_block(order: str, kind: int, body: bytes) -> bytes:
    body += bytes(-len(body) % 4)
    length = struct.pack(order + "I", len(body) + 12)
    return struct.pack(order + "I", kind) + length + body + length


def captures() -> Iterator[bytes]:
    some = vectors("frames")[:3]
    yield b"".join(some)
    yield some[0].hex(" ").encode()
    tls = [bytes([kind, 3, 3, 0, 40]) + bytes(40) for kind in (22, 23, 23)]
    for payloads in (some, tls):
        for order, ipv6 in (("<", False), (">", True)):
            pcap = struct.pack(order + "IHH8xII", 0xA1B2C3D4, 2, 4, 65535, 1)
            pcapng = pcapng_block(order, 0x0A0D0D0A, struct.pack(order + "IHHq", 0x1A2B3C4D, 1, 0, -1))
            pcapng += pcapng_block(order, 1, struct.pack(order + "H2xIHHB3xHHq4x", 1, 65535, 9, 1, 9, 14, 8, 0))
            for time, packet in enumerate(packets(payloads, ipv6)):
                size = len(packet)
                pcap += struct.pack(order + "4I", time, 0, size, size) + packet
                pcapng += pcapng_block(order, 6, struct.pack(order + "5I", 0, 1, time, size, size) + packet)
            yield pcap
            yield pcapng


def json_texts() -> Iterator[bytes]:
    yield (SAMPLES / "thresholds.json").read_bytes()
    for vector in json.loads((VECTORS / "frames.json").read_text())["vectors"][:20]:
        yield json.dumps(vector["value"]).encode()
    yield json.dumps({"a": [None, True, -0.5, 1e300, "\u00e8\U0001f681\n\\"], "b": float("nan")}).encode()
    yield json.dumps({str(number): number for number in range(60)}).encode()


def tables() -> Iterator[bytes]:
    texts = ["\n".join((SAMPLES / name).read_text().splitlines()[:4]) for name in ("meter.csv", "orders.csv")]
    texts.append('Title\r\na;b\r\n"x\r\n""y""\u2026";1.234,5\r\nz;12 345\r\n')
    for text in texts:
        for encoding in ("utf-8", "utf-8-sig", "utf-16", "cp1252"):
            yield text.encode(encoding)


def zones() -> Iterator[bytes]:
    def header(changes: int, types: int) -> bytes:
        return b"TZif2" + struct.pack(">15x6I", 0, 0, 0, changes, types, 1)

    for rule in ("", "UTC0", "CET-1CEST,M3.5.0,M10.5.0/3", "<+1030>-10:30<+11>-11,M10.1.0/-1:30:15,M4.1.0"):
        version1 = header(0, 1) + bytes(7)
        version2 = header(2, 2) + struct.pack(">2q2BiBBiBBx", 0, 10**9, 1, 0, 3600, 0, 0, 7200, 1, 0)
        yield version1 + version2 + f"\n{rule}\n".encode()


def dates() -> Iterator[bytes]:
    yield b"2026-11-16T08:15:00.250+01:00\n2026-11-16 00:00-01:00\n202611160815\n2026-11"
    yield b"Mo, 16.11.26 08.15\n03/04/2026\n04/04/2026\n11/16/2026 8:15 PM\n16 nov 2026"
    yield b"24:00\n08:15-08:30\n2:00 - 4:00 PM\n08:15 CET"
    yield struct.pack(">d", 46342.34375)


def workbooks() -> Iterator[bytes]:
    kinds = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
    header = '<row r="1"><c r="A1" t="s"><v>0</v></c><c r="B1" t="inlineStr"><is><t>Energy kWh</t></is></c></row>'
    rows = "".join(f'<row><c s="1"><v>{46342 + n / 4}</v></c><c s="2"><v>{100 + n}</v></c></row>' for n in range(4))
    links = "".join(f'<Relationship Id="{n}" Type="/{n}" Target="{n}.xml"/>' for n in ("sheet", "sharedStrings", "styles"))
    formats = '<numFmts><numFmt numFmtId="164" formatCode="0.0 &quot;kWh&quot;"/></numFmts>'
    parts = {
        "xl/workbook.xml": f'<workbook xmlns:r="{kinds}"><workbookPr date1904="0"/><sheet name="a" r:id="sheet"/></workbook>',
        "xl/_rels/workbook.xml.rels": f"<Relationships>{links}</Relationships>",
        "xl/sheet.xml": f'<worksheet><sheetData>{header}{rows}</sheetData><mergeCell ref="C2:C3"/></worksheet>',
        "xl/sharedStrings.xml": "<sst><si><t>Time</t></si></sst>",
        "xl/styles.xml": f'<styleSheet>{formats}<cellXfs><xf/><xf numFmtId="22"/><xf numFmtId="164"/></cellXfs></styleSheet>',
    }
    yield "".join(f"{path}\0{content}\0" for path, content in parts.items()).encode()
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w") as archive:
        for path, content in parts.items():
            archive.writestr(zipfile.ZipInfo(path), content, zipfile.ZIP_DEFLATED)
    yield file.getvalue()
    yield (LAYOUTS / "date-and-time-cells.xlsx").read_bytes()


def calendars() -> Iterator[bytes]:
    for lines in (
        ["DTSTART;VALUE=DATE:20261225", "DTEND;VALUE=DATE:20261227", "RRULE:FREQ=YEARLY;COUNT=3", "EXDATE;VALUE=DATE:20271225"],
        ["DTSTART:20260101T000000Z", "DURATION:P1DT0H", "RRULE:FREQ=MONTHLY;BYDAY=-1MO,2TU;BYSETPOS=1;UNTIL=20270101"],
        ["DTSTART;TZID=Europe/Rome:20260105T000000", "DURATION:P1W", "RRULE:FREQ=WEEKLY;INTERVAL=9;WKST=SU;COUNT=4"],
        ["DTSTART:20260301", "RRULE:FREQ=DAILY;BYMONTH=3;BYMONTHDAY=-1;BYYEARDAY=90;COUNT=1", "RDATE:20260501,20260602"],
        ["DTSTART:20260815", "RECURRENCE-ID:20260814", "STATUS:CONFIRMED"],
    ):
        event = ["BEGIN:VEVENT", "UID:a", "SUMMARY:Closed\\, all", " day", *lines, "END:VEVENT"]
        yield "\r\n".join(["BEGIN:VCALENDAR", "VERSION:2.0", *event, "END:VCALENDAR", ""]).encode()
    yield b"2026-12-24 - 2026-12-26 Christmas\n31.12.2026\n"
    yield b'["2026-12-25", {"date": "2026-12-26", "name": "a"}]'


def nem12() -> Iterator[bytes]:
    yield (LAYOUTS / "au-nem12-four-channels.csv").read_bytes()
    days = "".join(f"300,2026011{day},{'1.5,' * 24}{quality},,,,\n" for day, quality in enumerate("AVN"))
    yield f"100,NEM12,202601150900,A,B\n200,6000000001,E1,1,E1,N1,01,KWH,60,\n{days}400,1,24,S14,,\n900\n".encode()


def dsmr() -> Iterator[bytes]:
    lines = ["/XMX5", "", "0-0:1.0.0(261116081500W)", "1-0:1.8.1(000123.456*kWh)", "1-0:1.8.2(000012.000*kWh)"]
    lines += ["1-0:2.8.1(000001.000*kWh)", "1-0:2.8.2(000000.000*kWh)", "1-0:1.7.0(01.193*kW)", "1-0:2.7.0(00.000*kW)"]
    lines += ["1-0:32.7.0(230.1*V)", "1-0:31.7.0(005*A)", "!"]
    yield b"dsmr/raw\n" + "\r\n".join(lines).encode()
    fields = {"electricity_delivered_1": "123.4", "electricity_delivered_2": "12", "electricity_currently_delivered": "1.1"}
    yield b"dsmr/json\n" + json.dumps({"timestamp": "2026-11-16T08:15:00Z", **fields}).encode()
    yield b"p1/all\n" + json.dumps({"power_delivered": [{"value": 1193, "unit": "W"}], "voltage_l1": 230}).encode()
    yield "".join(f"2026-11-16T08:1{n}:00Z dsmr/reading/{name} {value}\n" for n in (0, 5) for name, value in fields.items()).encode()


def forms() -> Iterator[bytes]:
    yield b"Action=SendMessage&QueueUrl=http%3A%2F%2Fhost%2F0%2Fjobs&MessageBody=%3Ca%3E+%C3%A8%0D"
    yield b"Entry.2.DelaySeconds=5&Entry.1.Attribute.1.Name=a&Entry.1.Attribute.1.Value.DataType=String&Entry.2.Attribute.Name=b"


def signatures() -> Iterator[bytes]:
    header = "AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/sqs/aws4_request, SignedHeaders=host;x-amz-target, Signature=00"
    yield f"{header}\n20260101T120000Z\n/0/jobs%2E\nb=%0A&a\nlocalhost:8080".encode()


TARGETS: dict[str, Callable[[], Iterator[bytes]]] = {
    "frames": frames,
    "messages": messages,
    "batches": batches,
    "captures": captures,
    "json": json_texts,
    "csv": tables,
    "zones": zones,
    "dates": dates,
    "workbooks": workbooks,
    "calendars": calendars,
    "nem12": nem12,
    "dsmr": dsmr,
    "forms": forms,
    "signatures": signatures,
}


def main() -> None:
    for target, seeds in TARGETS.items():
        folder = Path(sys.argv[1]) / target
        folder.mkdir(parents=True, exist_ok=True)
        for number, seed in enumerate(seeds()):
            (folder / f"seed-{number}").write_bytes(seed)


if __name__ == "__main__":
    main()
