import sys

import stormo

# Each copy of this program is one worker of the pool. Start as many as you need, on any hosts.
with stormo.Client(sys.argv[1:]) as client:
    client.work("emails", lambda job: print("sending", job.value, flush=True), time_limit=60)
