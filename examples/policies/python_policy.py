"""A queue policy in Python: the shortest estimate goes first, and a job that has waited too long blocks the others.

Run it as `--policy ./FILE.py`, or with a parameter as `--policy './FILE.py(maxWait=600)'`.
"""

import math

from drydock_policy import serve


def estimate_of(job):
    return math.inf if job["estimateMillis"] is None else job["estimateMillis"]


def schedule(cluster):
    overdue_before = cluster.now_millis - 1000 * cluster.parameters["maxWait"]
    overdue = [job for job in cluster.pending.values() if job["submitMillis"] <= overdue_before]
    for job in overdue:
        if not cluster.start(job):
            return
    for job in sorted(cluster.pending.values(), key=estimate_of):
        cluster.start(job)


if __name__ == "__main__":
    serve(schedule, parameters={"maxWait": 3600})
