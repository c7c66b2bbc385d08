import type { NetworkOptions } from '../engine/network/path.ts';
import type { ServiceTarget } from '../checks/availability/service-workload.ts';
import type { Result } from '../../src/base/result.ts';
import type { LimitValues } from '../../src/base/limits.ts';
import type { Action } from './actions/action.ts';
import type { Release } from '../engine/fault-target.ts';
import type { Limit } from '../checks/metrics/bounds.ts';
import type { CheckerName } from '../checks/checkers/registry.ts';
import type { AlwaysAssertion, EventuallyAssertion, StateCondition } from '../checks/assertions/assertion.ts';
import type { FailoverProfile } from '../../src/cluster/timing.ts';
import type { ControlPlane } from '../cluster/lean-member.ts';
import type { Behaviour } from '../cluster/containers/behaviour.ts';
import type { NodeTemplate } from '../cluster/node-groups.ts';
import type { StoreSettings } from '../cluster/store-hosts.ts';
import type { GuestSpec } from '../cluster/guests/guest.ts';
import type { Checker } from '../cluster/observations.ts';
import type { Extensions } from './extensions/extensions.ts';
import type { Manifest } from '../manifests/manifest.ts';
import type { ClientDemand } from '../checks/availability/client-rate.ts';
import type { PoolSpec } from '../cluster/pools/pool.ts';
import type { Workloads } from './workloads/registry.ts';
import type { ScenarioPolicy } from './scenario-policy.ts';
import type { ImageSources } from './images.ts';
import type { Provider } from '../cluster/cloud/cloud.ts';
import type { RawCluster } from './cluster-settings.ts';
import type { YamlPath } from '../../src/api/yaml/node.ts';
import type { ServerTuning } from '../cluster/server-host.ts';
import type { DumpedCluster } from './dump/read-dumped-cluster.ts';
import type { Gap } from '../manifests/gap.ts';

/** Where a scenario can run: in simulation, or on real processes on the local machine. */
export const modes = ['sim', 'real'] as const;
export type Mode = (typeof modes)[number];

/** A parsed scenario: a cluster, its workloads, the faults to inject and the properties that must hold. */
export interface Scenario {
  readonly name: string;
  readonly about: string | undefined;
  /** The path of the scenario's file. */
  readonly file: string;
  readonly modes: readonly Mode[];
  readonly cluster: ScenarioCluster;
  /** Objects that the operator applies, in order, as soon as the API is available. */
  readonly manifests: readonly Manifest[];
  /** Every version of each object, including those that steps apply or patch. */
  readonly versions: readonly Manifest[];
  readonly images: ImageSources;
  /** How long a real run waits for progress before its application has settled. With 0, it does not wait at all. */
  readonly settleMillis: number;
  /** Set if the cluster starts from a dump, whose objects are the first `manifestCount` of `manifests`. */
  readonly dump?: DumpedCluster & { readonly manifestCount: number };
  /** Whether the scenario may depend on the built-in roles, flow control or APIServices. */
  readonly usesAccessControl: boolean;
  /** Parses the scenario again, with these steps after its own. */
  readonly withSteps: (steps: readonly object[]) => Result<Scenario, readonly string[]>;
  /** The user's controllers. */
  readonly guests: readonly GuestSpec[];
  /** What the scenario contains that is skipped, or does not take effect as it would on a real cluster. */
  readonly notices: readonly string[];
  /** What the scenario asks for that is not simulated. Each gap makes a run incomplete. */
  readonly gaps: readonly Gap[];
  /** The gap that the loss of each add-on causes, by `workloadId`. */
  readonly addOnGaps?: ReadonlyMap<string, Gap>;
  /** Returns the line of a value in the file, or of its key `key`. */
  lineAt(path: YamlPath, key?: string): number;
  readonly extensions: Extensions;
  readonly workload: Workloads;
  /** By the index of a `service` client. */
  readonly rates?: readonly (ClientDemand | undefined)[];
  /** The `service` clients as they are written, without the defaults that `workload` has. */
  readonly givenClients: readonly ServiceTarget[];
  readonly timeline: readonly Step[];
  readonly expect: Expectations;
  /** Minimum duration of the workload. The timeline always runs to its end. */
  readonly durationMillis: number;
  /** Leaves out the default checkers and the probes, which observe drydock's own components. */
  readonly trustsCluster?: boolean;
  /** The second run of a pair, and what its patch changed. */
  readonly remedy?: { readonly scenario: Scenario; readonly changes: readonly string[] } | undefined;
  /** Why measured behaviours may not describe the images. A real run does not use those behaviours. */
  readonly measuredGaps?: readonly Gap[];
  /** Set in the second run of a pair, where behaviours need not take effect. */
  readonly isRemedy?: boolean;
  /** The NodePools of Karpenter that are not applied, because `objects` lacks their definition. */
  readonly karpenterPools?: readonly Manifest['object'][];
}

export interface ScenarioCluster extends ServerTuning {
  readonly controlPlane: ControlPlane;
  /** With `managed`, claims get cloud disks, and pods take time to create and remove. */
  readonly provider?: Provider | undefined;
  readonly placement?: 'worst' | undefined;
  readonly servers: number;
  /** The zone of each server, in order. */
  readonly serverZones: readonly (string | undefined)[];
  /** The settings as the scenario states them. One that needs no parsing is read from here. */
  readonly given: RawCluster;
  /** The limits that differ from production, on all hosts. */
  readonly limits?: LimitValues | undefined;
  /** Whether the servers can encrypt Secrets. */
  readonly encryptsSecrets?: boolean;
  /** Number of spare hosts for new members. */
  readonly spares: number;
  /** Undefined for a store-only cluster without API servers. */
  readonly agents: number | undefined;
  /** The template of each agent, in order. */
  readonly nodes: readonly NodeTemplate[];
  readonly pools: readonly PoolSpec[];
  /** How containers behave. The entries that match one are merged by key. */
  readonly behaviours: readonly Behaviour[];
  /** Whether containers also follow what their manifests reveal. */
  readonly infers?: boolean;
  /** The `start` of a container whose behaviour has neither that nor `ready`. */
  readonly startDefault?: string;
  /** The timing profile of leader election, controllers and kubelets. `settings` has the Raft timing. */
  readonly timing: FailoverProfile;
  /** The release that all hosts but the spares start with. */
  readonly release: Release;
  /** The scheduling policy. Defaults to `kube-default`. */
  readonly policy?: ScenarioPolicy;
  readonly settings: StoreSettings;
  /** Whether the Raft timing is that of the `default` profile because the scenario sets no other. */
  readonly hasDefaultRaftTiming: boolean;
  /** Set if the scenario states the latency of links. */
  readonly latencyOf: NetworkOptions['latencyOf'];
}

/** One step of the timeline. Steps run in order, and each waits for the previous one. */
export interface Step {
  readonly line: number;
  readonly trigger: Trigger;
  readonly action: Action;
  readonly value: unknown;
  /** The action's value as the file has it. */
  readonly written: unknown;
  /** A name that later steps can use for the affected hosts. */
  readonly as: string | undefined;
  /** Whether the step is skipped if it cannot be performed, for example because there is no leader. */
  readonly optional: boolean;
  /** Whether the API must deny the step, or the step may be denied or have no effect. */
  readonly expect: 'denied' | 'any' | undefined;
  /** The user that sends an operation's requests. The default is an administrator. */
  readonly user: string | undefined;
  /** Whether the next step waits for this operation. By default it waits unless faults delay the operation. */
  readonly wait: boolean | undefined;
  /** Time allowed for an operation. */
  readonly timeoutMillis: number;
}

export type Trigger =
  | { readonly type: 'at'; readonly millis: number }
  /** With `millisMax`, the seed selects a delay between the two. */
  | { readonly type: 'after'; readonly millis: number; readonly millisMax?: number }
  | { readonly type: 'when'; readonly condition: Condition; readonly withinMillis: number };

export type Condition = { readonly type: 'leader' } | StateCondition;

/** An entry of `expect`, as opposed to a default checker. */
export interface WrittenExpectation {
  readonly name: string;
  /** Its place below `expect`. */
  readonly path: YamlPath;
  /** Set for a bound and for a checker that `always` names. */
  readonly isChecker: boolean;
  readonly condition?: object;
}

export interface Expectations {
  readonly written: readonly WrittenExpectation[];
  /** False if the expectations are decided right after the last step, and nothing needs to take effect. */
  readonly checksEffects: boolean;
  readonly always: readonly CheckerName[];
  /** Creates the checkers of extensions that `always` names. */
  readonly extensionCheckers: readonly (() => Checker)[];
  /** The conditions that the scenario lists under `always`. */
  readonly invariants: readonly AlwaysAssertion[];
  readonly eventually: readonly EventuallyAssertion[];
  /** The limits of `bounds`, and those of the `service` clients. */
  readonly limits: readonly Limit[];
  /**
   * After the timeline and the workload, all faults are cleared on a random majority of the members, which
   * must make progress within this time while the others stay faulty. The remaining faults are then cleared
   * too.
   */
  readonly livenessMillis: number | undefined;
  /** If set, a disk then hangs, and the other members must serve all kinds of request within this time. */
  readonly hungDiskMillis?: number | undefined;
  /** If set, a minority of the store stays faulty for this long before that, while writes continue. */
  readonly faultyMinorityMillis?: number | undefined;
  /** Whether an incomplete run or sweep fails. */
  readonly complete: boolean;
  /** A gap that has one of these as its name or in its text does not make a run incomplete. */
  readonly accept: readonly string[];
  readonly finally: readonly FinalExpectation[];
  /** Time allowed, after the timeline and the workload, for the final expectations to hold. */
  readonly withinMillis: number;
}

/** A condition that must become true and then hold for `staysMillis`. */
export type FinalExpectation = FinalCondition & { readonly staysMillis: number };

type FinalCondition =
  | StateCondition
  /** The total number of container processes on all agents. */
  | { readonly type: 'processes-running'; readonly options: { readonly count: number } }
  /** All members are up and have the same applied index and store hash. */
  | { readonly type: 'converged' }
  | { readonly type: 'leases-expired' }
  /** All members report this release's version as the cluster version. */
  | { readonly type: 'release'; readonly release: Release };
