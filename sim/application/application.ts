/**
 * sim/application generates the scenarios of `drydock sim test` from a user's manifests, and summarizes their
 * runs. A scenario is a pure function of the manifests, the flags and the seed.
 */

import type { FailoverProfile } from '../../src/cluster/timing.ts';
import type { ControlPlane } from '../cluster/lean-member.ts';
import type { Behaviour } from '../cluster/containers/behaviour.ts';
import type { ServiceTarget } from '../checks/availability/service-workload.ts';
import type { RawObject } from '../manifests/object-catalog.ts';
import type { Taint } from '../../src/api/types/node.ts';
import type { Exposure } from './exposure.ts';

export const faultKinds = [
  'node-loss',
  'zone-loss',
  'drain',
  'rollout',
  'control-plane',
  'placement',
  'cluster-restart',
  'registry',
  'spot',
  'dependency',
  'chaos',
] as const;
export type FaultKind = (typeof faultKinds)[number];

/** The choices that a user makes with flags. Durations and percentages have the syntax of scenario files. */
export interface TestSettings {
  readonly faults: readonly FaultKind[];
  readonly areFaultsExplicit: boolean;
  readonly failover: FailoverProfile;
  /** With `full`, the trials in which servers fail have three of them. */
  readonly controlPlane: ControlPlane;
  readonly outageMax: string;
  /** A limit that the user has set also applies to the outages that are otherwise only warnings. */
  readonly isOutageMaxExplicit: boolean;
  readonly availabilityMin: string | undefined;
  /** The number of requests that a Service may lose in a run although nothing has failed. The default is 0. */
  readonly lostRequestsMax: number | undefined;
  /** How long a workload without a Service may have no working pod. If unset, any such time is a warning. */
  readonly downtimeMax: string | undefined;
  readonly loadBalancerDelay: string | undefined;
  /** `service` is a name, or `namespace/name`. */
  readonly quorums: readonly { readonly service: string; readonly pods: number }[];
  /** The time that the application may take to start, and to recover from each fault. */
  readonly wait: string;
  readonly behaviours: readonly Behaviour[];
}

/** Nodes with the same zone and labels, as an item of `cluster.agents`. */
export interface NodeGroup {
  readonly count: number;
  readonly zone: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly taints?: readonly Taint[];
  readonly capacity: Readonly<Record<string, string>>;
}

/** Everything from which the scenario of a seed is generated. It is plain data, for worker threads. */
export interface Application {
  readonly settings: TestSettings;
  readonly objects: readonly RawObject[];
  readonly nodeGroups: readonly NodeGroup[];
  /** Whether the user chose the nodes. Otherwise a lack of room is not a property of the real cluster. */
  readonly hasFixedNodes: boolean;
  readonly services: readonly ServiceTarget[];
  /** The workloads that `rollout restart` applies to, as references such as `{deployment: web}`. */
  readonly restartable: readonly Readonly<Record<string, string>>[];
  /** The Chaos Mesh experiments among the manifests. */
  readonly experiments: readonly RawObject[];
  /** One Job for each CronJob whose schedule is too rare for a run. */
  readonly manualJobs: readonly RawObject[];
  readonly exposure: Exposure;
  /** The version from which the `rollout` trial starts, if it is not the same. */
  readonly previous?: PreviousVersion;
}

export interface PreviousVersion {
  readonly objects: readonly RawObject[];
  /** The objects that the new version does not have, as references. */
  readonly removed: readonly Readonly<Record<string, string>>[];
  /** The workloads that Reloader restarts, because their configuration changes. */
  readonly reloaded: Application['restartable'];
  /** The behaviours of both versions. */
  readonly behaviours: readonly Behaviour[];
}
