/** Derives from the manifests how clients reach a Service, and how late that route learns of changed endpoints. */

import { listOf, mapOf, textOf } from '../../../src/api/formats/json.ts';
import { matchesLabelSelector, type Labels } from '../../../src/api/meta/selector.ts';
import type { NewObject } from '../../../src/api/types/meta.ts';
import type { Service } from '../../../src/api/types/service.ts';
import { defaults } from '../../cluster/defaults.ts';
import type { Route } from '../../cluster/traffic/network-policies.ts';
import { namespaceOf, type Manifest } from '../../manifests/manifest.ts';
import { podTemplateOf } from '../../manifests/pod-templates.ts';
import { specOf } from '../../manifests/workloads.ts';
import { backendsOf } from './ingress-backends.ts';
import { isService, type ServiceTarget } from './service-workload.ts';

type Delays = Pick<ServiceTarget, 'delay' | 'registration'>;
type ResolvedTarget = ServiceTarget & { readonly hasDefaultDelay?: true };

/** Returns the route by which users reach a Service. */
export function usualRouteOf(service: NewObject<Service>, manifests: readonly Manifest[]): Route {
  const { ingress, className, isAwsIp } = entranceOf(service, manifests);
  if (ingress === undefined) return service.spec.type === 'LoadBalancer' ? 'load-balancer' : 'proxy';
  return isAwsIp || /^(?:alb|gce|azure)/.test(className) ? 'load-balancer' : 'ingress';
}

export function delaysOf(service: NewObject<Service>, via: Route, manifests: readonly Manifest[]): Delays {
  const { delay } = defaults;
  if (via === 'proxy') return service.spec.clusterIP === 'None' ? {} : { delay: delay.proxy };
  const { annotations, className, isAwsIp } = entranceOf(service, manifests);
  // Any other load balancer sends to the node ports of all nodes, where the proxies select the endpoint.
  const tracksPods =
    isAwsIp ||
    service.spec.externalTrafficPolicy === 'Local' ||
    'cloud.google.com/neg' in annotations ||
    /^(?:gce|azure)/.test(className);
  const cloudDelay = tracksPods ? delay.cloud : delay.proxy;
  return {
    delay: via === 'ingress' ? delay.ingress : cloudDelay,
    // A readiness gate holds a pod back until it is registered.
    registration: isAwsIp && !hasReadinessGate(service, manifests) ? defaults.awsRegistration : '0s',
  };
}

/** Fills in the delays of a client that states no `delay`. With one, `registration` defaults to that. */
export function withDefaultDelays(target: ServiceTarget, manifests: readonly Manifest[]): ResolvedTarget {
  const { name, namespace = 'default', via = 'proxy' } = target;
  const service = manifests.find(
    (one) => isService(one.object) && one.object.metadata.name === name && namespaceOf(one) === namespace,
  )?.object;
  if (target.delay !== undefined || service === undefined || !isService(service)) return target;
  return { ...delaysOf(service, via, manifests), ...target, hasDefaultDelay: true };
}

/** Reports whether the scenario states how late the route of a client learns of changed endpoints. */
export function statesDelay(target: ResolvedTarget): boolean {
  return (
    (target.delay !== undefined && target.hasDefaultDelay !== true) || target['health-check'] !== undefined
  );
}

function entranceOf({ metadata }: NewObject<Service>, manifests: readonly Manifest[]) {
  const ingress = manifests.find(({ object }) =>
    backendsOf(object).some(
      ({ namespace, name }) => namespace === metadata.namespace && name === metadata.name,
    ),
  );
  const annotations = { ...ingress?.object.metadata.annotations, ...metadata.annotations };
  const className = textOf(
    (ingress && specOf(ingress)['ingressClassName']) ?? annotations['kubernetes.io/ingress.class'],
  );
  const isAwsIp = Object.entries(annotations).some(
    ([key, value]) => (key.endsWith('target-type') && value === 'ip') || value === 'nlb-ip',
  );
  return { ingress, annotations, className, isAwsIp };
}

function hasReadinessGate({ metadata, spec }: NewObject<Service>, manifests: readonly Manifest[]): boolean {
  return manifests.some((manifest) => {
    const { kind, metadata: own } = manifest.object;
    if (kind === 'Namespace' && own.name === metadata.namespace)
      return own.labels?.['elbv2.k8s.aws/pod-readiness-gate-inject'] === 'enabled';
    const template = podTemplateOf({ ...manifest, object: manifest.original ?? manifest.object });
    const labels = mapOf(mapOf(template?.['metadata'])['labels']) as Labels;
    return (
      listOf(mapOf(template?.['spec'])['readinessGates']).length > 0 &&
      namespaceOf(manifest) === metadata.namespace &&
      matchesLabelSelector({ matchLabels: spec.selector ?? {} }, labels)
    );
  });
}
