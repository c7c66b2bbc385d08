import { clusterErrorsPath, type HostErrors } from '../api/meta/host-errors.ts';
import type { StoreMember } from '../api/meta/store-members.ts';
import { isApiError } from '../api/meta/status.ts';
import type { PodMetrics } from '../api/types/autoscaling.ts';
import type { CoreEvent } from '../api/types/core.ts';
import type { ApiObject } from '../api/types/meta.ts';
import type { Node } from '../api/types/node.ts';
import type { Pod } from '../api/types/pod.ts';
import type { ApiClient, ResourceRef } from '../client/api-client.ts';
import type { Informer } from '../client/informer.ts';
import * as resources from '../client/resources.ts';
import { runTogether } from '../client/run-together.ts';
import { createInformer } from '../client/shared-informer.ts';
import { NetworkError } from '../platform/errors.ts';
import type { LogFields, Logger } from '../platform/logger.ts';
import type { Platform } from '../platform/platform.ts';
import { podStateOf, startProblemOf, type ShownPod } from './pod-states.ts';
import { PolledValues } from './polled-values.ts';
import { daemonSetRollout, deploymentRollout, statefulSetRollout, type Rollout } from './rollout.ts';
import type { NodeMetrics } from './usage.ts';

/**
 * The poll interval. Without HTTP/2 a page has only six connections, so only nodes, pods and events are
 * watched, and small resources are polled.
 */
const pollMillis = 2000;
/** Kubelets measure usage less often than that. */
const usagePollMillis = 5000;
/** Each of these polls makes the server query every host. */
const errorsPollMillis = 15_000;

const nodeMetrics: ResourceRef<NodeMetrics> = {
  group: 'metrics.k8s.io',
  version: 'v1beta1',
  resource: 'nodes',
  kind: 'NodeMetrics',
  namespaced: false,
};

/** Maximum number of recent events to keep, out of possibly thousands. */
const recentEventsMax = 200;

/**
 * A live view of the cluster. Resources that the token may not read stay empty and are listed in `forbidden`.
 */
export class Cluster {
  readonly client: ApiClient;
  readonly #platform: Platform;
  readonly #nodes: Informer<Node>;
  readonly #pods: Informer<Pod>;
  readonly #events: Informer<CoreEvent>;
  readonly #changed: () => void;
  readonly #polled: PolledValues;
  /** Why the view is not being updated, if it is not. */
  problem: string | undefined;
  rollouts: readonly Rollout[] = [];
  members: readonly StoreMember[] = [];
  /** The recent events, newest first. */
  recentEvents: readonly CoreEvent[] = [];
  #fresh: CoreEvent[] = [];
  /** The resources that the token may not read. */
  readonly forbidden = new Set<string>();

  constructor(platform: Platform, client: ApiClient, changed: () => void) {
    this.#platform = platform;
    this.client = client;
    this.#changed = changed;
    this.#polled = new PolledValues(platform.clock, changed);
    const follow = <T extends ApiObject>(ref: ResourceRef<T>): Informer<T> => {
      const informer = createInformer(
        client,
        { ...platform, logger: this.#forbiddenDetector(ref.resource) },
        ref,
      );
      informer.addHandler({ added: changed, updated: changed, deleted: changed });
      return informer;
    };
    this.#nodes = follow(resources.nodes);
    this.#pods = follow(resources.pods);
    this.#events = follow(resources.events);
    const onEvent = (event: CoreEvent): void => void this.#fresh.push(event);
    this.#events.addHandler({ added: onEvent, updated: (_, event) => onEvent(event) });
  }

  /**
   * Returns a logger that detects Forbidden errors. An informer reports them only to its log, and then
   * retries.
   */
  #forbiddenDetector(resource: string): Logger {
    const notice = (_: string, { error }: LogFields = {}): void => {
      if (String(error).includes('forbidden')) this.forbidden.add(resource);
    };
    const logger: Logger = { debug: notice, info() {}, warn: notice, error() {}, with: () => logger };
    return logger;
  }

  get nodes(): readonly Node[] {
    return this.#nodes.lister.list();
  }

  get pods(): readonly ShownPod[] {
    const pods = this.#pods.lister.list();
    if (!pods.some((pod) => podStateOf(pod) === 'starting')) return pods;
    const warnings = this.#events.lister.list().filter(({ type }) => type === 'Warning');
    const oldestFirst = warnings.toSorted(newestFirst).toReversed();
    const latest = new Map(oldestFirst.map((event) => [event.involvedObject.uid, event]));
    const nowMillis = this.#platform.clock.wallMillis();
    return pods.map((pod) => {
      const startProblem = startProblemOf(pod, latest.get(pod.metadata.uid), nowMillis);
      return startProblem === undefined ? pod : { ...pod, startProblem };
    });
  }

  /** Whether the nodes and pods have been loaded. */
  get synced(): boolean {
    return this.#nodes.synced && this.#pods.synced;
  }

  pod(key: string): Pod | undefined {
    return this.#pods.lister.get(key);
  }

  node(name: string): Node | undefined {
    return this.#nodes.lister.get(name);
  }

  /** Returns the objects of a resource, or undefined until they are loaded. Call it on every redraw. */
  list<T extends ApiObject>(
    ref: ResourceRef<T>,
    namespace?: string,
    intervalMillis = pollMillis,
  ): readonly T[] | undefined {
    const what = ref.group === nodeMetrics.group ? 'resource usage' : ref.resource;
    const request = () => this.client.resource(ref).list(namespace === undefined ? {} : { namespace });
    const load = async () => (await this.#tryRequest(what, request))?.items ?? [];
    return this.#polled.read(`${ref.kind} ${namespace}`, intervalMillis, load);
  }

  podUsage(namespace?: string): readonly PodMetrics[] | undefined {
    return this.list(resources.podMetrics, namespace, usagePollMillis);
  }

  nodeUsage(): readonly NodeMetrics[] | undefined {
    return this.list(nodeMetrics, undefined, usagePollMillis);
  }

  /** Returns the lasting errors of all hosts, or undefined while they are unknown. Call it on every redraw. */
  hostErrors(): readonly HostErrors[] | undefined {
    const request = async () => (await this.client.read(clusterErrorsPath)) as readonly HostErrors[];
    return this.#polled.read('errors', errorsPollMillis, () => this.#tryRequest('lasting errors', request));
  }

  /** Returns the events about an object, newest first. */
  eventsOf({ metadata: { uid, name } }: ApiObject): readonly CoreEvent[] {
    const isAbout = ({ involvedObject: about }: CoreEvent): boolean =>
      about.uid === uid || about.uid === name;
    return this.#events.lister.list().filter(isAbout).toSorted(newestFirst);
  }

  /** Merges the events that arrived since the last call into `recentEvents`. */
  mergeNewEvents(): void {
    if (this.#fresh.length === 0) return;
    const uids = new Set(this.#fresh.map(({ metadata }) => metadata.uid));
    const latest = new Map(this.#fresh.map((event) => [event.metadata.uid, event]));
    const others = this.recentEvents.filter(({ metadata }) => !uids.has(metadata.uid));
    this.recentEvents = [...latest.values(), ...others].toSorted(newestFirst).slice(0, recentEventsMax);
    this.#fresh = [];
  }

  /** Keeps the view up to date until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const followers = [this.#nodes, this.#pods, this.#events].map(
      (informer) => (each: AbortSignal) => informer.run(each),
    );
    await runTogether([...followers, (each) => this.#poll(each)], signal);
  }

  async #poll(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const lists = await Promise.all([
        this.#listRollouts(resources.deployments, deploymentRollout),
        this.#listRollouts(resources.statefulSets, statefulSetRollout),
        this.#listRollouts(resources.daemonSets, daemonSetRollout),
      ]);
      this.rollouts = lists.flat();
      this.members = (await this.#tryRequest('the store', () => this.#readMembers())) ?? [];
      this.#changed();
      await this.#platform.clock.sleep(pollMillis, signal);
    }
  }

  async #readMembers(): Promise<readonly StoreMember[]> {
    return (await this.client.read('/debug/store/members')) as readonly StoreMember[];
  }

  async #listRollouts<T extends ApiObject>(
    ref: ResourceRef<T>,
    rolloutOf: (object: T) => Rollout,
  ): Promise<readonly Rollout[]> {
    const list = await this.#tryRequest(ref.resource, () => this.client.resource(ref).list());
    return list?.items.map(rolloutOf) ?? [];
  }

  /** Runs a request. Returns undefined if it fails, and records a cause that the user must see. */
  async #tryRequest<T>(what: string, request: () => Promise<T>): Promise<T | undefined> {
    try {
      const result = await request();
      this.forbidden.delete(what);
      this.problem = undefined;
      return result;
    } catch (error) {
      if (isApiError(error, 'Forbidden')) this.forbidden.add(what);
      else if (isApiError(error, 'Unauthorized'))
        this.problem = 'This token has expired or was revoked. Log out and use a new one.';
      else if (error instanceof NetworkError)
        this.problem = 'The server does not respond, so this page is out of date.';
      else if (!(error instanceof Error)) throw error;
      return undefined;
    }
  }
}

function newestFirst(a: CoreEvent, b: CoreEvent): number {
  const [first, second] = [timeOf(a), timeOf(b)];
  return first === second ? 0 : first > second ? -1 : 1;
}

/** Returns the event's last occurrence in RFC 3339 UTC, which sorts correctly as a string. */
export function timeOf({ lastTimestamp, metadata }: CoreEvent): string {
  return lastTimestamp ?? metadata.creationTimestamp;
}
