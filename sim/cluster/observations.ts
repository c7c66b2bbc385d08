import type { ApiObject, WatchEvent } from '../../src/api/types/meta.ts';
import type { Member } from '../../src/etcd/member/member.ts';
import type { ObservedStartup } from '../../src/etcd/member/observer.ts';
import type { Request, RequestAuth } from '../../src/etcd/member/request.ts';
import type { Event, KeyRange, LeaseId } from '../../src/mvcc/types.ts';
import type { HttpRequest } from '../../src/platform/http.ts';
import type { ProxyTableChange } from '../../src/proxy/proxy-table.ts';
import type { Message } from '../../src/raft/messages.ts';
import type {
  ConfState,
  Entry,
  HardState,
  Index,
  MemberId,
  Role,
  SnapshotMetadata,
  Term,
} from '../../src/raft/types.ts';
import type { LogLine } from '../engine/core/logger.ts';
import type { KvOperation, KvOutcome } from './kv-history.ts';
import type { ApiRequest } from './api-request.ts';
import type { ClusterHealth } from './cluster-health.ts';
import type { ClusterModel } from './cluster-model.ts';
import { ClusterState, type ContainerProcess } from './cluster-state.ts';
import type { Contacts } from './contacts.ts';
import type { ApplicationReport } from './service-report.ts';
import type { Violation } from './violation.ts';
import type { BackupFact } from './backup/backup-facts.ts';
import type { VolumeFact } from './cloud/volume-facts.ts';
import type { StoreCallFact } from './store-calls.ts';
import type { TrustFact } from './credentials/trust-facts.ts';

export type { InvolvedOperation } from './involved-operation.ts';
export type { Violation } from './violation.ts';

/**
 * A fact about a run, as delivered to checkers. Observing never changes the cluster's behaviour. `atMillis`
 * is virtual time, and observations arrive in the order in which they happened.
 */
export type Observation = { readonly atMillis: number } & Fact;

export type Fact =
  | MemberFact
  | ClientFact
  | ApiFact
  | ControllerFact
  | WatchFact
  | LeaseFact
  | ExclusionFact
  | ClusterFact
  | BackupFact
  | TrustFact
  | StoreCallFact
  | SecretFact
  | VolumeFact
  | ClockFact
  | ExtensionFact;

/** A fault has set the rate of a host's clock, relative to real time. */
export interface ClockFact {
  readonly type: 'clock-rate-set';
  readonly rate: number;
}

/** What an extension's action or workload reports to its checkers. */
export interface ExtensionFact {
  readonly type: 'reported';
  readonly name: string;
  readonly value: unknown;
}

/** Facts about store members. */
export type MemberFact =
  /** A member's role or term changed. */
  | {
      readonly type: 'role-changed';
      readonly member: MemberId;
      readonly role: Role;
      readonly term: Term;
      readonly leader: MemberId;
    }
  /** The process of a member ended, or its host lost power. */
  | { readonly type: 'member-stopped'; readonly member: MemberId }
  /** A fault damaged the newest write in the log of a stopped member. */
  | { readonly type: 'log-damaged'; readonly member: MemberId }
  /** A member started with this log from its disk. It replaces everything known about the member's log. */
  | ({ readonly type: 'log-opened'; readonly member: MemberId } & ObservedStartup)
  /** A leader appended entries to its log. They are not durable yet. */
  | { readonly type: 'entries-appended'; readonly member: MemberId; readonly entries: readonly Entry[] }
  /** Log entries became durable. They replace the log from the first entry's index onwards. */
  | { readonly type: 'entries-saved'; readonly member: MemberId; readonly entries: readonly Entry[] }
  /** The term, vote and commit index became durable. */
  | { readonly type: 'hard-state-saved'; readonly member: MemberId; readonly hardState: HardState }
  /** A snapshot from the leader became durable. It replaces the whole log. */
  | { readonly type: 'snapshot-saved'; readonly member: MemberId; readonly metadata: SnapshotMetadata }
  /** The durable log starts after `index` from now on. `durableApplied` is the applied index on the disk. */
  | {
      readonly type: 'log-compacted';
      readonly member: MemberId;
      readonly index: Index;
      readonly durableApplied: number;
    }
  /** What an undamaged disk holds when its member starts. The member's `log-opened` follows. */
  | {
      readonly type: 'disk-read';
      readonly member: MemberId;
      readonly hardState: HardState | undefined;
      readonly lastIndex: Index;
      readonly lastTerm: Term;
    }
  /** What an undamaged disk holds after log segments were removed. The log has no gap up to `completeIndex`. */
  | {
      readonly type: 'segments-removed';
      readonly member: MemberId;
      readonly hardState: HardState | undefined;
      readonly completeIndex: Index;
    }
  /** The leader with the highest term, every `tickMillis`. `retentionMillis` is that of periodic compaction. */
  | {
      readonly type: 'leader-sampled';
      readonly leader: Member;
      readonly clockRate: number;
      readonly retentionMillis: number | undefined;
    }
  /** A member sent a Raft message. */
  | { readonly type: 'message-sent'; readonly member: MemberId; readonly message: Message }
  /** An entry was applied. `revision` and `confState` are the store revision and configuration after it. */
  | {
      readonly type: 'entry-applied';
      readonly member: MemberId;
      readonly entry: Entry;
      readonly revision: number;
      readonly confState?: ConfState;
    }
  /** A periodic hash of a member's store, taken after an entry. */
  | {
      readonly type: 'state-hashed';
      readonly member: MemberId;
      readonly index: Index;
      readonly hash: string;
      readonly revision: number;
    }
  /** A periodic HashKV of a member at its newest revision. */
  | {
      readonly type: 'kv-hashed';
      readonly member: MemberId;
      readonly revision: number;
      readonly compactRevision: number;
      readonly hash: number;
    }
  | {
      readonly type: 'snapshot-installed';
      readonly member: MemberId;
      readonly index: Index;
      readonly hash: string;
      readonly revision: number;
    }
  /** One revision of the store's actual history, reported by the first member to apply it. */
  | {
      readonly type: 'revision-applied';
      readonly member: MemberId;
      readonly revision: number;
      readonly events: readonly Event[];
    }
  /** A request in the log, reported once by the first member to apply it. `events` are its changes. */
  | {
      readonly type: 'request-applied';
      readonly member: MemberId;
      readonly index: Index;
      readonly request: Request;
      readonly auth: RequestAuth | undefined;
      readonly events: readonly Event[];
      readonly revision: number;
    };

/** Facts about the store's clients. */
export type ClientFact =
  /** A client sent an operation. Each client has at most one outstanding. */
  | {
      readonly type: 'client-call';
      readonly client: string;
      readonly operation: KvOperation;
      /** The member that the operation was sent to. */
      readonly node?: string;
      /** Identifies one connection to one member. */
      readonly connection?: string;
      /** The username that the client authenticated with. */
      readonly user?: string;
    }
  | { readonly type: 'client-return'; readonly client: string; readonly outcome: KvOutcome }
  /** A client took a snapshot with this revision and contents. */
  | {
      readonly type: 'snapshot-taken';
      readonly client: string;
      readonly revision: number;
      readonly pairs: ReadonlyMap<string, { readonly value: string; readonly modRevision: number }>;
    };

/** Facts about API clients that use the ConfigMaps of a namespace. */
export type ApiFact =
  /** A client's write was acknowledged at this revision. */
  | { readonly type: 'api-wrote'; readonly client: string; readonly revision: number }
  /**
   * A client is about to list. It accepts any revision from `atLeast` on, or requires the newest if that is
   * undefined.
   */
  | { readonly type: 'api-list-started'; readonly client: string; readonly atLeast: number | undefined }
  /** A client's view after a list or a watch event: resourceVersions by name. */
  | {
      readonly type: 'api-seen';
      readonly client: string;
      readonly how: 'list' | 'watch';
      readonly namespace: string;
      readonly revision: number;
      readonly objects: ReadonlyMap<string, number>;
    };

/** A step of the `api` workload's controller. `clockMillis` is its host's monotonic time. */
export interface ControllerFact {
  readonly type: 'controller-stepped';
  readonly client: string;
  readonly clockMillis: number;
  readonly step:
    | {
        readonly type: 'cached';
        readonly namespace: string;
        readonly revision: number;
        readonly objects: readonly ApiObject[];
      }
    | {
        readonly type: 'notified';
        readonly key: string;
        readonly before: ApiObject | undefined;
        readonly after: ApiObject | undefined;
      }
    | { readonly type: 'queued'; readonly key: string; readonly delayMillis: number }
    | { readonly type: 'started' | 'finished'; readonly key: string }
    | { readonly type: 'polled' };
}

/** A query to a node's DNS server for the A records of the Service `NAME.NAMESPACE`. */
interface ServiceQuery {
  readonly node: string;
  readonly service: string;
}

/** Facts about the clients of the `secrets` workload. */
type SecretFact = { readonly client: string; readonly name: string } & (
  | { readonly type: 'secret-read'; readonly revision: number; readonly data: unknown }
  | { readonly type: 'secret-request-failed'; readonly message: string }
);

export type WatchFact =
  /**
   * A watch was created. It will deliver the changes in `range` with revisions above `afterRevision`,
   * including previous values if `prevKv` is set. `stream` identifies a series of watches in which each
   * resumes from the last.
   */
  | {
      readonly type: 'watch-started';
      readonly watch: string;
      readonly range: KeyRange;
      readonly afterRevision: number;
      readonly prevKv?: boolean;
      readonly filters?: readonly ('no-put' | 'no-delete')[];
      readonly stream?: string;
    }
  | {
      readonly type: 'watch-events';
      readonly watch: string;
      readonly events: readonly Event[];
      readonly revision: number;
    }
  /** The watch's member has had enough time to deliver the events up to `revision`, and a requested progress. */
  | {
      readonly type: 'watch-due';
      readonly watch: string;
      readonly lacksProgress?: boolean;
      readonly revision: number;
    }
  | { readonly type: 'watch-progress'; readonly watch: string; readonly revision: number }
  /**
   * A watch ended. If `compactRevision` is set, its start revision was compacted and the client resumes from
   * there.
   */
  | { readonly type: 'watch-ended'; readonly watch: string; readonly compactRevision?: number };

/** Lease calls as seen by clients. Each client has at most one outstanding. */
export type LeaseFact =
  | {
      readonly type: 'lease-call';
      readonly client: string;
      readonly call: 'grant' | 'keep-alive' | 'revoke';
      /** For a grant, the requested ID, or 0n to let the store choose. */
      readonly lease: LeaseId;
    }
  | {
      readonly type: 'lease-return';
      readonly client: string;
      /**
       * `ttlSeconds` is the TTL of a successful grant or renewal. 0 means that the lease was reported as not
       * found.
       */
      readonly outcome:
        | { readonly type: 'granted'; readonly lease: LeaseId; readonly ttlSeconds: number }
        | { readonly type: 'renewed'; readonly ttlSeconds: number }
        | { readonly type: 'revoked' }
        | { readonly type: 'refused' }
        | { readonly type: 'unknown' };
    };

/** Facts about locks and elections. An election's winner holds the lock with the election's name. */
export type ExclusionFact =
  /** `holder` acquired `lock`. `fence` is the revision that serves as its fencing token. */
  | {
      readonly type: 'lock-acquired';
      readonly lock: string;
      readonly holder: string;
      readonly key: string;
      readonly fence: number;
    }
  /** The holder is releasing the lock. This is reported before its request to the store. */
  | { readonly type: 'lock-released'; readonly lock: string; readonly holder: string };

/** Facts about the Kubernetes layer. */
export type ClusterFact =
  /** An API object changed. Changes are reported in the store's order. */
  | {
      readonly type: 'object-changed';
      readonly change: Exclude<WatchEvent<ApiObject>['type'], 'BOOKMARK'>;
      readonly object: ApiObject;
      /** The version that this change replaces. The bus sets it. */
      previous?: ApiObject | undefined;
      /** The request that caused the change. Undefined for an API server's own writes and in real runs. */
      request?: ApiRequest | undefined;
      readonly revision: number;
    }
  /** A container process started, ended, or changed its readiness. */
  | {
      readonly type: 'container-changed';
      readonly change: 'started' | 'readiness' | 'ended';
      readonly process: ContainerProcess;
    }
  /** The results of the `service` and `health` workloads, emitted once at the end of a complete run. */
  | ({ readonly type: 'services-measured' } & ApplicationReport)
  /** A kubelet started or signalled a container's process. */
  | {
      readonly type: 'container-handled';
      readonly action: 'start' | 'stop' | 'kill';
      readonly process: ContainerProcess;
      /** Undefined on the host's network. */
      readonly podIp: string | undefined;
    }
  /** An API request ended for its client, with a response unless `status` is undefined. Watches and heartbeats are omitted. */
  | {
      readonly type: 'request-ended';
      readonly host?: string;
      /** The number of commands that the sender was serving, if it is known. */
      readonly commands?: number;
      readonly guest?: string | undefined;
      readonly user: string;
      readonly method: string;
      readonly path: string;
      readonly status: number | undefined;
    }
  /** A Warning event about the object with this UID was created or repeated. */
  | {
      readonly type: 'warning-stored';
      readonly uid: string;
      readonly reason: string;
      readonly message: string;
    }
  /** A component logged a line, at any level. */
  | { readonly type: 'logged'; readonly line: LogLine }
  /** Emitted every `tickMillis` in runs with API servers, for checkers that have deadlines. */
  | { readonly type: 'tick' }
  /** `ClusterState.pausedNodes` has changed. */
  | { readonly type: 'pauses-changed' }
  /** Follows every `tick`. */
  | {
      readonly type: 'health-sampled';
      readonly health: ClusterHealth;
      readonly model: ClusterModel;
      readonly contacts?: Contacts;
    }
  /** The scenario's own expectations are met, and the run continues until the cluster has converged. */
  | { readonly type: 'settle-started'; readonly model: ClusterModel }
  /** The scheduler on `host` requested a binding. `guestRequest` is set if it is a guest. */
  | {
      readonly type: 'binding-sent';
      readonly host: string;
      readonly podUid: string;
      readonly node: string;
      readonly guestRequest?: ApiRequest;
    }
  /** The scheduler received an error for a binding, which may still take effect. */
  | { readonly type: 'binding-failed'; readonly podUid: string }
  /** The scheduler sent the status of a pod that it cannot place or that it preempts. */
  | { readonly type: 'pod-rejected'; readonly podUid: string }
  | { readonly type: 'dns-queried'; readonly query: ServiceQuery }
  /** `addresses` is undefined for SERVFAIL. */
  | {
      readonly type: 'dns-answered';
      readonly query: ServiceQuery;
      readonly addresses: readonly string[] | undefined;
    }
  /** A request reached an API server. */
  | { readonly type: 'api-received'; readonly request: HttpRequest }
  /** An API server sent a JSON response or one event of a watch. `read` parses it. */
  | {
      readonly type: 'api-responded';
      readonly server: string;
      readonly request: HttpRequest;
      readonly status: number;
      readonly read: () => unknown;
    }
  /** A node's service proxy started, applied a change of its rules, or stopped. */
  | {
      readonly type: 'proxy-changed';
      readonly node: string;
      readonly change: 'started' | ProxyTableChange | 'stopped';
      /** Returns the end of the node's latest pause. */
      readonly pausedUntilMillis: () => number;
      /** Reports whether the proxy's process still exists. */
      readonly isAlive: () => boolean;
    }
  /** An agent reset its node's connections to a pod. */
  | { readonly type: 'connections-reset'; readonly node: string; readonly podIp: string }
  /** A component passed a cache to `Platform.inspect`. `isAlive` reports whether its process still exists. */
  | {
      readonly type: 'cache-created';
      readonly host: string;
      readonly cache: unknown;
      readonly isAlive: () => boolean;
    }
  /** An API server listed from the store instead of from its watch cache. */
  | { readonly type: 'store-listed'; readonly server: string }
  /** An informer's cache received this version, from a new list if `relisted` is set. */
  | {
      readonly type: 'cache-moved';
      readonly cache: string;
      /** Set for the caches of drydock's own components. `cache` is only their key and their name in messages. */
      readonly informer?: { readonly host: string; readonly component: string; readonly resource: string };
      readonly resourceVersion: number;
      readonly relisted: boolean;
      /** When the list was requested. It is set for the first page only. */
      readonly listedAtMillis?: number;
    };

/** A fact whose timestamp can be assigned. */
type Stamped = { atMillis: number } & Fact;

export type FactType = Fact['type'];

/** The interval between `tick` facts. */
export const tickMillis = 250;

/** Checks one property, using its own state. It receives no more observations after its first violation. */
export interface Checker {
  readonly name: string;
  /** The fact types that it observes, so that other facts cost nothing. If unset, it observes all. */
  readonly factTypes?: readonly FactType[];
  /** Processes one observation, and returns a violation as soon as one is certain. */
  observe(observation: Observation, state: ClusterState): Violation | undefined;
  /** Performs the checks that need the complete run. */
  finish?(atMillis: number, state: ClusterState): Violation | undefined;
  /** Whether the run contained anything that could have violated the property. */
  readonly exercised?: boolean;
}

/** Receives the facts of a run. */
export interface FactSink {
  emit(fact: Fact): void;
}

/** Delivers each fact to the checkers that observe its type, and collects their violations. */
export class ObservationBus implements FactSink {
  readonly state = new ClusterState();
  readonly #now: () => number;
  readonly checkers: Checker[];
  readonly #subscribers = new Map<FactType, readonly Checker[]>();
  readonly #violations: Violation[] = [];
  readonly #silenced = new Set<Checker>();

  /** `now` returns the current virtual time. */
  constructor(now: () => number, checkers: readonly Checker[]) {
    this.#now = now;
    this.checkers = [...checkers];
  }

  /** Adds checkers during a run. They first observe each existing object as a creation. */
  add(checkers: readonly Checker[]): void {
    this.checkers.push(...checkers);
    this.#subscribers.clear();
    for (const checker of checkers.filter((one) => one.factTypes?.includes('object-changed')))
      for (const { metadata } of this.state.all()) {
        const version = this.state.history.track(metadata.uid)!.at(-1)!;
        this.#record(
          checker,
          checker.observe({ ...version, type: 'object-changed', change: 'ADDED' }, this.state),
        );
      }
  }

  get violations(): readonly Violation[] {
    return this.#violations;
  }

  /** Reports whether any checker observes this fact type, so that callers can skip computing it. */
  wants(type: FactType): boolean {
    return this.#subscribersOf(type).length > 0;
  }

  get nowMillis(): number {
    return this.#now();
  }

  /** Timestamps and delivers a fact. It takes ownership of the object. */
  emit(fact: Fact): void {
    // Modify the fact in place, because copying it would cost more than most checkers.
    const observation = fact as Stamped;
    observation.atMillis = this.#now();
    const { atMillis } = observation;
    if (fact.type === 'object-changed') {
      const { object, revision, request } = fact;
      const isRemoval = fact.change === 'DELETED';
      fact.previous = this.state.applyObject(object, isRemoval, revision);
      this.state.history.addVersion({ object, isRemoval, revision, atMillis, request });
    } else if (fact.type === 'cache-moved')
      this.state.history.addPosition(fact.cache, fact.resourceVersion, fact.relisted, atMillis);
    else if (fact.type === 'container-changed')
      this.state.applyContainer(fact.process, fact.change === 'ended');
    else if (fact.type === 'request-ended')
      this.state.applyResponse(fact.method, fact.path, fact.status ?? 0, atMillis);
    else if (fact.type === 'health-sampled' && fact.contacts)
      this.state.contacts.add(fact.contacts, atMillis);
    if (fact.type === 'request-ended')
      this.state.failedWrites.requestEnded(fact.user, fact.path, fact.status, atMillis);
    this.deliver(observation);
  }

  /**
   * Delivers a fact that already has its timestamp. Hot paths use this so that the object does not change
   * shape.
   */
  deliver(observation: Observation): void {
    for (const checker of this.#subscribersOf(observation.type)) {
      const violation = checker.observe(observation, this.state);
      if (violation !== undefined) this.#record(checker, violation, locationOf(observation));
    }
  }

  /** Runs the checkers' final checks and returns all violations of the run. */
  finish(): readonly Violation[] {
    for (const checker of this.checkers) {
      if (!this.#silenced.has(checker)) this.#record(checker, checker.finish?.(this.#now(), this.state));
    }
    return this.#violations;
  }

  #subscribersOf(type: FactType): readonly Checker[] {
    let subscribers = this.#subscribers.get(type);
    if (subscribers === undefined) {
      subscribers = this.checkers.filter(
        (one) => !this.#silenced.has(one) && (one.factTypes?.includes(type) ?? true),
      );
      this.#subscribers.set(type, subscribers);
    }
    return subscribers;
  }

  #record(checker: Checker, violation: Violation | undefined, where?: string): void {
    if (violation === undefined) return;
    this.#violations.push(where === undefined ? violation : { where, ...violation });
    this.#silenced.add(checker);
    this.#subscribers.clear();
  }
}

function locationOf(observation: Observation): string | undefined {
  if ('member' in observation) return observation.member;
  if ('client' in observation) return observation.client;
  return 'watch' in observation ? observation.watch : undefined;
}
