/**
 * An extension adds a user's checkers, actions and workloads to a scenario. These types are the public subset
 * of the interfaces that the built-in ones use. They are shipped as they are, so this file imports nothing.
 */

/** The exports of an extension file, or an object in a scenario's `extensions`. Keys are the names in scenarios. */
export interface Extension {
  /** Each function creates the checker of one run. A scenario enables it in `expect.always`. */
  readonly checkers?: Readonly<Record<string, () => Checker>>;
  /** A scenario uses an action as a step: `{at: 5s, NAME: VALUE}`. */
  readonly actions?: Readonly<Record<string, Action>>;
  /** A scenario enables a workload with `workload: {NAME: VALUE}`. */
  readonly workloads?: Readonly<Record<string, Workload>>;
}

/**
 * Checks one property of a run, synchronously. To report a violation, a method returns a finding or throws.
 * It must not modify its arguments.
 */
export interface Checker {
  /** The types of the observations that it receives. Defaults to all. */
  readonly factTypes?: readonly Observation['type'][];
  observe?(observation: Observation, state: ClusterState): Finding | void;
  /** Called once, when the run has ended. */
  finish?(atMillis: number, state: ClusterState): Finding | void;
  /** If it is false at the end, the checker is reported as `not-exercised`. */
  readonly exercised?: boolean;
}

/** A message, or a message with the objects involved, such as `Pod default/web-0`. */
export type Finding = string | { readonly message: string; readonly objects?: readonly string[] } | undefined;

/** A fact about a run. `atMillis` is simulated time, and observations arrive in order. */
export type Observation = { readonly atMillis: number } & (
  | {
      /** A change in the store, even if no client has seen it. */
      readonly type: 'object-changed';
      readonly change: 'ADDED' | 'MODIFIED' | 'DELETED';
      readonly object: ApiObject;
      readonly previous?: ApiObject | undefined;
      /** The request that caused the change. Undefined for an API server's own writes. */
      readonly request?: { readonly user: string; readonly host: string; readonly verb: string } | undefined;
      readonly revision: number;
    }
  | {
      readonly type: 'container-changed';
      readonly change: 'started' | 'readiness' | 'ended';
      readonly process: ContainerProcess;
    }
  /** The Raft role or term of a store member changed. */
  | { readonly type: 'role-changed'; readonly member: string; readonly role: string; readonly term: number }
  /** Arrives every 250 ms in runs with API servers, for checkers that have deadlines. */
  | { readonly type: 'tick' }
  /** An action or workload called `report`. */
  | { readonly type: 'reported'; readonly name: string; readonly value: unknown }
);

/** The true state of a run, whatever the API servers and their clients currently see. */
export interface ClusterState {
  /** Returns the objects of a kind, in order of creation. The core API group is ''. */
  list<T = ApiObject>(kind: GroupKind): readonly T[];
  get<T = ApiObject>(kind: GroupKind, namespace: string | undefined, name: string): T | undefined;
  byUid(uid: string): ApiObject | undefined;
  all(): Iterable<ApiObject>;
  /** Returns the running containers of one pod, or of all pods. */
  containers(podUid?: string): readonly ContainerProcess[];
}

export interface GroupKind {
  readonly group: string;
  readonly kind: string;
}

export interface ApiObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly uid: string;
    readonly resourceVersion: string;
    readonly generation?: number;
    readonly deletionTimestamp?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
    readonly finalizers?: readonly string[];
    readonly ownerReferences?: readonly {
      readonly kind: string;
      readonly name: string;
      readonly uid: string;
    }[];
  };
  readonly spec?: Readonly<Record<string, unknown>>;
  readonly status?: Readonly<Record<string, unknown>>;
  readonly data?: Readonly<Record<string, string>>;
}

export interface ContainerProcess {
  readonly node: string;
  readonly namespace: string;
  readonly pod: string;
  readonly podUid: string;
  readonly container: string;
  /** Whether it would pass a readiness probe now. */
  readonly ready: boolean;
}

/** The validation of an action's or workload's value, before the run. */
export interface Validated<Value> {
  /** A JSON Schema (draft 7). Errors quote its `description` as the expected value. Defaults to any value. */
  readonly schema?: Readonly<Record<string, unknown>>;
  /** Returns what is wrong with a value that matches the schema. */
  check?(value: Value): string | undefined;
}

export interface Action<Value = unknown> extends Validated<Value> {
  /** Returns the targets that the value names, so that they are validated and the step can have `as`. */
  roles?(value: Value): readonly Role[];
  /**
   * Marks an action that uses the API. Its step then accepts `wait` and `timeout`, and does not block later
   * steps while faults delay it.
   */
  readonly isOperation?: boolean;
  /** Performs the step. It may return the affected hosts, for `as`. An exception fails the run. */
  perform(value: Value, context: ActionContext): readonly Host[] | void | Promise<readonly Host[] | void>;
}

/** A target as in a scenario file: `leader`, `agent-1`, `{zone: 'a'}`, `{pod: 'db-0'}`. */
export type Role = string | Readonly<Record<string, unknown>>;

/** Names a running container. `container` defaults to the pod's first, and `namespace` to `default`. */
export type ContainerName = Pick<ContainerProcess, 'pod'> &
  Partial<Pick<ContainerProcess, 'namespace' | 'container'>>;

export interface ServiceRequest {
  readonly service: string;
  /** Defaults to the sender's namespace, or to `default`. */
  readonly namespace?: string;
  /** The number or name of a port of the Service. Defaults to its first. */
  readonly port?: number | string;
  /** The container that sends it. Without one, it enters the cluster at a node that has power. */
  readonly from?: ContainerName;
  /**
   * Sends it as a request of the client in `workload.service` that has this Service and `via`. It takes that client's
   * hops, timeout and retries, by default its URL, and counts in its availability. Other requests are not measured.
   */
  readonly via?: 'proxy' | 'ingress' | 'load-balancer';
  readonly method?: string;
  readonly path?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  /** Defaults to 1000. */
  readonly timeoutMillis?: number;
}

export interface ServiceResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

/** What both actions and workloads can do to the application. */
export interface ClusterAccess {
  /** Sends an HTTP request. Rejects with an error named `NetworkError` if there is no response. */
  request(request: ServiceRequest): Promise<ServiceResponse>;
  /**
   * Makes a probe pass or fail until the container exits, or until `passes` is undefined. A probe of a closed port
   * always fails. As with a behaviour's `fail`, requests fail together with the probe.
   */
  setProbe(
    container: ContainerName,
    probe: 'startup' | 'readiness' | 'liveness',
    passes: boolean | undefined,
  ): void;
  /** Adds a link to the chain that explains a failed run. */
  explain(text: string): void;
}

export interface ActionContext extends ClusterAccess {
  /**
   * Performs any action of a timeline, as in `perform('scale', {deployment: 'web', replicas: 3})`, and resolves with the
   * affected hosts. Rejects if a scenario file could not have this step, or if the step fails.
   */
  perform(action: string, value: unknown): Promise<readonly Host[]>;
  /** Returns the hosts that have a role now. If there is none, the step fails, or is skipped by `else: skip`. */
  hosts(role: Role): readonly Host[];
  readonly world: World;
  readonly state: ClusterState;
  /** The client of the cluster's administrator. */
  readonly api: ApiClient;
  readonly random: Random;
  sleep(millis: number): Promise<void>;
  /** Repeats API calls after conflicts and while the API is unavailable, until the step's `timeout`. */
  retry<T>(attempt: () => Promise<T>): Promise<T>;
  /** Adds a notice to the result. */
  notice(text: string): void;
  /**
   * Reports that the step took effect, which is the default, or the reason why it did not, which makes the run
   * incomplete. A function is called when the run has ended.
   */
  effect(effect: true | string | (() => true | string)): void;
  /** Sends a `reported` observation to the checkers. */
  report(name: string, value?: unknown): void;
}

export interface Host {
  readonly name: string;
  readonly isUp: boolean;
  /** Cuts the host's power. */
  crash(): void;
  /** Sends SIGKILL to the host's main process. */
  kill(): void;
  /** Boots the host. An agent with `joined: false` then joins, unless the timeline has a `join` for it. */
  restart(): void;
  pause(forMillis: number): void;
}

export interface World {
  /** The simulated milliseconds since the start of the run. */
  readonly now: number;
  cut(a: Host, b: Host): void;
  heal(a: Host, b: Host): void;
  /** Cuts every link between a host in `group` and a host outside it. */
  partition(group: readonly Host[]): void;
  healAll(): void;
}

export interface Workload<Value = unknown> extends Validated<Value> {
  /** Returns the clients of one run. */
  actors(value: Value): readonly Actor[];
}

/** A client on a host of its own. It is a cluster administrator. */
export interface Actor {
  /** Lowercase letters, digits and dashes. Its host is named `WORKLOAD.NAME`. */
  readonly name: string;
  /** Runs until `context.stopped()`. An exception fails the run, so catch those that faults cause. */
  run(platform: Platform, context: WorkloadContext): Promise<void>;
}

export interface Platform {
  readonly hostname: string;
  readonly clock: {
    wallMillis(): number;
    monotonicMillis(): number;
    sleep(millis: number): Promise<unknown>;
  };
  readonly random: Random;
  /** Writes to the run's log. */
  readonly logger: Record<
    'info' | 'warn' | 'error',
    (message: string, fields?: Readonly<Record<string, string | number | boolean>>) => void
  >;
}

export interface WorkloadContext extends ClusterAccess {
  /** Reports whether the scenario's `duration` has passed. */
  stopped(): boolean;
  readonly api: ApiClient;
  /** A client of the store. The built-in checkers, such as `linearizable`, see its operations. */
  readonly store: StoreClient;
  /** Sends a `reported` observation to the checkers. */
  report(name: string, value?: unknown): void;
}

export interface Random {
  /** Returns an integer from 0 to `bound` - 1. */
  integer(bound: number): number;
  /** Returns a number from 0 to 1, exclusive. */
  float(): number;
}

export interface StoreClient {
  /** Returns a value that is unique within the run. The checkers require that of all written values. */
  newValue(): string;
  /** Performs one operation at a time. Resolves with undefined if no member was reachable. */
  perform(operation: StoreOperation): Promise<StoreOutcome | undefined>;
}

export type StoreOperation =
  | { readonly type: 'get' | 'delete'; readonly key: string }
  | { readonly type: 'put'; readonly key: string; readonly value: string }
  /** Puts `to` if the key's value is `from`. An undefined `from` requires that the key does not exist. */
  | { readonly type: 'cas'; readonly key: string; readonly from: string | undefined; readonly to: string };

/** With `unknown`, the operation may have taken effect or may do so later. With `refused`, it had no effect. */
export type StoreOutcome =
  | { readonly type: 'unknown' | 'refused' }
  | { readonly type: 'got'; readonly revision: number; readonly value: string | undefined }
  | { readonly type: 'put' | 'deleted'; readonly revision: number }
  | { readonly type: 'cas'; readonly revision: number; readonly succeeded: boolean };

/** A call rejects with an error named `ApiError`, which has the Status's `code` and `reason`, or `NetworkError`. */
export interface ApiClient {
  resource<T = ApiObject>(resource: Resource): ResourceClient<T>;
}

export interface Resource extends GroupKind {
  readonly version: string;
  /** The plural name, such as `configmaps`. */
  readonly resource: string;
  readonly namespaced: boolean;
}

export interface ResourceClient<T> {
  get(name: string, namespace?: string): Promise<T>;
  list(options?: {
    readonly namespace?: string;
    readonly labelSelector?: string;
  }): Promise<{ readonly items: readonly T[]; readonly metadata: { readonly resourceVersion: string } }>;
  watch(options: {
    readonly namespace?: string;
    readonly resourceVersion: string;
    readonly timeoutSeconds?: number;
  }): AsyncIterable<{ readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK'; readonly object: T }>;
  create(object: object, namespace?: string): Promise<T>;
  update(object: T): Promise<T>;
  updateStatus(object: T): Promise<T>;
  patch(
    name: string,
    patch: unknown,
    options: {
      readonly type: 'merge' | 'json' | 'strategic' | 'apply';
      readonly namespace?: string;
      readonly subresource?: string;
      readonly fieldManager?: string;
    },
  ): Promise<T>;
  delete(name: string, options?: { readonly namespace?: string }): Promise<void>;
}
