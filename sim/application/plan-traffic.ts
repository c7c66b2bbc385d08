/** Decides how clients reach each Service, and how many pods it needs. */

import { mapOf } from '../../src/api/formats/json.ts';
import type { Service, ServicePort } from '../../src/api/types/service.ts';
import { backendsOf } from '../checks/availability/ingress-backends.ts';
import { delaysOf, usualRouteOf } from '../checks/availability/route-delays.ts';
import {
  isPort,
  targetLabel,
  testedPort,
  type ServiceTarget,
} from '../checks/availability/service-workload.ts';
import { fitsPod, selects } from '../cluster/containers/pod-ports.ts';
import { isGatewayObject } from '../manifests/gateway-api.ts';
import type { Manifest } from '../manifests/manifest.ts';
import { serviceKey } from '../cluster/traffic/endpoint-index.ts';
import type { TestSettings } from './application.ts';
import { servicesIn, type ContainerFacts } from './container-facts.ts';
import { portUsesIn } from './guesses/custom-routes.ts';
import type { Trait } from './guesses/trait.ts';
import { isNamed } from './select-services.ts';

export function planTraffic(
  targets: readonly ServiceTarget[],
  manifests: readonly Manifest[],
  containers: readonly ContainerFacts[],
  traits: readonly Trait[],
  { loadBalancerDelay, quorums }: TestSettings,
): readonly ServiceTarget[] {
  const services = new Map(servicesIn(manifests).map((service) => [serviceKey(service), service]));
  const planned = targets.map((target) => {
    const label = targetLabel(target);
    const service = services.get(label)!;
    const backends = containers.filter(({ workload }) => selects(service, { metadata: workload }));
    const quorum =
      quorums.findLast(({ service: name }) => isNamed(label, name))?.pods ?? quorumOf(backends, traits);
    return {
      ...target,
      ...routeOf(service, manifests, loadBalancerDelay),
      ...(quorum > 1 && { quorum }),
    };
  });
  if (loadBalancerDelay === undefined || planned.some(({ via }) => via !== undefined)) return planned;
  // The user's load balancer is not in the manifests, so it may be in front of any Service with a cluster IP.
  return planned.map((target) =>
    target.delay === undefined
      ? target
      : { ...target, via: 'ingress', delay: loadBalancerDelay, registration: '0s' },
  );
}

/**
 * A headless Service only supplies addresses, so its ports may be placeholders. Returns the target with the port
 * that a route, a custom resource, a caller or a quorum shows to be in use, or undefined if there is none.
 */
export function withUsedPort(
  target: ServiceTarget,
  manifests: readonly Manifest[],
  containers: readonly ContainerFacts[],
  foreign: readonly Manifest['object'][],
): ServiceTarget | undefined {
  const service = serviceOf(target, manifests);
  if (service.spec.clusterIP !== 'None' || target.via !== undefined) return target;
  const backends = containers
    .filter(({ workload }) => selects(service, { metadata: workload }))
    .map(({ workload }) => workload);
  const custom = manifests.flatMap(({ resource, object }) =>
    resource.isCustom === true && !isGatewayObject(object) ? object : [],
  );
  const calls = [
    ...containers.flatMap(({ workload, calls: own }) =>
      own.map((call) => ({ ...call, namespace: call.namespace ?? workload.namespace })),
    ),
    ...[...foreign, ...custom].flatMap((one) => portUsesIn(mapOf(one)['spec'], one.metadata.namespace)),
  ].filter(
    (call) => `${call.namespace ?? service.metadata.namespace}/${call.service}` === serviceKey(service),
  );
  const isCalled = (port: ServicePort): boolean =>
    target.quorum !== undefined || calls.some((call) => call.port === undefined || isPort(port, call.port));
  const used =
    service.spec.ports?.filter((port) => isCalled(port) && backends.every((one) => fitsPod(port, one))) ?? [];
  if (used.length === 0) return undefined;
  const main = target['main-port'] ?? service.spec.ports![0]!.port;
  return used.some(({ port }) => port === main) ? target : { ...target, 'main-port': used[0]!.port };
}

/** Returns the ports to which the clients of a target may send. */
export function clientPortsOf(
  target: ServiceTarget,
  manifests: readonly Manifest[],
): readonly (readonly [Service, ServicePort])[] {
  const service = serviceOf(target, manifests);
  const routed = manifests
    .flatMap(({ object }) => backendsOf(object))
    .filter(
      ({ namespace, name, port }) =>
        `${namespace}/${name}` === serviceKey(service) && testedPort(service, port).ok,
    );
  return (routed.length > 0 ? routed.map(({ port }) => port) : [target['main-port']])
    .map((port) => testedPort(service, port))
    .flatMap((port) => (port.ok ? [[service, port.value] as const] : []));
}

function serviceOf(target: ServiceTarget, manifests: readonly Manifest[]): Service {
  return servicesIn(manifests).find((one) => serviceKey(one) === targetLabel(target))!;
}

function routeOf(
  service: Service,
  manifests: readonly Manifest[],
  delay: string | undefined,
): Pick<ServiceTarget, 'via' | 'delay' | 'registration'> {
  const via = usualRouteOf(service, manifests);
  const delays = delaysOf(service, via, manifests);
  return via === 'proxy' ? delays : { via, ...delays, ...(delay !== undefined && { delay }) };
}

/** A workload's quorum applies to the Services that only it serves. */
function quorumOf(backends: readonly ContainerFacts[], traits: readonly Trait[]): number {
  const [workload, ...others] = new Set(backends.map((one) => one.workload));
  const trait = traits.find((one) => one.workload === workload && 'quorum' in one.statement);
  return others.length > 0 ? 1 : (trait?.statement.quorum ?? 1);
}
