import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { MemberId } from '../../../src/raft/types.ts';
import type { FaultTarget, TargetHost } from '../../engine/fault-target.ts';
import type { Host } from '../../engine/host.ts';
import type { KvOperation, KvOutcome } from '../../cluster/kv-history.ts';
import type { PacketListener } from '../../engine/network/packet-tap.ts';
import type { Checker, Observation } from '../../cluster/observations.ts';
import type { SimulationReport } from '../report.ts';
import type { StoreHosts } from '../../cluster/store-hosts.ts';
import type { World } from '../../engine/world.ts';
import { actorOf, type ApiRequest } from '../../cluster/api-request.ts';
import { objectLabel, type ClusterState } from '../../cluster/cluster-state.ts';
import { messageText } from './message-text.ts';
import { summarize, type ObjectSummary } from './object-summary.ts';
import type {
  RecordedCache,
  RecordedCall,
  RecordedHost,
  RecordedLog,
  RecordedMessage,
  RecordedObject,
  RecordedPod,
  RecordedPower,
  RecordedProgress,
  RecordedRole,
  RecordedStep,
  RecordedWatch,
  Recording,
} from './recording.ts';
import { isAgent } from '../../cluster/roles.ts';
import type { Fault } from '../actions/fault.ts';

/** Maximum number of records of each kind, which keeps the HTML page usable. */
const recordsMax = 200_000;
/** Maximum number of entry terms recorded per append. */
const termsMax = 2000;

type Writable<T> = { -readonly [K in keyof T]: T[K] };

type RecordedWorld = Pick<FaultTarget, 'now' | 'hosts'>;

/** What a recorder needs to know about the hosts. */
interface HostFacts {
  nameOf(member: MemberId): string;
  isAgent(host: TargetHost): boolean;
  /** Whether a server's member reports that it has opened its log. */
  reportsBoots(): boolean;
  /** Only a simulation can inspect a member. */
  progressOf?(host: TargetHost): Omit<RecordedProgress, 'at' | 'host'> | undefined;
}

/** Returns the recorder of a simulation, which also sees its packets. `store` is not called until the world is set up. */
export function recordWorld(world: World, store: () => StoreHosts, scenario: string): Recorder {
  const facts: HostFacts = {
    nameOf: (member) => store().nameOf(member),
    isAgent: (host) => isAgent(host as Host),
    reportsBoots: () => !store().isLean,
    progressOf(host) {
      const member = store().member(host as Host);
      if (member === undefined) return undefined;
      const { raftIndex: last, revision } = member.status();
      return { last, committed: member.committed, applied: member.applied, revision };
    },
  };
  return (world.fabric.tap.listener = new Recorder(world, facts, scenario));
}

/** Records a run's observations and packets for the viewer. Recording does not change the trace hash. */
export class Recorder implements Checker, PacketListener {
  readonly name = 'recorder';
  readonly #world: RecordedWorld;
  readonly #facts: HostFacts;
  readonly #scenario: string;
  readonly #hosts: RecordedHost[] = [];
  readonly #indexes = new Map<string, number>();
  readonly #kinds = new Map<string, number>();
  readonly #roles: RecordedRole[] = [];
  readonly #power: RecordedPower[] = [];
  readonly #progress: RecordedProgress[] = [];
  readonly #logs: RecordedLog[] = [];
  readonly #messages: Writable<RecordedMessage>[] = [];
  readonly #calls: Writable<RecordedCall>[] = [];
  readonly #watches: RecordedWatch[] = [];
  readonly #steps: RecordedStep[] = [];
  readonly #pods: RecordedPod[] = [];
  readonly #objects: RecordedObject[] = [];
  /** The last recorded state of each object. */
  readonly #objectStates = new Map<string, string>();
  readonly #caches: RecordedCache[] = [];
  readonly #omitted = new Set<string>();
  readonly #open = new Map<string, Writable<RecordedCall>>();
  #newestVersion = 0;

  /** `scenario` is the text of the scenario file. */
  constructor(world: RecordedWorld, facts: HostFacts, scenario: string) {
    this.#world = world;
    this.#facts = facts;
    this.#scenario = scenario;
  }

  observe(observation: Observation, state: ClusterState): undefined {
    const { atMillis: at } = observation;
    switch (observation.type) {
      case 'role-changed': {
        const { role, term, leader } = observation;
        const host = this.#hostOf(observation.member);
        this.#record(this.#roles, { at, host, role, term, leader: this.#hostOf(leader) }, 'roles');
        break;
      }
      case 'member-stopped':
        this.#record(this.#power, { at, host: this.#hostOf(observation.member), up: false }, 'restarts');
        break;
      case 'log-opened':
        this.#record(
          this.#roles,
          {
            at,
            host: this.#hostOf(observation.member),
            role: 'follower',
            term: observation.hardState?.term ?? 0,
            leader: -1,
          },
          'roles',
        );
        this.#record(this.#power, { at, host: this.#hostOf(observation.member), up: true }, 'restarts');
        this.#log(
          at,
          observation.member,
          // The log also has applied entries, which are before the snapshot's index.
          observation.entries[0]?.index ?? observation.snapshot.index + 1,
          observation.entries,
          observation.snapshot.index,
        );
        break;
      case 'entries-saved':
        this.#log(at, observation.member, observation.entries[0]!.index, observation.entries);
        break;
      case 'snapshot-saved':
        this.#log(at, observation.member, observation.metadata.index + 1, [], observation.metadata.index);
        break;
      case 'entry-applied':
      case 'hard-state-saved':
        this.#recordProgress(at, observation.member);
        break;
      case 'client-call': {
        const { client, operation } = observation;
        const call = {
          client,
          called: at,
          returned: -1,
          operation: operationText(operation),
          key: 'key' in operation ? operation.key : '',
          outcome: 'no response',
          revision: 0,
        };
        this.#open.set(client, call);
        this.#record(this.#calls, call, 'client calls');
        break;
      }
      case 'client-return': {
        const call = this.#open.get(observation.client);
        if (call === undefined) break;
        this.#open.delete(observation.client);
        call.outcome = outcomeText(observation.outcome);
        if (observation.outcome.type !== 'unknown') call.returned = at;
        if ('revision' in observation.outcome) call.revision = observation.outcome.revision;
        break;
      }
      case 'watch-started':
        this.#watch({ at, watch: observation.watch, what: 'started', revision: observation.afterRevision });
        break;
      case 'watch-events': {
        const { watch, revision, events } = observation;
        this.#watch({ at, watch, what: 'events', revision, events: events.length });
        break;
      }
      case 'watch-progress':
        this.#watch({ at, watch: observation.watch, what: 'progress', revision: observation.revision });
        break;
      case 'watch-ended':
        this.#watch({ at, watch: observation.watch, what: 'ended', revision: 0 });
        break;
      case 'object-changed':
        this.#newestVersion = observation.revision;
        if (observation.object.kind === 'Pod')
          this.#pod(at, observation.object, observation.change === 'DELETED');
        this.#object(at, observation.object, state, observation.request);
        break;
      case 'container-changed': {
        const { podUid } = observation.process;
        const pod = state.byUid(podUid);
        if (pod !== undefined) this.#object(at, pod, state, undefined);
        break;
      }
      case 'cache-moved': {
        const { cache, resourceVersion: version } = observation;
        this.#record(this.#caches, { at, cache, version, newest: this.#newestVersion }, 'caches');
        break;
      }
      default:
    }
    return undefined;
  }

  finish(): undefined {
    return undefined;
  }

  /** Records a completed timeline step. */
  step(action: string, hosts: readonly TargetHost[], index = -1, faults: readonly Fault[] = []): void {
    const at = this.#world.now;
    const targets = hosts.map(({ name }) => this.#index(name));
    const endedBy = [...new Set(faults.map((fault) => fault.endedBy))];
    this.#steps.push({
      at,
      action,
      ...(index >= 0 && { index }),
      hosts: targets,
      ...(faults.length > 0 && { endedBy }),
    });
    for (const host of hosts) this.#recordPower(at, host);
  }

  sent(from: string, to: string, item: unknown): number {
    const { kind, detail } = messageText(item);
    const known = this.#kinds.getOrInsert(kind, this.#kinds.size);
    const at = this.#world.now;
    const message = { at, from: this.#index(from), to: this.#index(to), kind: known, arrived: -1 };
    const kept = this.#record(this.#messages, detail === '' ? message : { ...message, detail }, 'messages');
    return kept ? this.#messages.length - 1 : -1;
  }

  arrived(packet: number): void {
    const message = this.#messages[packet];
    if (message !== undefined) message.arrived = this.#world.now;
  }

  recording(report: SimulationReport, health: Recording['health']): Recording {
    return {
      version: 1,
      scenario: this.#scenario,
      report,
      violations: report.violations,
      endMillis: report.simulatedMillis,
      hosts: this.#hosts,
      kinds: [...this.#kinds.keys()],
      roles: this.#roles,
      power: this.#power,
      health,
      progress: this.#progress,
      logs: this.#logs,
      messages: this.#messages,
      calls: this.#calls,
      watches: this.#watches,
      steps: this.#steps,
      pods: this.#pods,
      objects: this.#objects,
      caches: this.#caches,
      left: [...this.#omitted],
    };
  }

  #record<T>(records: T[], record: T, what: string): boolean {
    if (records.length < recordsMax) {
      records.push(record);
      return true;
    }
    this.#omitted.add(`only the first ${recordsMax} ${what} were recorded`);
    return false;
  }

  #watch(record: RecordedWatch): void {
    this.#record(this.#watches, record, 'watch events');
  }

  #log(
    at: number,
    member: MemberId,
    first: number,
    entries: readonly { readonly term: number }[],
    snapshot?: number,
  ): void {
    const kept = entries.slice(-termsMax);
    if (kept.length < entries.length)
      this.#omitted.add(`only the last ${termsMax} entries of long logs were recorded`);
    const record = {
      at,
      host: this.#hostOf(member),
      first: first + entries.length - kept.length,
      terms: kept.map(({ term }) => term),
    };
    this.#record(this.#logs, snapshot === undefined ? record : { ...record, snapshot }, 'log changes');
    this.#recordProgress(at, member);
  }

  /** Records a member's progress if it has changed. */
  #recordProgress(at: number, id: MemberId): void {
    const host = this.#hostOf(id);
    const progress = this.#facts.progressOf?.(this.#world.hosts[host]!);
    if (progress === undefined) return;
    const { last, committed, applied, revision } = progress;
    const before = this.#progress.findLast((one) => one.host === host);
    if (before?.last === last && before.committed === committed && before.applied === applied) return;
    this.#record(this.#progress, { at, host, last, committed, applied, revision }, 'progress updates');
  }

  /** Records whether a step left the host down or paused. */
  #recordPower(at: number, host: TargetHost & { readonly pausedUntilMillis?: number }): void {
    const index = this.#index(host.name);
    const { pausedUntilMillis: pausedUntil = 0 } = host;
    if (!host.isUp) this.#record(this.#power, { at, host: index, up: false }, 'restarts');
    else if (pausedUntil > at) {
      this.#record(this.#power, { at, host: index, up: true, pausedUntil }, 'restarts');
    } else if (this.#hosts[index]?.kind === 'agent' || !this.#facts.reportsBoots()) {
      // A server with a log is up again when its member has opened it.
      this.#record(this.#power, { at, host: index, up: true }, 'restarts');
    }
  }

  #pod(at: number, object: ApiObject, gone: boolean): void {
    const { metadata, spec, status } = object as ApiObject & {
      readonly spec?: { readonly nodeName?: string };
      readonly status?: { readonly phase?: string };
    };
    const pod = `${metadata.namespace}/${metadata.name}`;
    const phase = gone ? '' : (status?.phase ?? 'Pending');
    this.#record(this.#pods, { at, pod, node: spec?.nodeName ?? '', phase }, 'pod changes');
  }

  /** Records an object's summary if it has changed. */
  #object(at: number, changed: ApiObject, state: ClusterState, request: ApiRequest | undefined): void {
    const object = objectLabel(changed);
    const summary: ObjectSummary =
      state.byUid(changed.metadata.uid) === undefined
        ? { state: 'deleted', health: 'deleted' }
        : summarize(changed, state);
    if (this.#objectStates.get(object) === summary.state) return;
    this.#objectStates.set(object, summary.state);
    this.#record(
      this.#objects,
      { at, object, ...summary, ...(request && { actor: actorOf(request) }) },
      'object changes',
    );
  }

  #index(name: string): number {
    // Catch up with the world's hosts in order, because they are added during setup.
    while (this.#hosts.length < this.#world.hosts.length) {
      const host = this.#world.hosts[this.#hosts.length]!;
      const next = host.name;
      this.#indexes.set(next, this.#hosts.length);
      const kind = next.startsWith('server-') ? 'server' : 'client';
      this.#hosts.push({ name: next, kind: this.#facts.isAgent(host) ? 'agent' : kind });
    }
    return this.#indexes.get(name) ?? -1;
  }

  #hostOf(member: MemberId): number {
    return this.#index(this.#facts.nameOf(member));
  }
}

function operationText(operation: KvOperation): string {
  const { type } = operation;
  if (type === 'put') return `put ${operation.key} = ${operation.value}`;
  if (type === 'cas') return `cas ${operation.key} from ${operation.from ?? 'nothing'} to ${operation.to}`;
  return 'key' in operation ? `${type} ${operation.key}` : type;
}

function outcomeText(outcome: KvOutcome): string {
  switch (outcome.type) {
    case 'got':
      return outcome.value === undefined ? 'nothing' : outcome.value;
    case 'cas':
      return outcome.succeeded ? 'done' : 'value mismatch';
    case 'deleted':
      return `${outcome.count} deleted`;
    case 'put':
      return 'done';
    default:
      return outcome.type;
  }
}
