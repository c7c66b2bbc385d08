/** Recognizes the workloads that proxy the requests of Ingresses and routes. */

import { listOf, mapOf, textOf } from '../../../src/api/formats/json.ts';
import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { Service } from '../../../src/api/types/service.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import { workloadId } from '../../cluster/containers/behaviour.ts';
import { fieldAt } from '../../manifests/fields.ts';
import type { ServiceTarget } from './service-workload.ts';

export const controllerKinds = ['Deployment', 'DaemonSet', 'StatefulSet'];

const proxies = /\b(?:ingress|ingressgateway|traefik|skipper|kong|emissary|apisix)\b/;
/** These accompany a proxy, or configure a cloud's load balancer, and receive no requests of its clients. */
const helpers = /\b(?:default-?backend|admission|operator|exporter|alb|gce|azure|postgres(?:ql)?|etcd)\b/;

/** Reports whether a workload is the one that the target names, or else looks like an ingress controller. */
export function isIngressController(
  workload: NewObject<ApiObject>,
  { via, controller }: ServiceTarget,
): boolean {
  if (via !== 'ingress' || !controllerKinds.includes(workload.kind ?? '')) return false;
  if (controller !== undefined) return controller === workloadId(workload);
  const title = `${workload.metadata.name} ${textOf(containerOf(workload)['image'])}`;
  return statedClassOf(workload) !== undefined || (proxies.test(title) && !helpers.test(title));
}

/** Returns the only class that a controller serves, if its arguments name one. */
export function statedClassOf(workload: NewObject<ApiObject>): string | undefined {
  const { command, args, image } = containerOf(workload);
  if (/\b(?:alb|aws|external-dns|cert-manager)\b/.test(textOf(image))) return undefined;
  return /ingress-?class[= ]([\w.-]+)/i.exec([...listOf(command), ...listOf(args)].join(' '))?.[1];
}

export function listWorkloads(state: ClusterState): readonly ApiObject[] {
  return controllerKinds.flatMap((kind) => state.list({ group: 'apps', kind }));
}

export function isExposed({ spec: { type } }: Service): boolean {
  return type === 'LoadBalancer' || type === 'NodePort';
}

export function templateOf(workload: ApiObject): Pick<Pod, 'metadata'> {
  const labels = fieldAt(workload, 'spec', 'template', 'metadata', 'labels') as Pod['metadata']['labels'];
  return { metadata: { ...workload.metadata, labels: labels ?? {} } };
}

function containerOf(workload: NewObject<ApiObject>): Readonly<Record<string, unknown>> {
  return mapOf(listOf(fieldAt(workload, 'spec', 'template', 'spec', 'containers'))[0]);
}
