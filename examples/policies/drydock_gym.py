"""Gymnasium environments for learning a policy in drydock's trace replay. They need `pip install gymnasium`.

In drydock/Scheduling-v0, as in RLScheduler (SC'20), the agent sees the first jobs of the queue and picks one. That job
starts as soon as it fits, and no other starts before it. In drydock/Placement-v0, jobs start in the order of the
queue, and the agent picks a node for each pod. One episode is one run of `drydock bench replay`.
"""

import itertools
import json
import os
import select
import shlex
import socket
import subprocess
import sys
import tempfile

import gymnasium
import numpy as np

from drydock_policy import Cluster

#: The columns of an observation, each from 0 to 1. A row of zeros stands for no job.
FEATURES = ("present", "wait", "estimate", "cpus", "gpus", "fits", "free_cpus", "free_gpus")
#: The columns for a node, as shares of the node: what its pods request and use, and what the next pod requests.
NODE_FEATURES = ("present", "cpu", "memory", "gpus", "cpu_use", "memory_use", "pod_cpu", "pod_memory")
#: Times are scaled logarithmically, so that this one is 1.
TIME_SECONDS_MAX = 7 * 24 * 3600
START_TIMEOUT_SECONDS = 120
EXIT_TIMEOUT_SECONDS = 60
#: drydock waits this long for a step, because a learner may train between two steps.
STEP_TIMEOUT_MILLIS = 24 * 3600 * 1000

# drydock starts its policy as a child process. This one only connects drydock with the environment's socket.
BRIDGE = """
import os, socket, sys, threading
peer = socket.socket(socket.AF_UNIX)
peer.connect(sys.argv[1])
def forward():
    while data := os.read(0, 65536):
        peer.sendall(data)
    os._exit(0)
threading.Thread(target=forward, daemon=True).start()
while data := peer.recv(65536):
    sys.stdout.buffer.write(data)
    sys.stdout.buffer.flush()
os._exit(0)
"""


def visible_jobs(cluster, queue_length):
    return list(itertools.islice(cluster.pending.values(), queue_length))


def observe(cluster, queue_length):
    """Returns the observation: one row of FEATURES for each of the first `queue_length` waiting jobs."""

    def scaled(millis):
        return 1 if millis is None else np.log1p(millis / 1000) / np.log1p(TIME_SECONDS_MAX)

    def shares(size):
        return [size[name] / cluster.capacity[name] if cluster.capacity[name] > 0 else 0 for name in ("cpus", "gpus")]

    rows = np.zeros((queue_length, len(FEATURES)), dtype=np.float32)
    for i, job in enumerate(visible_jobs(cluster, queue_length)):
        times = scaled(cluster.now_millis - job["submitMillis"]), scaled(job["estimateMillis"])
        rows[i] = (1, *times, *shares(job["size"]), cluster.may_fit(job), *shares(cluster.free))
    return rows.clip(0, 1)


def as_policy(choose, queue_length=16):
    """Returns a function for drydock_policy.serve that schedules as the environment does.

    `choose(observation)` returns an action, so that a trained agent runs wherever drydock accepts a policy.
    """
    chosen = None

    def schedule(cluster):
        nonlocal chosen
        while cluster.pending:
            if chosen is None or cluster.pending.get(chosen["name"]) is not chosen:
                chosen = job_for(choose(observe(cluster, queue_length)), cluster, queue_length)
            if not cluster.start(chosen):
                return
            chosen = None

    return schedule


def job_for(action, cluster, queue_length):
    """An action that the mask excludes selects the first job."""
    jobs = visible_jobs(cluster, queue_length)
    return jobs[action] if 0 <= action < len(jobs) else jobs[0]


class NodeChoice:
    """Places the first waiting job, one pod at a time. Its rows are the first `node_count` nodes that have room."""

    def __init__(self, cluster, node_count, series):
        self._cluster, self._node_count, self._series = cluster, node_count, series
        self._job = next(iter(cluster.pending.values()), None)
        # The number of the job's pods on each node so far.
        self._counts = {}
        self._candidates = cluster.candidates(self._job) if self._job and cluster.find_placement(self._job) else []

    def rows(self):
        """The nodes to choose from. There are none once the job has started, or if it does not fit."""
        if not self._candidates or sum(self._counts.values()) == self._job["podCount"]:
            return []
        nodes = (each["node"] for each in self._candidates if each["room"] > self._counts.get(each["node"]["name"], 0))
        return list(itertools.islice(nodes, self._node_count))

    def observe(self):
        """Returns NODE_FEATURES for each row, followed by the node's present value of each series, or 0."""
        rows = np.zeros((self._node_count, len(NODE_FEATURES) + len(self._series)), dtype=np.float32)
        for i, node in enumerate(self.rows()):

            def shares(amounts):
                return np.array([amounts[name] / max(1, node["allocatable"][name]) for name in ("milliCpu", "memoryBytes")])

            pod, gpus = shares(self._job["requests"]), node["gpus"]["milliLeft"]
            requested = shares(node["requested"]) + self._counts.get(node["name"], 0) * pod
            allocated_gpus = 1 - sum(gpus) / (1000 * len(gpus)) if gpus else 0
            features = (1, *requested, allocated_gpus, *shares(node.get("usage") or node["requested"]), *pod)
            values = (self._cluster.series_at(name, {"node": node["name"]}) or 0 for name in self._series)
            rows[i] = (*np.clip(features, 0, 1), *values)
        return rows

    def choose(self, action):
        """Places one pod, and starts the job after its last. An action that the mask excludes selects the first row."""
        rows = self.rows()
        name = rows[action if 0 <= action < len(rows) else 0]["name"]
        self._counts[name] = self._counts.get(name, 0) + 1
        if self.rows():
            return
        placement = [{"node": node, "podCount": count} for node, count in self._counts.items()]
        # Room is only an estimate if the pods differ or constrain each other. The placement policy then decides.
        if sum(self._counts.values()) < self._job["podCount"] or not self._cluster.start(self._job, placement):
            self._cluster.start(self._job)


def as_placement_policy(choose, node_count=16, series=()):
    """Like as_policy, for an agent of drydock/Placement-v0. Pass `uses=["usage"]` to serve."""

    def schedule(cluster):
        while (choice := NodeChoice(cluster, node_count, series)).rows():
            while choice.rows():
                choice.choose(choose(choice.observe()))

    return schedule


class SchedulingEnv(gymnasium.Env):
    """The action is a row of the observation. The reward is minus the hours that all jobs waited during the step.

    `trace` and `cluster` are as for `drydock bench replay`, `placement` is a placement policy, and `arguments` are
    further flags. `drydock` is the command, by default $DRYDOCK or `drydock`. `info["action_mask"]` marks the rows
    that hold a job. After the last step, `info["report"]` is the replay's JSON output.
    """

    metadata = {"render_modes": []}
    _uses = ()

    def __init__(
        self,
        trace="synthetic,nodes=8,jobs=200,load=0.9,estimates=exact",
        cluster=None,
        placement=None,
        queue_length=16,
        arguments=(),
        drydock=None,
    ):
        self.observation_space = gymnasium.spaces.Box(0, 1, (queue_length, len(FEATURES)), np.float32)
        self.action_space = gymnasium.spaces.Discrete(queue_length)
        self._queue_length = queue_length
        self._placement = "" if placement is None else f"+{placement}"
        self._command = [
            *shlex.split(drydock or os.environ.get("DRYDOCK", "drydock")),
            *("bench", "replay", "--json", "--jobs", "1", "--trace", trace),
            *(() if cluster is None else ("--cluster", cluster)),
            *arguments,
        ]
        self._process = self._directory = self._cluster = self._passes = None
        self._files = []

    def reset(self, *, seed=None, options=None):
        """Starts a replay. `seed` is its seed; without one, it comes from the environment's generator."""
        super().reset(seed=seed)
        self.close()
        self._start(int(self.np_random.integers(2**31)) if seed is None else seed)
        self._waited_millis = 0
        while not self._cluster.pending:
            if not self._next_pass():
                self._finish()
                raise RuntimeError("the trace has no job that fits the cluster")
        return observe(self._cluster, self._queue_length), self._info()

    def step(self, action):
        if self._passes is None:
            raise gymnasium.error.ResetNeeded("the episode is over or has not begun: call reset()")
        cluster = self._cluster
        job = job_for(int(action), cluster, self._queue_length)
        self._waited_millis = 0
        is_running = True
        while is_running and cluster.pending.get(job["name"]) is job and not cluster.start(job):
            is_running = self._next_pass()
        while is_running and not cluster.pending:
            is_running = self._next_pass()
        info = self._info()
        if not is_running:
            info["report"] = self._finish()
        return observe(cluster, self._queue_length), -self._waited_millis / 3_600_000, not is_running, False, info

    def action_masks(self):
        """The valid actions, under the name that MaskablePPO of sb3-contrib looks for."""
        return np.arange(self._queue_length) < len(self._cluster.pending)

    def close(self):
        if self._process is not None:
            self._process.kill()
            self._process.wait()
        for file in self._files:
            file.close()
        if self._directory is not None:
            self._directory.cleanup()
        self._process = self._directory = self._passes = None
        self._files = []

    def _info(self):
        return {"action_mask": self.action_masks().astype(np.int8)}

    def _start(self, seed):
        self._directory = tempfile.TemporaryDirectory(prefix="drydock-gym-")
        path, bridge = (os.path.join(self._directory.name, name) for name in ("socket", "agent.py"))
        with open(bridge, "w") as file:
            file.write(BRIDGE)
        self._output, self._errors = tempfile.TemporaryFile("w+"), tempfile.TemporaryFile("w+")
        self._files = [self._output, self._errors]
        policy = f"exec:{shlex.join([sys.executable, '-S', bridge, path])}{self._placement}"
        with socket.socket(socket.AF_UNIX) as listener:
            listener.bind(path)
            listener.listen()
            command = [*self._command, "--seeds", f"{seed}..{seed}", "--policies", policy]
            self._process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=self._output, stderr=self._errors)
            for _ in range(10 * START_TIMEOUT_SECONDS):
                if select.select([listener], [], [], 0.1)[0]:
                    break
                if self._process.poll() is not None:
                    self._fail()
            else:
                self._fail()
            with listener.accept()[0] as peer:
                reader, writer = peer.makefile("r", encoding="utf-8"), peer.makefile("w", encoding="utf-8")
        self._files += [reader, writer]
        self._cluster = Cluster(reader, writer, timeoutMillis=STEP_TIMEOUT_MILLIS, uses=self._uses)
        self._passes = self._cluster.passes()

    def _next_pass(self):
        """Ends the pass and waits for the next. Returns False at the end of the replay."""
        waiting, since_millis = len(self._cluster.pending), self._cluster.now_millis
        if next(self._passes, None) is None:
            return False
        self._waited_millis += waiting * (self._cluster.now_millis - since_millis)
        return True

    def _finish(self):
        if self._process.wait(EXIT_TIMEOUT_SECONDS) != 0:
            self._fail()
        self._output.seek(0)
        report = json.load(self._output)
        self.close()
        return report

    def _fail(self):
        self._errors.seek(0)
        message = self._errors.read().strip() or "it did not start the policy"
        self.close()
        raise RuntimeError(f"drydock failed: {message}")


class PlacementEnv(SchedulingEnv):
    """The action is the row of a node, which `info["nodes"]` names. The other options are those of SchedulingEnv.

    `series` names the series of the trace to observe. With `metric`, such as "carbon", the only reward is minus that
    metric of the run, after the last step.
    """

    _uses = ("usage",)

    def __init__(self, node_count=16, series=(), metric=None, **options):
        super().__init__(queue_length=node_count, **options)
        self._series, self._metric = tuple(series), metric
        largest = np.finfo(np.float32).max
        low = np.tile(np.float32([0] * len(NODE_FEATURES) + [-largest] * len(self._series)), (node_count, 1))
        self.observation_space = gymnasium.spaces.Box(low, np.where(low < 0, largest, np.float32(1)))
        self._choice = None

    def reset(self, *, seed=None, options=None):
        self._choice = None
        super().reset(seed=seed)
        if not self._find_choice():
            self._finish()
            raise RuntimeError("the trace has no job that fits the cluster")
        return self._choice.observe(), self._info()

    def step(self, action):
        if self._passes is None:
            raise gymnasium.error.ResetNeeded("the episode is over or has not begun: call reset()")
        self._waited_millis = 0
        self._choice.choose(int(action))
        is_over = not (self._choice.rows() or self._find_choice())
        observation, info = self._choice.observe(), self._info()
        reward = -self._waited_millis / 3_600_000 if self._metric is None else 0.0
        if is_over:
            info["report"] = self._finish()
        if is_over and self._metric is not None:
            metrics = info["report"][0]["metrics"]
            if self._metric not in metrics:
                raise ValueError(f"the run has no metric {self._metric}: expected one of {', '.join(metrics)}")
            reward = -metrics[self._metric]
        return observation, reward, is_over, False, info

    def action_masks(self):
        return np.arange(self._queue_length) < len(self._rows())

    def _rows(self):
        return [] if self._choice is None else self._choice.rows()

    def _info(self):
        return {**super()._info(), "nodes": [node["name"] for node in self._rows()]}

    def _find_choice(self):
        """Waits until the first job fits. Returns False at the end of the replay."""
        while True:
            self._choice = NodeChoice(self._cluster, self._queue_length, self._series)
            if self._choice.rows() or not self._next_pass():
                return bool(self._choice.rows())


gymnasium.register("drydock/Scheduling-v0", entry_point=SchedulingEnv)
gymnasium.register("drydock/Placement-v0", entry_point=PlacementEnv)
