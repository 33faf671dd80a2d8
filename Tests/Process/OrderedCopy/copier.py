"""A worker that copies the queue `source` into the topic `copy`, with one transaction for each batch: `copier.py TOKEN URL...`.

It prints the longest run of one key in each batch. After SIGUSR1 it dies with its next batch in hand."""

import collections
import contextlib
import os
import signal
import sys

import stormo

signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
with stormo.Client(sys.argv[2:], token=sys.argv[1]) as client:
    while True:
        # A batch that was not committed comes again after its deadline.
        with contextlib.suppress(stormo.Conflict, stormo.Unavailable, stormo.OutcomeUnknown):
            if batch := client.receive("source", limit=20, max_per_key=8, wait=1):
                if signal.SIGUSR1 in signal.sigpending():
                    os.kill(os.getpid(), signal.SIGKILL)
                client.transact(records=[stormo.Publish("copy", job.value, key=job.key) for job in batch], acks=batch)
                print("run", max(collections.Counter(job.key for job in batch).values()), flush=True)
