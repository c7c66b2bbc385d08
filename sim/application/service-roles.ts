/** Decides which Services need not stay available, because clients of the application do not rely on them. */

import { matchesLabelSelector, type Labels } from '../../src/api/meta/selector.ts';
import { targetLabel, type ServiceTarget } from '../checks/availability/service-workload.ts';
import type { Manifest } from '../manifests/manifest.ts';
import type { Workload } from '../manifests/workloads.ts';
import { serviceKey } from '../cluster/traffic/endpoint-index.ts';
import type { Assumption } from './assumptions.ts';
import { servicesIn } from './container-facts.ts';
import { isMetricsPort, type Trait } from './guesses/trait.ts';
import { withoutPodIdentity } from './input-checks/selectors.ts';

interface Context {
  readonly manifests: readonly Manifest[];
  readonly workloads: readonly Workload[];
  readonly traits: readonly Trait[];
  /** Set if `--service` names the targets, so that the user cares about their availability. */
  readonly areNamed: boolean;
}

const roleTexts = {
  member: 'selects one member of a StatefulSet, so it only has to recover.',
  metrics: 'has only metrics ports, so its outages do not count; name it with --service if they should.',
} as const;

export function withRoles(
  targets: readonly ServiceTarget[],
  { manifests, workloads, traits, areNamed }: Context,
): readonly ServiceTarget[] {
  const services = new Map(servicesIn(manifests).map((service) => [serviceKey(service), service]));
  return targets.map((target) => {
    const service = services.get(targetLabel(target))!;
    const { selector = {}, ports = [] } = service.spec;
    if (workloads.some((one) => one.namespace === service.metadata.namespace && selectsMember(selector, one)))
      return { ...target, role: 'member' };
    const others = ports.filter((port) => !isMetricsPort(service, port, traits));
    if (others.length === 0) return areNamed ? target : { ...target, role: 'metrics' };
    const main = others.find(({ protocol }) => (protocol ?? 'TCP') === 'TCP');
    return main === undefined || main === ports[0] ? target : { ...target, 'main-port': main.port };
  });
}

function selectsMember(selector: Labels, workload: Workload): boolean {
  const matchLabels = withoutPodIdentity(selector, workload);
  return (
    workload.replicas > 1 &&
    Object.keys(matchLabels).length < Object.keys(selector).length &&
    matchesLabelSelector({ matchLabels }, workload.labels)
  );
}

export function roleAssumptions(targets: readonly ServiceTarget[]): readonly Assumption[] {
  return targets.flatMap((target) =>
    target.role === undefined
      ? []
      : { topic: 'role', text: `Service ${targetLabel(target)} ${roleTexts[target.role]}` },
  );
}
