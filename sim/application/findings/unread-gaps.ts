/** Finds the objects on the path of the tested Services that set fields which the runs exercise, but do not read. Each is one gap. */

import { listOf, mapOf } from '../../../src/api/formats/json.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import { backendsOf } from '../../checks/availability/ingress-backends.ts';
import { classOf } from '../../checks/availability/route-rules.ts';
import { isOutside, type ServiceTarget } from '../../checks/availability/service-workload.ts';
import { routeKinds } from '../../manifests/gateway-api.ts';
import { namespaceOf, type Manifest } from '../../manifests/manifest.ts';
import { specOf } from '../../manifests/workloads.ts';
import { unreadAnnotations, unreadFields } from '../../scenario/model-gaps/simulated-fields.ts';
import { nameIn } from '../change/inventory.ts';
import { culpritLabel, findingId } from './finding.ts';
import type { GapParts } from '../../manifests/gap.ts';
import type { Setting } from '../../scenario/model-gaps/exercised-settings.ts';

export function unreadGaps(
  manifests: readonly Manifest[],
  targets: readonly ServiceTarget[],
  statesDelay: boolean,
): readonly (GapParts & { readonly id: string })[] {
  const targetOf = (namespace: string | undefined, name: string | undefined): ServiceTarget | undefined =>
    targets.find((one) => one.name === name && (one.namespace ?? 'default') === namespace);
  const routes = manifests.filter(({ object }) =>
    backendsOf(object).some(({ namespace, name }) => targetOf(namespace, name) !== undefined),
  );
  const isUsedBy = (route: Manifest, { kind, metadata }: Manifest['object']): boolean =>
    kind === 'IngressClass'
      ? classOf(route.object as ApiObject) === metadata.name
      : listOf(specOf(route)['parentRefs']).some((parent) => mapOf(parent)['name'] === metadata.name);
  const unreadOf = (manifest: Manifest): readonly Setting[] => {
    const { object } = manifest;
    const all = (): readonly Setting[] => [...unreadFields(object), ...unreadAnnotations(object)];
    if (object.kind === 'Ingress' || routeKinds.includes(object.kind))
      return routes.includes(manifest) ? all() : [];
    if (object.kind === 'IngressClass' || object.kind === 'Gateway')
      return routes.some((route) => isUsedBy(route, object)) ? all() : [];
    if (object.kind !== 'Service') return unreadFields(object);
    const target = targetOf(namespaceOf(manifest), object.metadata.name);
    if (target === undefined) return [];
    return isOutside(target) ? all() : unreadFields(object);
  };
  // The faults change the endpoints of every Service, and the clients send single requests that take no time.
  const run = {
    hasLoad: false,
    hasFailures: true,
    isDisturbed: true,
    statesDelay,
    slowestMillis: 1,
    changedServices: new Set(targets.map(({ name }) => name)),
  };
  return manifests.flatMap((manifest) => {
    const fields = unreadOf(manifest).flatMap((one) => (one.remedyAfter(run) === undefined ? [] : one.name));
    if (fields.length === 0) return [];
    const { kind, metadata } = manifest.translatedFrom ?? manifest.object;
    const name = nameIn(namespaceOf(manifest), kind, metadata.name ?? '');
    return {
      id: findingId('untested', name),
      subject: `${culpritLabel(name)} sets ${fields.join(', ')}, which no run simulates`,
      remedy: 'state a delay with --load-balancer-delay, or test the effect in a scenario with --real',
      isMinor: true,
    };
  });
}
