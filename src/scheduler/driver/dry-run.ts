import { isPodTerminal } from '../../api/pods/state.ts';
import { isApiError } from '../../api/meta/status.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { ApiClient, ListOptions, ResourceRef } from '../../client/api-client.ts';
import { listAllPages } from '../../client/reflector.ts';
import * as resources from '../../client/resources.ts';
import { runTogether } from '../../client/run-together.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ObjectInput } from '../core.ts';
import { SchedulerCache } from '../state/cache.ts';
import { SchedulingCycle } from '../cycle/cycle.ts';
import { buildDecisionRecord, type DecisionRecord } from '../cycle/decision-record.ts';
import type { Profile } from '../framework.ts';
import { atMinorVersion, minorVersionOf } from '../policies/kubernetes-version.ts';
import { createObjectInformers } from './object-informers.ts';
import { UsagePoller } from './usage-poller.ts';
import { PodViews } from '../state/pod-view.ts';

export interface ClusterState {
  readonly nodes: readonly Node[];
  readonly pods: readonly Pod[];
}

/**
 * Computes where a pod would be scheduled now if it were unbound, without changing anything. All nodes are
 * evaluated and recorded. Rejects with NetworkError or ApiError.
 */
export async function dryRunSchedule(
  platform: Platform,
  client: ApiClient,
  pod: Pod,
  profile: Profile,
): Promise<DecisionRecord> {
  const { nodes, pods } = await listAll(client);
  const others = pods.filter(({ metadata }) => metadata.uid !== pod.metadata.uid);
  const cache = await loadCache(platform, client, { nodes, pods: others }, profile);
  const view = new PodViews().of(unbound(pod));
  const versioned = atMinorVersion(profile, minorVersionOf(nodes));
  const cycle = new SchedulingCycle({ ...versioned, sampling: 'all' }, () => 0);
  const decision = cycle.decide(view, cache.snapshot(), { explain: true });
  return buildDecisionRecord(
    view,
    decision,
    {
      number: 0,
      atMillis: platform.clock.monotonicMillis(),
      generation: cache.generation,
      nodeCount: nodes.length,
    },
    { scoredMax: Infinity, rejectedMax: Infinity },
  );
}

/**
 * Returns the uids of a node's pods whose replacement would fit on another node, if need be by preemption. Each pod
 * is tried alone. Rejects with NetworkError or ApiError.
 */
export async function findMovablePods(
  platform: Platform,
  client: ApiClient,
  nodeName: string,
  { nodes, pods }: ClusterState,
  profile: Profile,
): Promise<ReadonlySet<string>> {
  const others = pods.filter(({ spec }) => spec.nodeName !== nodeName);
  const snapshot = (await loadCache(platform, client, { nodes, pods: others }, profile)).snapshot();
  const cycle = new SchedulingCycle({ ...profile, sampling: 'all' }, () => 0);
  const views = new PodViews();
  const isMovable = (pod: Pod): boolean => {
    // A replacement gets new ephemeral volumes.
    const volumes = (pod.spec.volumes ?? []).filter((volume) => volume['ephemeral'] === undefined);
    const view = views.of(unbound({ ...pod, spec: { ...pod.spec, volumes } }));
    const decision = cycle.decide(view, snapshot);
    return decision.type === 'scheduled'
      ? cycle.feasible(view, snapshot).some(({ name }) => name !== nodeName)
      : cycle.runPostFilters(view, snapshot, decision) !== undefined;
  };
  const movable = pods.filter((pod) => pod.spec.nodeName === nodeName && isMovable(pod));
  return new Set(movable.map(({ metadata }) => metadata.uid));
}

function unbound(pod: Pod): Pod {
  const { nodeName: _node, ...spec } = pod.spec;
  const { nominatedNodeName: _nominated, ...status } = pod.status ?? {};
  return { ...pod, spec, status };
}

/** Returns a cache with these nodes and pods, and with the other objects that the profile's plugins use. */
export async function loadCache(
  platform: Platform,
  client: ApiClient,
  { nodes, pods }: ClusterState,
  profile: Profile,
): Promise<SchedulerCache> {
  const cache = new SchedulerCache();
  const views = new PodViews();
  for (const node of nodes) cache.setNode(node);
  for (const other of pods) {
    if (other.spec.nodeName === undefined || isPodTerminal(other)) continue;
    cache.confirm(views.of(other));
  }
  const store = ({ kind, name, value }: ObjectInput): unknown => cache.setObject(kind, name, value);
  if (profile.readsUsage) await new UsagePoller(platform, client, () => pods, store).poll();
  const uses = profile.plugins.flatMap(({ plugin }) => plugin.uses ?? []);
  const done = new AbortController();
  const failures: unknown[] = [];
  const informers = createObjectInformers(
    listOnlyClient(client, platform, (error) => {
      failures.push(error);
      done.abort();
    }),
    platform,
    new Set(uses),
    store,
  );
  await runTogether(
    [
      ...informers.map((informer) => (signal: AbortSignal) => informer.run(signal)),
      async (signal) => {
        for (const informer of informers) await informer.waitForSync(signal);
        done.abort();
      },
    ],
    done.signal,
  );
  if (failures.length > 0) throw failures[0];
  return cache;
}

async function listAll(client: ApiClient): Promise<ClusterState> {
  const [nodes, pods] = await Promise.all([
    listAllPages(client.resource(resources.nodes)),
    listAllPages(client.resource(resources.pods)),
  ]);
  return { nodes: nodes.items, pods: pods.items };
}

/** How long a stub watch blocks. It is longer than any dry run takes. */
const foreverMillis = 2 ** 40;

/**
 * Returns a client for informers that list once. Its watches report nothing and hold no connection, because a
 * browser allows only six per host. `onListError` receives the error of a list, which an informer would retry
 * forever.
 */
function listOnlyClient(
  client: ApiClient,
  { clock }: Platform,
  onListError: (error: unknown) => void,
): ApiClient {
  return {
    ...client,
    resource: <T extends ApiObject>(ref: ResourceRef<T>) =>
      Object.assign(client.resource(ref), {
        async list(options?: ListOptions) {
          try {
            return await client.resource(ref).list(options);
          } catch (error) {
            // After an expired continue token, the informer retries the list without pagination.
            if (!isApiError(error, 'Expired')) onListError(error);
            throw error;
          }
        },
        async *watch({ signal }: { readonly signal?: AbortSignal }) {
          await clock.sleep(foreverMillis, signal);
          yield* [];
        },
      }),
  };
}
