"""Reads the records of a period from all partitions of a topic."""

from datetime import datetime

from ._documents import Document
from ._effects import Emit, Plan, Source
from ._schedules import time_text
from ._session import PAGE_MAX, Request, Safety, Session
from ._topics import Record, describe_topic, record_fields, topic_path

# No record is appended this late, so a read from this time finds the end of a partition.
END_OF_TIME = "9999-01-01T00:00:00Z"


def read_range(
    session: Session, topic: str, *, since: datetime | None = None, until: datetime | None = None, timeout: float | None = None
) -> Source[Record]:
    """Yields the records that were appended from `since` to just before `until`, one partition after the other, and ends.

    By default it begins at the oldest record. It leaves out the records that are appended after the first iteration.
    Raises Refused with the code `offset_gone` if retention overtakes it.
    """
    session = session.limiting_requests(timeout)
    first, last = time_text("since", since), time_text("until", until)
    if since and until and since > until:
        raise ValueError(f"since ({first}) is after until ({last})")
    return _emit_range(session, topic, first, last or END_OF_TIME)


def _emit_range(session: Session, topic: str, since: str | None, until: str) -> Source[Record]:
    def read(partition: int, **query: object) -> Plan[Document]:
        return session.call(Request("GET", f"{topic_path(topic)}/records", Safety.READ, query={"partition": partition, **query}))

    ends = []
    for partition in range(len((yield from describe_topic(session, topic))["partitions"])):
        page = yield from read(partition, time=until, limit=1)
        ends.append(page["records"][0]["offset"] if page["records"] else page["next_offset"])
    for partition, end in enumerate(ends):
        page = yield from read(partition, time=since, limit=PAGE_MAX)
        while True:
            for document in page["records"]:
                if document["offset"] < end:
                    yield Emit(Record(**record_fields(document)))
            if page["next_offset"] >= end or not page["records"]:
                break
            page = yield from read(partition, offset=page["next_offset"], limit=PAGE_MAX)
