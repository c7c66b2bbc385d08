/**
 * `drydock/scheduling`: replays cluster traces from code. This directory holds the scheduling testbed behind
 * `drydock bench`: traces, replay, experiments, statistics and reports.
 *
 * Every exported name is public API. The types must not refer to other modules, because only this file's
 * declarations are shipped.
 */

import { tieBreaks } from '../../src/scheduler/framework.ts';
import { scoredBy } from '../../src/scheduler/policies/policy.ts';
import { policies } from '../../src/scheduler/policies/registry.ts';
import { loadPolicy } from './load-policy.ts';
import { defaultFaults } from './replay/faults.ts';
import { replay } from './replay/replay.ts';
import { readTraceSource } from './traces/registry.ts';

/** Resource quantities as integers. */
export interface Resources {
  readonly milliCpu: number;
  readonly memoryBytes: number;
  /** All other resources by name, such as `nvidia.com/gpu`. */
  readonly others: Readonly<Record<string, number>>;
}

/** The pod that is being scheduled. It has no name, because scores are cached for all pods of one template. */
export interface PodInfo {
  readonly namespace: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly priority: number;
  readonly requests: Resources;
}

/** A candidate node. */
export interface NodeInfo {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly allocatable: Resources;
  /** The sum of the requests of the pods on the node. */
  readonly requested: Resources;
}

/** A scheduling policy. kube-scheduler's default filters select the feasible nodes, and `score` ranks them. */
export interface Policy {
  readonly name: string;
  /** Returns an integer from 0 to 100; the highest score wins. It must be a pure function of its arguments. */
  score(pod: PodInfo, node: NodeInfo): number;
}

export interface RunReplayOptions {
  /** A built-in policy's name, the path of a policy file, or a policy. Defaults to `kube-default`. */
  readonly policy?: string | Policy;
  /** The trace, as for `--trace`: `synthetic,nodes=50,jobs=1000` or `swf:PATH`. Defaults to `synthetic`. */
  readonly trace?: string;
  /** The nodes for a recorded trace, as for `--cluster`: `300x32c256g8gpu`. */
  readonly cluster?: string;
  /** Seeds synthetic traces, sampling of traces, random tie-breaks and faults. Defaults to 1. */
  readonly seed?: number;
  /** How to choose among nodes with equal scores. Defaults to the policy's own rule. */
  readonly tieBreak?: 'first' | 'name' | 'seeded' | 'random' | 'kube';
  /** Injects node failures, scheduler failovers and delayed updates. Defaults to false. */
  readonly faults?: boolean;
  /** A job that waits longer than this counts towards the `late` metric. Defaults to five minutes. */
  readonly lateAfterMillis?: number;
  /** Receives warnings about skipped rows of the trace. Defaults to `process.emitWarning`. */
  readonly onWarning?: (message: string) => void;
}

/** The outcome of one job. Times are in the trace's time. */
export interface JobResult {
  readonly name: string;
  readonly tenant: string;
  readonly podCount: number;
  readonly submitMillis: number;
  /** The start of the last attempt, or null if the job never started. */
  readonly startMillis: number | null;
  /** Null if the job did not complete. */
  readonly endMillis: number | null;
  readonly restarts: number;
}

/** For one version of drydock, the options determine every field except `decisionsPerSecond`. */
export interface ReplayResult {
  /** The policy's name. */
  readonly policy: string;
  readonly seed: number;
  /** The metrics of `drydock bench replay` by name, such as `cpu` (%) and `wait` (s). Undefined ones are absent. */
  readonly metrics: Readonly<Record<string, number>>;
  readonly jobs: readonly JobResult[];
  /** The number of scheduling decisions. */
  readonly decisions: number;
  /** The scheduler's wall-clock throughput. */
  readonly decisionsPerSecond: number;
  /** The SHA-256 hash of all decisions in order. */
  readonly decisionHash: string;
}

/** Returns the names of the built-in policies. */
export function listPolicies(): string[] {
  return policies.map(({ name }) => name);
}

/**
 * Replays a trace through the scheduler in simulated time. It runs on the calling thread and blocks it. The
 * promise rejects if the trace or the policy is missing or invalid.
 */
export async function runReplay(options: RunReplayOptions = {}): Promise<ReplayResult> {
  const { policy = 'kube-default', trace = 'synthetic', cluster, seed = 1, tieBreak } = options;
  const { faults = false, lateAfterMillis, onWarning = (message) => process.emitWarning(message) } = options;
  if (!Number.isSafeInteger(seed) || seed < 0) {
    throw new RangeError(`invalid seed ${seed}: expected a non-negative integer`);
  }
  if (tieBreak !== undefined && !tieBreaks.includes(tieBreak)) {
    throw new RangeError(`invalid tieBreak "${tieBreak}": expected one of ${tieBreaks.join(', ')}`);
  }
  if (typeof policy !== 'string' && typeof policy.score !== 'function') {
    throw new TypeError('invalid policy: expected a name, a path or an object with a score function');
  }
  const profile = typeof policy === 'string' ? await loadPolicy(policy) : scoredBy(policy.name, policy);
  const { samples: _samples, ...result } = replay(
    readTraceSource({ text: trace, cluster }, seed, onWarning),
    {
      profile: { ...profile, tieBreak: tieBreak ?? profile.tieBreak },
      seed,
      ...(faults && { faults: defaultFaults }),
      ...(lateAfterMillis !== undefined && { lateAfterMillis: lateAfterMillis }),
    },
  );
  return result;
}
