import { clusterErrorsPath, type HostErrors } from '../api/meta/host-errors.ts';
import type { StoreMember } from '../api/meta/store-members.ts';
import { ApiError, isApiError } from '../api/meta/status.ts';
import type { PodMetrics } from '../api/types/autoscaling.ts';
import type { CoreEvent } from '../api/types/core.ts';
import type { ApiObject } from '../api/types/meta.ts';
import type { Node } from '../api/types/node.ts';
import type { Pod } from '../api/types/pod.ts';
import type { ApiClient, ResourceRef } from '../client/api-client.ts';
import * as resources from '../client/resources.ts';
import { NetworkError } from '../platform/errors.ts';
import type { Platform } from '../platform/platform.ts';
import { Causes, timeOf } from '../diagnosis/causes.ts';
import { podStateOf, type ShownPod } from '../diagnosis/pod-states.ts';
import { findLostQuorum, quorumLossText, unavailableText } from '../diagnosis/quorum.ts';
import { PolledValues } from './polled-values.ts';
import {
  daemonSetRollout,
  deploymentRollout,
  statefulSetRollout,
  type Rollout,
} from '../diagnosis/rollout.ts';
import type { NodeMetrics } from './usage.ts';
import { WatchedObjects } from './watched-objects.ts';
import { isPodTerminal } from '../api/pods/state.ts';
import { claimsOf } from '../api/storage/binding.ts';

/**
 * The poll interval. Without HTTP/2 a page has only six connections, so only nodes, pods and events are
 * watched, and small resources are polled.
 */
const pollMillis = 2000;
const reconnectPollMillis = 500;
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

/** A round of polls that takes longer counts as a server that does not respond. */
const silentMillisMax = 6000;
const outOfDate = 'The server does not respond, so this page is out of date.';

/**
 * A live view of the cluster. Resources that the token may not read stay empty and are listed in `forbidden`.
 *
 * Invariant: after a failure, the last objects stay, and `problem` is set until the watches have been replaced.
 */
export class Cluster {
  readonly client: ApiClient;
  /** Set if the token may not read all namespaces. */
  readonly namespace: string | undefined;
  readonly #platform: Platform;
  readonly #changed: () => void;
  readonly #polled: PolledValues;
  #watched: WatchedObjects;
  /** The replacement for failed watches, until it has loaded. */
  #next: WatchedObjects | undefined;
  /** Why the last round of polls failed, if it did. */
  #failure: string | undefined;
  readonly #forbidden = new Set<string>();
  #rollouts: readonly Rollout[] | undefined;
  /** Computed at its first use in each redraw. */
  #causes: Causes | undefined;
  /** Undefined while they are unknown. */
  members: readonly StoreMember[] | undefined;
  /** The recent events, newest first. */
  recentEvents: readonly CoreEvent[] = [];
  #fresh: CoreEvent[] = [];

  constructor(platform: Platform, client: ApiClient, namespace: string | undefined, changed: () => void) {
    this.#platform = platform;
    this.client = client;
    this.namespace = namespace;
    this.#changed = changed;
    this.#polled = new PolledValues(platform.clock, changed);
    this.#watched = this.#watch();
  }

  #watch(): WatchedObjects {
    const watched = new WatchedObjects(this.#platform, this.client, this.namespace, this.#changed);
    const onEvent = (event: CoreEvent): void => void this.#fresh.push(event);
    watched.events.addHandler({ added: onEvent, updated: (_, event) => onEvent(event) });
    watched.start();
    return watched;
  }

  /** Why the view is not being updated, if it is not. */
  get problem(): string | undefined {
    const lost = this.#failure === undefined ? undefined : findLostQuorum(this.members ?? []);
    if (lost !== undefined) return `${unavailableText(quorumLossText(lost))} This page is out of date.`;
    return (
      this.#failure ??
      (this.#watched.hasFailed ? 'This page is out of date until it has reconnected.' : undefined)
    );
  }

  /** The resources that the token may not read. */
  get forbidden(): readonly string[] {
    return [...this.#watched.forbidden, ...this.#forbidden];
  }

  get nodes(): readonly Node[] {
    return this.#watched.nodes.lister.list();
  }

  get pods(): readonly ShownPod[] {
    return this.#watched.pods.lister.list().map((pod) => this.#shown(pod));
  }

  /** Undefined until they have been loaded. */
  get rollouts(): readonly Rollout[] | undefined {
    return this.#rollouts?.map((rollout) => this.causes.explainRollout(rollout));
  }

  get causes(): Causes {
    if (this.#causes !== undefined) return this.#causes;
    const pods = this.#watched.pods.lister.list();
    const warnings = this.#watched.events.lister.list().filter(({ type }) => type === 'Warning');
    const awaitsClaim = pods.some((pod) => podStateOf(pod) === 'waiting' && claimsOf(pod).length > 0);
    const classes = awaitsClaim ? this.list(resources.storageClasses) : undefined;
    // Without the classes, every claim would seem to name one that does not exist.
    const hasClasses = classes !== undefined && !this.#forbidden.has(resources.storageClasses.resource);
    const claims = hasClasses ? this.list(resources.persistentVolumeClaims) : undefined;
    const evidence = { nodes: this.nodes, pods, warnings, claims: claims ?? [], classes: classes ?? [] };
    return (this.#causes = new Causes(evidence, this.#platform.clock.wallMillis()));
  }

  /** Returns an overdue pod with its problem, and one of a silent node without what its last status claims. */
  #shown(pod: Pod): ShownPod {
    const { causes } = this;
    if (causes.isOnSilentNode(pod) && !isPodTerminal(pod)) {
      const containerStatuses = (pod.status?.containerStatuses ?? []).map((one) => ({
        ...one,
        ready: false,
      }));
      return {
        ...pod,
        status: { ...pod.status, reason: 'Unknown', containerStatuses },
        startProblem: causes.ofPod(pod),
      };
    }
    const startProblem = causes.ofSlowStart(pod);
    return startProblem === undefined ? pod : { ...pod, startProblem };
  }

  get synced(): boolean {
    return this.#watched.synced;
  }

  pod(key: string): Pod | undefined {
    const pod = this.#watched.pods.lister.get(key);
    return pod && this.#shown(pod);
  }

  node(name: string): Node | undefined {
    return this.#watched.nodes.lister.get(name);
  }

  /** Returns the objects of a resource, or undefined until they are loaded. Call it on every redraw. */
  list<T extends ApiObject>(
    ref: ResourceRef<T>,
    namespace = ref.namespaced ? this.namespace : undefined,
    intervalMillis = pollMillis,
  ): readonly T[] | undefined {
    const what = ref.group === nodeMetrics.group ? 'resource usage' : ref.resource;
    const request = () => this.client.resource(ref).list(namespace === undefined ? {} : { namespace });
    const load = () => this.#tryRequest(what, async () => (await request()).items, []);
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
    return this.#polled.read('errors', errorsPollMillis, () =>
      this.#tryRequest('lasting errors', request, undefined),
    );
  }

  /** Returns the events about an object, newest first. */
  eventsOf({ metadata: { uid, name } }: ApiObject): readonly CoreEvent[] {
    const isAbout = ({ involvedObject: about }: CoreEvent): boolean =>
      about.uid === uid || about.uid === name;
    return this.#watched.events.lister.list().filter(isAbout).toSorted(newestFirst);
  }

  /** Brings `causes` and `recentEvents` up to date. Call it before every redraw. */
  refresh(): void {
    this.#causes = undefined;
    if (this.#fresh.length === 0) return;
    const uids = new Set(this.#fresh.map(({ metadata }) => metadata.uid));
    const latest = new Map(this.#fresh.map((event) => [event.metadata.uid, event]));
    const others = this.recentEvents.filter(({ metadata }) => !uids.has(metadata.uid));
    this.recentEvents = [...latest.values(), ...others].toSorted(newestFirst).slice(0, recentEventsMax);
    this.#fresh = [];
  }

  /** Keeps the view up to date until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock } = this.#platform;
    while (!signal.aborted) {
      const timer = clock.setTimer(silentMillisMax, () => this.#fail(outOfDate));
      const [isComplete] = await Promise.all([this.#pollRollouts(), this.#pollMembers()]);
      timer.cancel();
      if (isComplete) this.#failure = undefined;
      this.#replaceFailedWatches();
      this.#changed();
      await clock.sleep(this.#next === undefined ? pollMillis : reconnectPollMillis, signal);
    }
    this.#watched.stop();
    this.#next?.stop();
  }

  /** Returns whether the server responded to the lists of workloads. */
  async #pollRollouts(): Promise<boolean> {
    const lists = await Promise.all([
      this.#listRollouts(resources.deployments, deploymentRollout),
      this.#listRollouts(resources.statefulSets, statefulSetRollout),
      this.#listRollouts(resources.daemonSets, daemonSetRollout),
    ]);
    if (!lists.every((list) => list !== undefined)) return false;
    this.#rollouts = lists.flat();
    return true;
  }

  #replaceFailedWatches(): void {
    if (this.#next?.hasFailed === true) {
      this.#next.stop();
      this.#next = undefined;
    }
    if (!this.#watched.hasFailed || this.#failure !== undefined) return;
    // Without HTTP/2, the old watches would hold half of the page's connections.
    this.#watched.stop();
    this.#next ??= this.#watch();
    if (this.#next.synced) [this.#watched, this.#next] = [this.#next, undefined];
  }

  #fail(problem: string): void {
    this.#failure = problem;
    // A watch does not notice a server that has lost its power or its quorum.
    this.#watched.hasFailed = true;
    this.#changed();
  }

  /** A server reports the members without a quorum too. */
  async #pollMembers(): Promise<void> {
    const request = async () => (await this.client.read('/debug/store/members')) as readonly StoreMember[];
    this.members = await this.#tryRequest('the store', request, []);
    this.#changed();
  }

  async #listRollouts<T extends ApiObject>(
    ref: ResourceRef<T>,
    rolloutOf: (object: T) => Rollout,
  ): Promise<readonly Rollout[] | undefined> {
    const scope = this.namespace === undefined ? {} : { namespace: this.namespace };
    const request = async () => (await this.client.resource(ref).list(scope)).items.map(rolloutOf);
    try {
      return await this.#request(ref.resource, request, []);
    } catch (error) {
      if (!(error instanceof ApiError || error instanceof NetworkError)) throw error;
      const { message } = error;
      if (isApiError(error, 'Unauthorized'))
        this.#fail('This token has expired or was revoked. Log out and use a new one.');
      else this.#fail(error instanceof NetworkError ? outOfDate : `This page is out of date: ${message}.`);
      return undefined;
    }
  }

  /** Runs a request, and returns `absent` if the token may not send it. Rejects with ApiError or NetworkError. */
  async #request<T>(what: string, request: () => Promise<T>, absent: T): Promise<T> {
    try {
      const result = await request();
      this.#forbidden.delete(what);
      return result;
    } catch (error) {
      if (!isApiError(error, 'Forbidden')) throw error;
      this.#forbidden.add(what);
      return absent;
    }
  }

  /** Like `#request`, but returns undefined for a failure, so that the value shows as not loaded. */
  async #tryRequest<T>(what: string, request: () => Promise<T>, absent: T): Promise<T | undefined> {
    try {
      return await this.#request(what, request, absent);
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      return isApiError(error, 'NotFound') ? absent : undefined;
    }
  }
}

function newestFirst(a: CoreEvent, b: CoreEvent): number {
  const [first, second] = [timeOf(a), timeOf(b)];
  return first === second ? 0 : first > second ? -1 : 1;
}
