#!/usr/bin/env python3
"""Makes a corpus in the format of NAB from meters of the COMBED data set, by planting faults in their power.

    Tests/Benchmarks/anomaly-corpus.py CORPUS combed-floors/*.csv.gz
    stormo energy score --nab CORPUS

Each meter gives five series of five-minute means with two faults each. As in NAB, the windows are centred on the faults and cover a tenth of a
series. Real anomalies of the meters have no label, and count as false alerts."""
import argparse
import collections
import csv
import gzip
import json
import pathlib
import random
import statistics
import time

STEP_SECONDS = 300
FAULTS = ["spike", "shift", "flat", "dip", "noise"]

def means(path):
    """The times of a meter's steps as text, and their mean power."""
    steps = collections.defaultdict(list)
    with gzip.open(path, "rt") as file:
        for row in csv.DictReader(file):
            if row["power_w"]: steps[int(row["t_ms"]) // 1000 // STEP_SECONDS].append(float(row["power_w"]))
    order = sorted(steps)
    return [time.strftime("%F %T", time.gmtime(step * STEP_SECONDS)) for step in order], [statistics.fmean(steps[step]) for step in order]

def plant(fault, values, first, width, chance):
    """Changes values from `first` on. `width` is the usual range of the series."""
    size = chance.random()
    for row in range(first, first + (2 if fault == "spike" else chance.randrange(30, 80))):
        if fault == "spike": values[row] += width * (0.6 + 0.9 * size)
        elif fault == "shift": values[row] += width * (0.25 + 0.35 * size)
        elif fault == "flat": values[row] = values[first]
        elif fault == "dip": values[row] *= 0.2 + 0.4 * size
        else: values[row] += chance.gauss(0, 0.2 * width)

parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("corpus", type=pathlib.Path)
parser.add_argument("meters", type=pathlib.Path, nargs="+")
options = parser.parse_args()
for folder in FAULTS + ["labels"]: (options.corpus / folder).mkdir(parents=True, exist_ok=True)
windows = collections.defaultdict(list)
for meter in options.meters:
    times, power = means(meter)
    percentiles = statistics.quantiles(power, n=100)
    for fault in FAULTS:
        name = f"{fault}/{meter.stem}"
        values, chance, half = list(power), random.Random(name), len(power) // 40
        for earliest in (0.3, 0.7):
            first = int(len(values) * (earliest + 0.2 * chance.random()))
            plant(fault, values, first, percentiles[-1] - percentiles[0], chance)
            windows[name].append([times[first - half], times[first + half]])
        (options.corpus / name).write_text("timestamp,value\n" + "".join(f"{at},{value}\n" for at, value in zip(times, values)))
(options.corpus / "labels/combined_windows.json").write_text(json.dumps(windows, indent=1))
