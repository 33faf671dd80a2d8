import sys

import stormo

# Each copy of this program is one worker of the pool. Start as many as you need, on any hosts.
with stormo.Client(sys.argv[1:]) as client:
    for job in client.consume("emails"):
        print("sending", job.value, flush=True)
