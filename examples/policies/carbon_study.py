"""Measures carbon-shifting.ts with the machine learning jobs of "Let's Wait Awhile" (Middleware 2021).

Usage: python3 carbon_study.py gb_ci.csv. The file has a time and a carbon intensity for each half hour of 2020.
Each repetition draws new jobs and a new forecast. The command is $DRYDOCK, or `drydock`.
"""

import csv
import json
import os
import pathlib
import random
import shlex
import statistics
import subprocess
import sys
import tempfile
from datetime import datetime, timedelta

POLICY = pathlib.Path(__file__).resolve().with_name("carbon-shifting.ts")
JOB_COUNT, REPETITIONS, FORECAST_ERROR = 3387, 10, 0.05
HALF_HOUR = timedelta(minutes=30)


def deadline_for(end):
    """A job that would end outside of office hours may end at 9:00 on the next morning, or on Monday after a weekend."""
    morning = end.replace(hour=9, minute=0)
    if end.weekday() >= 5:
        return morning + timedelta(days=7 - end.weekday())
    return morning + timedelta(days=1) if end > end.replace(hour=17, minute=0) else max(end, morning)


def draw_jobs(generator):
    """Jobs arrive on workdays from 9:00 to 17:00, and run for 4 to 90 hours."""
    days = [day for n in range(366) if (day := datetime(2020, 1, 1, 9) + timedelta(days=n)).weekday() < 5]
    for _ in range(JOB_COUNT):
        submit = generator.choice(days) + generator.randrange(16) * HALF_HOUR
        run = generator.randrange(8, 180) * HALF_HOUR
        yield submit, run.total_seconds(), int((deadline_for(submit + run) - submit - run).total_seconds())


def write(path, header, rows):
    with open(path, "w", newline="") as file:
        csv.writer(file).writerows([header, *rows])


def savings(intensity, seed, directory):
    generator = random.Random(seed)
    deviation = FORECAST_ERROR * statistics.mean(value for _, value in intensity)
    tables = {
        "jobs.csv": (("submit", "run", "slack"), sorted(draw_jobs(generator))),
        # Only running jobs draw power, and all draw the same.
        "actual.csv": (("time", "carbon", "idle-power"), [(time, value, 0) for time, value in intensity]),
        "forecast.csv": (("time", "carbon"), [(t, max(0, generator.gauss(v, deviation))) for t, v in intensity]),
    }
    for name, (header, rows) in tables.items():
        write(os.path.join(directory, name), header, rows)
    command = [
        *shlex.split(os.environ.get("DRYDOCK", "drydock")),
        *("bench", "replay", "--json", "--cluster", "2x100c100g"),
        *("--trace", "jobs.csv,labels=slack,estimates=exact,series=actual.csv,forecast=forecast.csv"),
        *("--policies", f"fcfs,{POLICY},{POLICY}(interrupt=true)"),
    ]
    runs = json.loads(subprocess.run(command, cwd=directory, stdout=subprocess.PIPE, check=True).stdout)
    at_once, *shifted = (run["metrics"]["carbon"] for run in runs)
    return [100 * (1 - carbon / at_once) for carbon in shifted]


if __name__ == "__main__":
    with open(sys.argv[1]) as file, tempfile.TemporaryDirectory() as directory:
        intensity = [(time, float(value)) for time, value in list(csv.reader(file))[1:] if time >= "2020"]
        results = [savings(intensity, seed, directory) for seed in range(REPETITIONS)]
    for name, values in zip(("Without interruptions", "With interruptions"), zip(*results)):
        print(f"{name}: {statistics.mean(values):.2f} % saved, standard deviation {statistics.stdev(values):.2f}")
