"""Learns a queue policy in the Gymnasium environment: a linear score for each job, found by random search.

`python3 FILE.py train` writes the weights next to this file. `--policy ./FILE.py` then schedules with them.
"""

import json
import pathlib
import sys

import numpy as np

from drydock_gym import FEATURES, SchedulingEnv, as_policy
from drydock_policy import serve

WEIGHTS = pathlib.Path(__file__).with_suffix(".json")


def choose(weights, observation):
    return int(np.argmax(np.where(observation[:, 0] == 1, observation @ weights, -np.inf)))


def episode_return(env, weights, seed):
    observation, _ = env.reset(seed=seed)
    total, is_over = 0, False
    while not is_over:
        observation, reward, is_over, _, _ = env.step(choose(weights, observation))
        total += reward
    return total


def train(rounds, seeds=(1, 2, 3)):
    generator = np.random.default_rng(0)
    # With zero weights every job has the same score, so the first one is chosen, as in FCFS.
    best, best_return = np.zeros(len(FEATURES)), -np.inf
    with SchedulingEnv() as env:
        for i in range(rounds):
            weights = best if i == 0 else best + generator.normal(size=len(FEATURES))
            mean = np.mean([episode_return(env, weights, seed) for seed in seeds])
            if mean > best_return:
                best, best_return = weights, mean
            print(f"round {i + 1}: jobs waited {-mean:.1f} h in total, best {-best_return:.1f} h")
    WEIGHTS.write_text(json.dumps(best.tolist()))


if __name__ == "__main__":
    if sys.argv[1:2] == ["train"]:
        train(int(sys.argv[2]) if len(sys.argv) > 2 else 20)
    elif not WEIGHTS.exists():
        sys.exit(f"{WEIGHTS} does not exist: run `python3 {sys.argv[0]} train`")
    else:
        learned = np.array(json.loads(WEIGHTS.read_text()))
        serve(as_policy(lambda observation: choose(learned, observation)))
