/** Finds the Services on which no client seems to wait, so that a temporary outage is only a warning. */

import { mapOf } from '../../../src/api/formats/json.ts';
import type { Service } from '../../../src/api/types/service.ts';
import { targetLabel, type ServiceTarget } from '../../checks/availability/service-workload.ts';
import { selects } from '../../cluster/containers/pod-ports.ts';
import { webhooksOf } from '../../manifests/adapt.ts';
import { fieldAt } from '../../manifests/fields.ts';
import type { Manifest } from '../../manifests/manifest.ts';
import { serviceKey } from '../../cluster/traffic/endpoint-index.ts';
import type { Assumption } from '../assumptions.ts';
import { servicesIn, type ContainerFacts } from '../container-facts.ts';
import { isMetricsPort, type Trait } from './trait.ts';

interface Context {
  readonly manifests: readonly Manifest[];
  readonly containers: readonly ContainerFacts[];
  readonly traits: readonly Trait[];
}

/** Returns the assumption about each such Service, by its label. */
export function auxiliaryServices(
  targets: readonly ServiceTarget[],
  context: Context,
): ReadonlyMap<string, Assumption> {
  const internal = new Set(targets.filter(({ via, role }) => (via ?? role) === undefined).map(targetLabel));
  const found = new Map<string, Assumption>();
  for (const service of servicesIn(context.manifests)) {
    const label = serviceKey(service);
    const reason = internal.has(label) ? whyAuxiliary(service, context) : undefined;
    if (reason === undefined) continue;
    const text = `Service ${label} ${reason}, so a temporary outage is a warning; name it with --service for an error.`;
    found.set(label, { topic: 'role', text });
  }
  return found;
}

function whyAuxiliary(service: Service, context: Context): string | undefined {
  const { metadata, spec } = service;
  const ports = (spec.ports ?? []).filter((port) => !isMetricsPort(service, port, context.traits));
  if (spec.type === 'NodePort' || ports.length > 1) return undefined;
  const webhooks = context.manifests
    .flatMap(({ object, original = object }) => webhooksOf(original))
    .filter(({ clientConfig }) => {
      const { name, namespace } = mapOf(fieldAt(clientConfig, 'service'));
      return name === metadata.name && namespace === metadata.namespace;
    });
  if (webhooks.some(({ failurePolicy }) => failurePolicy !== 'Ignore')) return undefined;
  if (webhooks.length > 0) return 'serves webhooks whose failures the API server ignores';
  const backends = context.containers.filter(({ workload }) => selects(service, { metadata: workload }));
  return backends.some(isController) ? 'seems to belong to a controller with leader election' : undefined;
}

/** The members of a StatefulSet that elect a leader are a data store, not a controller. */
function isController({ workload, settings }: ContainerFacts): boolean {
  return workload.kind === 'Deployment' && settings.some(({ text }) => /leader.?elect/i.test(text));
}
