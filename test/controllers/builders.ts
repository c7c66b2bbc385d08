import type { ReplicationController } from '../../src/api/types/core.ts';
import type { ObjectMeta } from '../../src/api/types/meta.ts';
import type { Node } from '../../src/api/types/node.ts';
import type { Pod, PodStatus } from '../../src/api/types/pod.ts';
import type { Service } from '../../src/api/types/service.ts';

/** Builders for stored objects. A test specifies only the fields that it cares about. */

export function meta(name: string, overrides: Partial<ObjectMeta> = {}): ObjectMeta {
  return {
    name,
    namespace: 'default',
    uid: `uid-of-${name}`,
    resourceVersion: '1',
    creationTimestamp: '2026-11-23T00:00:00Z',
    ...overrides,
  };
}

export interface PodOptions {
  readonly node?: string;
  readonly phase?: NonNullable<PodStatus['phase']>;
  readonly ready?: boolean;
  readonly readySince?: string;
  readonly restarts?: number;
  readonly ip?: string;
  readonly metadata?: Partial<ObjectMeta>;
  readonly spec?: Partial<Pod['spec']>;
}

export function pod(name: string, options: PodOptions = {}): Pod {
  const { node, phase = 'Running', ready = false, restarts = 0, ip } = options;
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: meta(name, { labels: { app: 'web' }, ...options.metadata }),
    spec: {
      containers: [{ name: 'main', image: 'web', ports: [{ name: 'http', containerPort: 8080 }] }],
      ...(node === undefined ? {} : { nodeName: node }),
      ...options.spec,
    },
    status: {
      phase,
      conditions: [
        {
          type: 'Ready',
          status: ready ? 'True' : 'False',
          lastTransitionTime: options.readySince ?? '2026-11-23T00:00:00Z',
        },
      ],
      containerStatuses: [{ name: 'main', ready, restartCount: restarts, image: 'web', imageID: '' }],
      ...(ip === undefined ? {} : { podIP: ip, podIPs: [{ ip }] }),
    },
  };
}

export function replicationController(
  replicas: number,
  overrides: Partial<ReplicationController> = {},
): ReplicationController {
  return {
    apiVersion: 'v1',
    kind: 'ReplicationController',
    metadata: meta('web', { generation: 1 }),
    spec: {
      replicas,
      selector: { app: 'web' },
      template: {
        metadata: { labels: { app: 'web' } },
        spec: {
          containers: [{ name: 'main', image: 'web', ports: [{ name: 'http', containerPort: 8080 }] }],
        },
      },
    },
    ...overrides,
  };
}

export const ownedByWeb: Partial<ObjectMeta> = {
  ownerReferences: [
    {
      apiVersion: 'v1',
      kind: 'ReplicationController',
      name: 'web',
      uid: 'uid-of-web',
      controller: true,
      blockOwnerDeletion: true,
    },
  ],
};

export function node(
  name: string,
  ready: 'True' | 'False' | 'Unknown' = 'True',
  overrides: Partial<Node> = {},
): Node {
  const { namespace: _, ...metadata } = meta(name);
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata,
    spec: {},
    status: { conditions: [{ type: 'Ready', status: ready, lastHeartbeatTime: '2026-11-23T00:00:00Z' }] },
    ...overrides,
  };
}

export function service(overrides: Partial<Service['spec']> = {}): Service {
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: meta('web'),
    spec: {
      clusterIP: '10.96.0.10',
      selector: { app: 'web' },
      ports: [{ port: 80, targetPort: 'http' }],
      ...overrides,
    },
  };
}
