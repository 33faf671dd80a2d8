"""What the processes of a cluster on this machine take."""
import os
import pathlib


def usage():
    """For each process by its command: seconds of processor time since its start, and MiB of memory."""
    found = {}
    for process in filter(str.isdigit, os.listdir("/proc")):
        try:
            words = pathlib.Path(f"/proc/{process}/cmdline").read_bytes().decode().split("\0")
            if "stormo" not in words[0]: continue
            times = pathlib.Path(f"/proc/{process}/stat").read_text().rsplit(")", 1)[1].split()
            found[f"{' '.join(words[1:3])} {process}"] = ((int(times[11]) + int(times[12])) / os.sysconf("SC_CLK_TCK"), int(times[21]) * 4096 >> 20)
        except (OSError, IndexError): pass
    return found
