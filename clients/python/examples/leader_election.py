import sys
from contextlib import suppress

import stormo

client = stormo.Client(sys.argv[1:])
while True:
    with suppress(stormo.LockLost), client.lock("leader", ttl=5) as lock:
        while not lock.lost.wait(0.5) and lock.held:
            print("leading with token", lock.token, flush=True)
