import type { ClusterHealth } from '../../../sim/cluster/cluster-health.ts';
import type { ApiRequest } from '../../../sim/cluster/api-request.ts';
import type { ApiObject, ObjectMeta } from '../../../src/api/types/meta.ts';
import type { Node } from '../../../src/api/types/node.ts';
import type { Pod, PodSpec, PodStatus } from '../../../src/api/types/pod.ts';
import { timingOf } from '../../../src/cluster/timing.ts';
import type { Fact } from './checker-facts.ts';

export const hostname = 'kubernetes.io/hostname';

/** Returns an object in the namespace `default` whose UID is its name. */
export function objectOf(
  apiVersion: string,
  kind: string,
  name: string,
  rest: object = {},
  metadata: Partial<ObjectMeta> = {},
): ApiObject {
  return {
    apiVersion,
    kind,
    metadata: {
      name,
      namespace: 'default',
      uid: name,
      resourceVersion: '1',
      creationTimestamp: '',
      ...metadata,
    },
    ...rest,
  };
}

export function nodeOf(
  name: string,
  spec: Node['spec'] = {},
  labels: Record<string, string> = {},
  ready = 'True',
): Node {
  const status = { allocatable: { cpu: '2', pods: '10' }, conditions: [{ type: 'Ready', status: ready }] };
  const metadata = {
    name,
    uid: name,
    resourceVersion: '1',
    creationTimestamp: '',
    labels: { [hostname]: name, ...labels },
  };
  return { apiVersion: 'v1', kind: 'Node', metadata, spec, status } as Node;
}

/** Returns a pod with the label `app: web` and the container `main`. */
export function podOf(
  name: string,
  spec: Partial<PodSpec> = {},
  metadata: Partial<ObjectMeta> = {},
  status: PodStatus = {},
): Pod {
  const rest = { spec: { containers: [{ name: 'main', image: 'web' }], ...spec }, status };
  return objectOf('v1', 'Pod', name, rest, { labels: { app: 'web' }, ...metadata }) as Pod;
}

export const readyStatus: PodStatus = {
  phase: 'Running',
  podIP: '10.0.0.1',
  conditions: [{ type: 'Ready', status: 'True' }],
  containerStatuses: [
    {
      name: 'main',
      state: { running: { startedAt: '' } },
      ready: true,
      restartCount: 0,
      image: '',
      imageID: '',
    },
  ],
};

let revision = 0;

/** Returns a change at a revision above that of all earlier calls. */
export function stored(
  object: ApiObject,
  change: 'ADDED' | 'MODIFIED' | 'DELETED' = 'ADDED',
  request?: Partial<ApiRequest>,
): Fact {
  const defaults = { user: 'kubernetes-admin', host: 'operator', verb: 'update', sentAtMillis: 1 };
  return {
    type: 'object-changed',
    change,
    object,
    revision: ++revision,
    request: request && ({ ...defaults, ...request } as ApiRequest),
  };
}

/** Returns the fact that a cache has received all changes that `stored` has returned. */
export function caughtUp(cache: string): Fact {
  const [host, component, resource] = cache.split(' ');
  const informer = { host, component, resource };
  return { type: 'cache-moved', cache, informer, resourceVersion: revision, relisted: false };
}

export function container(change: 'started' | 'ended', { metadata, spec }: Pod, ready = true): Fact {
  const { uid: podUid, namespace = '', name: pod } = metadata;
  return {
    type: 'container-changed',
    change,
    process: { node: spec.nodeName ?? '', pid: 1, podUid, namespace, pod, container: 'main', ready },
  };
}

/** Returns a health sample in which the agents `a` and `b` are up, unless `health` differs. */
export function sampled(health: Partial<ClusterHealth> = {}): Fact {
  const model = { timing: timingOf.fast, behaviours: [] };
  const healthy = {
    fault: undefined,
    hasOutage: false,
    disturbedAtMillis: undefined,
    informersLagUntilMillis: 0,
    upAgents: new Set(['a', 'b']),
    clockErrorMillis: 0,
  };
  return { type: 'health-sampled', health: { ...healthy, ...health }, model };
}
