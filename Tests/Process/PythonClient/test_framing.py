"""Responses as bytes, and the stored values in them."""

import json
import random

import kit
import pytest
from stormo._documents import parse
from stormo._framing import ResponseReader

OK = b"HTTP/1.1 200 OK\r\n"
SIZED = OK + b"content-LENGTH: 2\r\n\r\n{}"
CHUNKED = OK + b"Transfer-Encoding: chunked\r\n\r\n1\r\n{\r\n1\r\n}\r\n0\r\n\r\n"


def read(*chunks):
    reader = ResponseReader()
    reader.expect(may_stream=False)
    for chunk in filter(None, chunks):
        reader.feed(chunk)
    if not reader.is_complete:
        reader.feed(b"")
    response = reader.response(None)
    return response.status, response.body, reader.is_reusable


@pytest.mark.parametrize(
    ("data", "is_reusable"),
    [
        (SIZED, True),
        (CHUNKED, True),
        (b"HTTP/1.1 103 Early Hints\r\n\r\n" + SIZED, True),
        (OK + b"\r\n{}", False),
        (OK + b"Connection: close\r\nContent-Length: 2\r\n\r\n{}", False),
        (SIZED + b"HTTP/1.1 408 Timeout\r\nContent-Length: 1\r\n\r\n!", False),
    ],
)
def test_a_response_is_the_same_wherever_its_bytes_are_split(data, is_reusable):
    assert {read(data[:cut], data[cut:]) for cut in range(len(data))} == {(200, b"{}", is_reusable)}


@pytest.mark.parametrize("data", [SIZED, CHUNKED, b"SSH-2.0-server\r\n"])
def test_a_truncated_or_foreign_response_is_a_disconnection(data):
    for cut in range(len(data)):
        with pytest.raises(ConnectionError):
            read(data[:cut])


def generated_responses():
    """Yields texts that are full of the name `value`, each with the document that it must become."""
    dice = random.Random(1)
    words = ["value", '"value', '"value":', "\\", "]},", "é😀", "results"]

    def value(depth):
        if depth == 0 or dice.random() < 0.3:
            return dice.choice([*words, None, True, 0, -1.5])
        members = {dice.choice(words): value(depth - 1) for _ in range(dice.randrange(3))}
        return dice.choice([members, list(members.values())])

    for _ in range(300):
        spaces = [dice.choice(["", " ", "\n\t"]) for _ in range(2)]
        sources = [json.dumps(value(3), indent=dice.choice([None, 1]), ensure_ascii=False).join(spaces) for _ in range(3)]
        records = [{"headers": value(2), "value": source} for source in sources[1:]]
        texts = [f'{{"headers":{json.dumps(record["headers"])},"value":{record["value"]}}}' for record in records]
        yield f'{{"value":{sources[0]},"records":[{",".join(texts)}]}}', {"value": sources[0], "records": records}


def test_both_packages_keep_the_source_text_of_exactly_the_stored_values(node_project):
    texts, documents = zip(*generated_responses())
    assert tuple(parse(text.encode()) for text in texts) == documents
    program = """import { json } from "node:stream/consumers"; import { parseResponse } from "./node_modules/stormo/dist/json.js";
        console.log(JSON.stringify((await json(process.stdin)).map(parseResponse)));"""
    printed = kit.run("node", "--input-type=module", "--eval", program, cwd=node_project, input=json.dumps(texts))
    assert tuple(json.loads(printed)) == documents
