"""Keys, locks, topics and work queues of a Stormo cluster, over HTTP. Begin with `Client` or `AsyncClient`."""

from ._async import AsyncClient
from ._errors import (
    ClientClosed,
    Conflict,
    Denied,
    LockHeld,
    LockLost,
    NotFound,
    OutcomeUnknown,
    RecordsLost,
    Refused,
    StormoError,
    Unavailable,
)
from ._jobs import Job
from ._keys import Delete, Entry, Put, WriteResult
from ._locks import Lock
from ._queues import Message, PeekedMessage
from ._schedules import DelayedRecord, Scheduled, ScheduledRecord
from ._streams import StreamTicket
from ._sync import Client
from ._topics import NewRecord, Page, Published, Record, StreamedRecord
from ._transactions import Absent, Cancel, Changes, Committed, HasValue, HasVersion, Increment, Publish, Written
from ._watches import KeyEvent

__all__ = [
    "Absent",
    "AsyncClient",
    "Cancel",
    "Changes",
    "Client",
    "ClientClosed",
    "Committed",
    "Conflict",
    "DelayedRecord",
    "Delete",
    "Denied",
    "Entry",
    "HasValue",
    "HasVersion",
    "Increment",
    "Job",
    "KeyEvent",
    "Lock",
    "LockHeld",
    "LockLost",
    "Message",
    "NewRecord",
    "NotFound",
    "OutcomeUnknown",
    "Page",
    "PeekedMessage",
    "Publish",
    "Published",
    "Put",
    "Record",
    "RecordsLost",
    "Refused",
    "Scheduled",
    "ScheduledRecord",
    "StormoError",
    "StreamTicket",
    "StreamedRecord",
    "Unavailable",
    "WriteResult",
    "Written",
]
