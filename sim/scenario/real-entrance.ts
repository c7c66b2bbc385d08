/** Finds the Service at which the outside client of a real run enters the cluster. A real run can assume no hop. */

import type { ApiObject, NewObject } from '../../src/api/types/meta.ts';
import type { Pod } from '../../src/api/types/pod.ts';
import type { Service } from '../../src/api/types/service.ts';
import { err, ok, type Result } from '../../src/base/result.ts';
import { isIngressController } from '../checks/availability/ingress-controllers.ts';
import { isService, type ServiceTarget } from '../checks/availability/service-workload.ts';
import { hasLabels } from '../cluster/containers/behaviour.ts';
import { fieldAt } from '../manifests/fields.ts';

/** The only ingress controller that a real run has a program for. The pattern is also valid in CEL. */
export const traefikImage = '(^|/)traefik($|[:@])';

export function findEntrance(
  target: ServiceTarget,
  objects: readonly NewObject<ApiObject>[],
): Result<Service, string> {
  const exposedIn = (namespace = 'default'): readonly Service[] =>
    (objects.filter(isService) as Service[]).filter(
      ({ metadata, spec: { type } }) =>
        (metadata.namespace ?? 'default') === namespace && (type === 'LoadBalancer' || type === 'NodePort'),
    );
  if (target.via === 'load-balancer') {
    const service = exposedIn(target.namespace).find(({ metadata }) => metadata.name === target.name);
    return service ? ok(service) : err(`needs a real load balancer; give Service ${target.name} that type`);
  }
  for (const workload of objects.filter((one) => isIngressController(one, target))) {
    const template = fieldAt(workload, 'spec', 'template') as Pod;
    const service = exposedIn(workload.metadata.namespace).find(
      ({ spec: { selector } }) => selector !== undefined && hasLabels(template, selector),
    );
    if (service && template.spec.containers.some(({ image = '' }) => image.match(traefikImage)))
      return ok(service);
  }
  return err('needs Traefik behind a load balancer; add the output of `drydock addon traefik` to `objects`');
}
