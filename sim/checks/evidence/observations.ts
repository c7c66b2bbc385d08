/**
 * sim/checks/evidence decides whether the faults of a real run have tested its application. It reads only what the run
 * has observed (sim/live/evidence). Pods are named by their UIDs, and times are those of the timeline.
 */

export interface Interval {
  readonly fromMillis: number;
  readonly untilMillis: number;
}

/** Packets between two pods. An end is undefined if it is a host. */
export interface Flow {
  readonly from: string | undefined;
  readonly to: string | undefined;
  readonly packets: number;
}

/** A step that may have disturbed the application. It lasts until its links are healed, or until the application has settled. */
export interface ObservedFault extends Interval {
  /** The position of its step in the timeline. */
  readonly index: number;
  readonly action: string;
  readonly line: number;
  /** `links` acts only on packets. An `operation` uses the API, and a `command` may be a mere check. */
  readonly kind: 'links' | 'hosts' | 'operation' | 'command';
  /** The hosts that its step names, if any. */
  readonly hosts: readonly string[];
  /** The packets that were sent over its links, or to and from its hosts while those were unavailable. */
  readonly flows: readonly Flow[];
}

/** A container has ended, was paused or has lost its disk or its network. Or a pod was created. */
export interface ProcessEvent {
  readonly atMillis: number;
  readonly pod: string;
  readonly node: string;
  /** As POD/CONTAINER, by their names. A creation has none. */
  readonly container?: string;
  /** The UID of the claim that is full. */
  readonly claim?: string;
  readonly isCreation?: true;
  /** Set if only the traffic with these pods is affected. */
  readonly peers?: readonly string[];
}

export interface ObservedClient {
  /** The name of its workload among the scenario's items. */
  readonly workload: string;
  readonly name: string;
  /** Undefined for the client of a Service. */
  readonly podUid?: string;
  readonly commands: readonly {
    readonly invokedMillis: number;
    readonly completedMillis: number;
    readonly error?: string;
  }[];
}

export interface Observations {
  readonly faults: readonly ObservedFault[];
  readonly events: readonly ProcessEvent[];
  readonly clients: readonly ObservedClient[];
  /** The times in which all containers of each pod ran. */
  readonly uptimes: ReadonlyMap<string, readonly Interval[]>;
  /** The backends of the Services that have a client. */
  readonly backends: readonly string[];
  /** Two pods that have exchanged packets, or a pod with its workload or with a shared volume. */
  readonly ties: readonly (readonly [string, string])[];
  /** A pod, and one to which it has opened a TCP connection. */
  readonly connections: readonly (readonly [string, string])[];
  /** Whether the scenario also has a workload for the store or the API, which a fault of the servers tests. */
  readonly testsServers: boolean;
  readonly servers: readonly string[];
}
