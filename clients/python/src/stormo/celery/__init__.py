"""Celery's broker and result backend. Installing the package, or importing this module, registers `stormo://` and `stormos://`.

url = "stormo://:TOKEN@127.0.0.1:8080"
app = Celery("tasks", broker=url, backend=url)
"""

from ._backend import Backend
from ._startup import register as _register
from ._transport import TLSTransport, Transport

__all__ = ["Backend", "TLSTransport", "Transport"]

_register()
