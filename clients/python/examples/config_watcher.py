import sys

import stormo

with stormo.Client(sys.argv[1:]) as client:
    for config in client.snapshots("config/"):
        print("configuration:", config, flush=True)
