/** What `drydock sim test` assumes about the application's containers and clients, and what it does not test. */

import { targetLabel, type ServiceTarget } from '../checks/availability/service-workload.ts';
import type { Manifest } from '../manifests/manifest.ts';
import { serviceKey } from '../cluster/traffic/endpoint-index.ts';
import type { Assumption } from './assumptions.ts';
import { servicesIn, type ContainerFacts } from './container-facts.ts';
import { defaults } from '../cluster/defaults.ts';

export function* trafficAssumptions(
  targets: readonly ServiceTarget[],
  manifests: readonly Manifest[],
): Iterable<Assumption> {
  if (targets.some(({ via, delay }) => via === undefined && delay !== undefined))
    yield { topic: 'route', text: `A node's proxy keeps a removed endpoint for ${defaults.delay.proxy}.` };
  for (const target of targets) {
    const { via, delay, registration = delay, quorum } = target;
    const label = targetLabel(target);
    if (via !== undefined)
      yield {
        topic: 'route',
        text: `The ${via.replace('-', ' ')} of ${label} removes a pod after ${delay} and adds one after ${registration}; see --load-balancer-delay.`,
      };
    if (quorum !== undefined)
      yield { topic: 'quorum', text: `${label} needs a quorum of ${quorum} pods; see --quorum.` };
  }
  if (manifests.some(({ object }) => object.kind === 'NetworkPolicy'))
    yield {
      topic: 'clients',
      text: 'Clients outside the manifests match every NetworkPolicy rule that can describe them.',
    };
}

/** Returns a sentence for each part of the application's traffic that no run sends. */
export function trafficGaps(
  targets: readonly ServiceTarget[],
  containers: readonly ContainerFacts[],
  manifests: readonly Manifest[],
): readonly string[] {
  const tested = new Set(targets.map(targetLabel));
  const withPorts = servicesIn(manifests)
    .filter((one) => tested.has(serviceKey(one)) && (one.spec.ports ?? []).length > 1)
    .map(serviceKey);
  const callers = containers
    .filter(({ calls }) => calls.some(({ isExternal }) => isExternal))
    .map(({ workload }) => workload.manifest.object.metadata.name);
  return [
    ...(withPorts.length > 0 ? [`Clients used only one port of ${withPorts.join(', ')}.`] : []),
    ...(callers.length > 0
      ? [
          `Calls of ${[...new Set(callers)].join(', ')} to hosts outside the manifests were tested only for DNS.`,
        ]
      : []),
  ];
}
