import type { YamlPath } from '../../../src/api/yaml/node.ts';
import { kubeVersionPattern } from '../../manifests/newer-api.ts';
import type { Result } from '../../../src/base/result.ts';
import type { ApiClient } from '../../../src/client/api-client.ts';
import type { Snapshot } from '../../checks/checkers/cluster/convergence/snapshot.ts';
import type { ClusterState, ContainerProcess } from '../../cluster/cluster-state.ts';
import { type Schema, objectSchema, labelsSchema, either } from '../../cluster/input/schema.ts';
import type { FactSink } from '../../cluster/observations.ts';
import type { NodePool } from '../../cluster/pools/pool.ts';
import { selectorKeys, type Role } from '../../cluster/roles.ts';
import type { GuestLookup } from '../../cluster/guests/scenario-guest.ts';
import type { Task } from '../../cluster/admin/task.ts';
import type { Host } from '../../engine/host.ts';
import type { ScenarioScope } from '../../cluster/input/scenario-scope.ts';
import type { World } from '../../engine/world.ts';
import type { FaultTarget, TargetHost, TargetPath } from '../../engine/fault-target.ts';
import type { Cloud } from '../../cluster/cloud/cloud.ts';
import type { Damage } from '../../checks/operations/damage.ts';
import type { StoreHosts } from '../../cluster/store-hosts.ts';
import type { Effect } from '../effects.ts';
import type { OpenAccess } from '../extensions/cluster-access.ts';
import type { Fault } from './fault.ts';
import { hostFault, type Declarations } from './footprint.ts';
import { marked } from '../../manifests/field-marks.ts';

/**
 * Gives an action access to the hosts of a run by role. Available both in simulation and on real processes.
 */
export interface TargetContext<H extends TargetHost = TargetHost> {
  readonly world: FaultTarget<H>;
  /**
   * Returns the hosts that currently have a role: `leader`, `follower[0]`, `followers`, `servers`, `agents`,
   * `server-2`, `agent-1`, a selector, or a name bound by an earlier step's `as`.
   *
   * @throws ScenarioError if no host has the role
   */
  hosts(role: Role): readonly H[];
  /** Sleeps on the run's clock, which is virtual in simulation. */
  sleep(millis: number): Promise<void>;
  /** The step's time limit. */
  readonly task: Task;
  /** Adds a notice to the report. */
  notice(text: string): void;
  /** The faults of the steps so far, including those that have ended. */
  faults(): readonly Fault[];
  /** Lists a fault that is in effect while the step is still running. */
  addFault(fault: Fault): void;
}

/** Adds an API client for actions that act as the cluster operator. */
export interface OperatorContext<H extends TargetHost = TargetHost> extends TargetContext<H> {
  /** The operator's client. Its calls can fail like those of any other client, so actions retry them. */
  readonly api: ApiClient;
  /** The ground truth of a simulation, or what a real run has read from the store and has injected. */
  readonly state: ClusterState;
  /** Set only on real servers and agents. */
  readonly real?: RealFaults;
  /** Set only in simulation. */
  readonly cloud?: Cloud;
  /** Set only in a real run. Resolves when `state` has every write that was acknowledged before the call. */
  catchUp?(): Promise<void>;
  /** Records a part of the action as a step of its own. */
  record(action: string, hosts: readonly H[]): void;
  /** Fails the run, but lets it continue. */
  report(damage: Damage): void;
  /** Ends the run with an error from work that has outlived its step. */
  fail(error: unknown): void;
}

/** Injects the faults that act inside real hosts. */
export interface RealFaults {
  /**
   * Makes the hosts have the delays of the paths, and the state's `podNetwork` and `fullClaims`. The run calls it after each step.
   *
   * @throws ScenarioError if real hosts cannot have one of them
   */
  apply(): Promise<void>;
  /** Resets the connections of the paths, and returns their number. */
  resetConnections(paths: readonly TargetPath[]): Promise<number>;
  /** Sends SIGKILL to containers of one pod, and returns how many were still running. */
  killContainers(containers: readonly ContainerProcess[]): Promise<number>;
}

export interface SimulationContext extends OperatorContext<Host> {
  readonly world: World;
  readonly facts: FactSink;
  readonly store: StoreHosts;
  /** False in a store-only cluster, where `api` has no server. */
  readonly hasApi: boolean;
  readonly guests: GuestLookup;
  readonly pools: readonly NodePool[];
  readonly cloud: Cloud;
  readonly access: OpenAccess;
  /** The agents that have yet to join, and for which the timeline has no `join`. */
  readonly spares: ReadonlySet<string>;
  /** Validates and performs another action, as a step of its own. */
  perform(action: string, value: unknown): Promise<Performed>;
  /** Returns the present as the convergence rules see it. */
  snapshot(): Snapshot;
}

/** The result of an action. Unless the step is harmless, it must state the faults that outlast it, if only as `[]`. */
export type Performed<H = Host> = {
  /** The affected hosts, for the step's `as`. */
  readonly hosts: readonly H[];
  /** A step without effect makes the run incomplete. */
  readonly effect: Effect;
  /** Set if the step ends or prepares a fault, so that no client needs to run during it. */
  readonly isHarmless?: boolean;
  readonly faults?: readonly Fault[];
} & ({ readonly isHarmless: true } | { readonly faults: readonly Fault[] });

/**
 * An action that a timeline step can perform. To add one, create a file here and list it in action-registry.ts.
 * `Written` is the type of a value that matches its schema, and `Value` is what `prepare` makes of that.
 */
export type Action<Written = unknown, Value = Written> =
  | SimulatedAction<Written, Value>
  | PortableAction<Written, Value>
  | PartlyPortableAction<Written, Value>;

/** One role, or a list of them. */
export type Roles = Role | readonly Role[];

interface ActionBase<Written, Value> extends Declarations<Written, Value> {
  readonly name: string;
  /** Schema of the action's value. */
  readonly schema: Schema;
  /** Returns the roles named in a schema-valid value. Empty if the action does not target hosts. */
  roles(value: Written): readonly Role[];
  /** Keywords, such as `all`, that are accepted in place of a role. */
  readonly keywords?: readonly string[];
  /**
   * Validates the value beyond its schema, before the run starts. Returns an error message that continues a
   * sentence whose subject is the location in the scenario file.
   */
  check?(value: Written, known: ScenarioScope): string | undefined;
  /**
   * Like `check`, for an action whose `perform` needs more than the value as written. Returns the value that
   * `perform` receives. `locate` returns the file and line of a path within the value.
   */
  prepare?(value: Written, known: ScenarioScope, locate: (path: YamlPath) => string): Result<Value, string>;
  /** Whether the action uses the API, and so runs in the operation queue (sim/cluster/admin/operation-queue.ts). */
  readonly isOperation?: true;
}

/** An action that is only available in simulation. */
export interface SimulatedAction<Written, Value = Written> extends ActionBase<Written, Value> {
  readonly real?: undefined;
  /** Performs the action and resolves when it is complete. */
  perform(value: Value, context: SimulationContext): Performed | Promise<Performed>;
}

/**
 * How real processes are deployed: store members on one machine behind relays, or servers and agents on test
 * hosts.
 */
export type RealDeployment = 'relays' | 'hosts';

/** What a step can need of the machine. `shaping` delays packets, and `volumes` keeps the claims in memory. */
export type MachineFeature = 'nftables' | 'disk' | 'shaping' | 'resets' | 'volumes';

interface RealSupport<Value = unknown> {
  /**
   * Returns why the deployment does not support the value, in the format of `check`, or undefined if it does.
   */
  problem(value: Value, deployment: RealDeployment): string | undefined;
  /** Returns what the value needs on servers and agents that the machine or an ordinary user may lack. */
  needs?(value: Value): readonly MachineFeature[];
}

/** An action that works both in simulation and on real processes. */
export interface PortableAction<Written, Value = Written> extends ActionBase<Written, Value> {
  readonly real: RealSupport<Value>;
  perform<H extends TargetHost>(
    value: Value,
    context: OperatorContext<H>,
  ): Performed<H> | Promise<Performed<H>>;
}

/** An action that has a separate implementation for real processes, which may support only a subset. */
export interface PartlyPortableAction<Written, Value = Written> extends ActionBase<Written, Value> {
  readonly real: RealSupport<Value> & {
    perform<H extends TargetHost>(
      value: Value,
      context: OperatorContext<H>,
    ): Performed<H> | Promise<Performed<H>>;
  };
  perform(value: Value, context: SimulationContext): Performed | Promise<Performed>;
}

export function isPartlyPortable(
  action: PortableAction<unknown> | PartlyPortableAction<unknown>,
): action is PartlyPortableAction<unknown> {
  return 'perform' in action.real;
}

/** The `real` field of an action that every real deployment supports in full. */
export const supportedEverywhere: RealSupport = { problem: () => undefined };

/** The `real` field of an action that drops all packets of a path. */
export const blocksPaths: RealSupport = { ...supportedEverywhere, needs: () => ['nftables'] };

/** The `real` field of an action that needs servers and agents, and so is unavailable behind relays. */
export const supportedOnHosts: RealSupport = {
  problem: (_value, deployment) =>
    deployment === 'hosts'
      ? undefined
      : 'requires servers and agents; set `servers: 3` and `agents: 2` in cluster',
};

/** The fields that the actions which use the API have in common. */
export const operation = {
  isOperation: true,
  real: supportedOnHosts,
  touches: hostFault.touches,
  roles: (): readonly Role[] => [],
} as const;

export const podSelectorProperties = {
  pod: { type: 'string' },
  pods: labelsSchema,
  namespace: { type: 'string' },
  count: { type: 'integer', minimum: 1 },
} as const;

/** Matches a selector, for an action whose value can also be another map. */
export const selectorTest: Schema = {
  type: 'object',
  anyOf: selectorKeys.map((key) => ({ required: [key] })),
};

const roleDescription =
  "a role such as leader, follower[0], servers or agents, a host's name, a name given with `as`, or a selector such as {zone: a}";

export const roleSchema: Schema = { $ref: '#/definitions/role', description: roleDescription };
export const rolesSchema: Schema = { $ref: '#/definitions/roles', description: roleDescription };

/** The definitions that other schemas refer to. Inlined in every action, they would be slow to compile. */
export const schemaDefinitions: Schema = {
  role: either(
    { type: 'object' },
    objectSchema({ zone: { type: 'string' }, nodes: labelsSchema, ...podSelectorProperties }),
    { type: 'string', description: roleDescription },
  ),
  roles: either(
    { type: 'array' },
    { type: 'array', items: roleSchema, minItems: 1, description: 'one or more roles' },
    roleSchema,
  ),
};

/** A file or directory of manifests, or an inline object. */
export const manifestSchema: Schema = either(
  { type: 'object', required: ['file'] },
  objectSchema(
    {
      file: { type: 'string', minLength: 1, description: 'the path of a manifest or a directory' },
      namespace: { type: 'string', minLength: 1 },
      values: { type: 'array', items: { type: 'string' }, description: "a list of a chart's values files" },
      set: marked('values', {
        type: 'array',
        items: { type: 'string' },
        description: 'a list such as [replicas=3]',
      }),
      release: { type: 'string', minLength: 1 },
      upgrade: { type: 'boolean' },
      patches: { type: 'array', items: { type: 'object' }, description: 'a list of partial objects' },
      charts: { type: 'string', minLength: 1, description: 'the directory of the remote charts' },
      kubeVersion: { type: 'string', pattern: kubeVersionPattern, description: 'a version such as v1.37' },
    },
    ['file'],
  ),
  {
    type: 'object',
    description: '`file: manifests/hello.yaml`, or an object with apiVersion, kind and metadata',
  },
);

/** Normalizes a role or a list of roles to a list. */
export function rolesOf(value: Roles): readonly Role[] {
  return [value].flat();
}

/** Returns the hosts of a role or a list of roles, each of them once. */
export function hostsOf<H extends TargetHost>(
  value: Roles,
  context: Pick<TargetContext<H>, 'hosts'>,
): readonly H[] {
  return [...new Set(rolesOf(value).flatMap((role) => context.hosts(role)))];
}

/** Returns the effect of a fault that needs a running process. Call it before injecting the fault. */
export function processEffect(hosts: readonly TargetHost[]): Effect {
  return hosts.some(({ isUp }) => isUp) || 'no selected host was running';
}

/** Like `processEffect`, for a fault that also affects the containers of a host. */
export function powerEffect(hosts: readonly TargetHost[]): Effect {
  return hosts.some(({ isUp, hasPower = isUp }) => hasPower) || 'no selected host had power';
}
