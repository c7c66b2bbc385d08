import type { StoreMember } from '../api/meta/store-members.ts';
import { isApiError } from '../api/meta/status.ts';
import type { CoreEvent } from '../api/types/core.ts';
import type { ApiObject } from '../api/types/meta.ts';
import type { Node } from '../api/types/node.ts';
import type { Pod } from '../api/types/pod.ts';
import type { ApiClient, ResourceRef } from '../client/api-client.ts';
import type { Informer } from '../client/informer.ts';
import * as resources from '../client/resources.ts';
import { runTogether } from '../client/run-together.ts';
import { createInformer } from '../client/shared-informer.ts';
import type { LogFields, Logger } from '../platform/logger.ts';
import type { Platform } from '../platform/platform.ts';
import { daemonSetRollout, deploymentRollout, statefulSetRollout, type Rollout } from './rollout.ts';

/** Without HTTP/2 a page has six connections: nodes, pods and events are watched, what is small is asked for this often. */
const askMillis = 2000;

/** Events that are shown; they come by thousands. */
const newsMax = 200;

/** What may be seen of the cluster, kept fresh: what the token may not see stays empty, and `refused` says so. */
export class Cluster {
  readonly client: ApiClient;
  readonly #platform: Platform;
  readonly #nodes: Informer<Node>;
  readonly #pods: Informer<Pod>;
  readonly #events: Informer<CoreEvent>;
  readonly #changed: () => void;
  rollouts: readonly Rollout[] = [];
  members: readonly StoreMember[] = [];
  /** Newest first. */
  news: readonly CoreEvent[] = [];
  #fresh: CoreEvent[] = [];
  /** What the token may not see. */
  readonly refused = new Set<string>();

  constructor(platform: Platform, client: ApiClient, changed: () => void) {
    this.#platform = platform;
    this.client = client;
    this.#changed = changed;
    const follow = <T extends ApiObject>(ref: ResourceRef<T>): Informer<T> => {
      const informer = createInformer(client, { ...platform, logger: this.#noticing(ref.resource) }, ref);
      informer.addHandler({ added: changed, updated: changed, deleted: changed });
      return informer;
    };
    this.#nodes = follow(resources.nodes);
    this.#pods = follow(resources.pods);
    this.#events = follow(resources.events);
    const hear = (event: CoreEvent): void => void this.#fresh.push(event);
    this.#events.addHandler({ added: hear, updated: (_, event) => hear(event) });
  }

  /** An informer that is refused tries again, and tells its log alone. */
  #noticing(resource: string): Logger {
    const notice = (_: string, { error }: LogFields = {}): void => {
      if (String(error).includes('forbidden')) this.refused.add(resource);
    };
    const logger: Logger = { debug: notice, info() {}, warn: notice, error() {}, with: () => logger };
    return logger;
  }

  get nodes(): readonly Node[] {
    return this.#nodes.lister.list();
  }

  get pods(): readonly Pod[] {
    return this.#pods.lister.list();
  }

  /** Whether nodes and pods are all there. */
  get synced(): boolean {
    return this.#nodes.synced && this.#pods.synced;
  }

  pod(key: string): Pod | undefined {
    return this.#pods.lister.get(key);
  }

  node(name: string): Node | undefined {
    return this.#nodes.lister.get(name);
  }

  /** Newest first. */
  eventsOf({ metadata: { uid, name } }: ApiObject): readonly CoreEvent[] {
    const isAbout = ({ involvedObject: about }: CoreEvent): boolean =>
      about.uid === uid || about.uid === name;
    return this.#events.lister.list().filter(isAbout).toSorted(newestFirst);
  }

  /** Puts what came since last time in order. */
  sortNews(): void {
    if (this.#fresh.length === 0) return;
    const uids = new Set(this.#fresh.map(({ metadata }) => metadata.uid));
    const latest = new Map(this.#fresh.map((event) => [event.metadata.uid, event]));
    const others = this.news.filter(({ metadata }) => !uids.has(metadata.uid));
    this.news = [...latest.values(), ...others].toSorted(newestFirst).slice(0, newsMax);
    this.#fresh = [];
  }

  /** Until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const followers = [this.#nodes, this.#pods, this.#events].map(
      (informer) => (each: AbortSignal) => informer.run(each),
    );
    await runTogether([...followers, (each) => this.#ask(each)], signal);
  }

  async #ask(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const lists = await Promise.all([
        this.#listed(resources.deployments, deploymentRollout),
        this.#listed(resources.statefulSets, statefulSetRollout),
        this.#listed(resources.daemonSets, daemonSetRollout),
      ]);
      this.rollouts = lists.flat();
      this.members = (await this.#allowed('the store', () => this.#readMembers())) ?? [];
      this.#changed();
      await this.#platform.clock.sleep(askMillis, signal);
    }
  }

  async #readMembers(): Promise<readonly StoreMember[]> {
    return (await this.client.read('/debug/store/members')) as readonly StoreMember[];
  }

  async #listed<T extends ApiObject>(
    ref: ResourceRef<T>,
    rolloutOf: (object: T) => Rollout,
  ): Promise<readonly Rollout[]> {
    const list = await this.#allowed(ref.resource, () => this.client.resource(ref).list());
    return list?.items.map(rolloutOf) ?? [];
  }

  /** undefined when the token may not, or when the server does not answer, which the watches notice too. */
  async #allowed<T>(what: string, ask: () => Promise<T>): Promise<T | undefined> {
    try {
      const answer = await ask();
      this.refused.delete(what);
      return answer;
    } catch (error) {
      if (isApiError(error, 'Forbidden')) this.refused.add(what);
      else if (!(error instanceof Error)) throw error;
      return undefined;
    }
  }
}

function newestFirst(a: CoreEvent, b: CoreEvent): number {
  const [first, second] = [timeOf(a), timeOf(b)];
  return first === second ? 0 : first > second ? -1 : 1;
}

/** When it happened last: RFC 3339 in UTC, which sorts as text. */
export function timeOf({ lastTimestamp, metadata }: CoreEvent): string {
  return lastTimestamp ?? metadata.creationTimestamp;
}
