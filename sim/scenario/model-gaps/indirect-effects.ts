/** Recognizes the steps that are simulated themselves, but to which a system outside the simulation would react. */

import { listOf, mapOf, textOf } from '../../../src/api/formats/json.ts';
import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { isGatewayObject } from '../../manifests/gateway-api.ts';
import type { Targets } from '../actions/footprint.ts';
import type { Model } from './unmodelled-pods.ts';

type IndirectEffect = readonly [object: NewObject<ApiObject>, reason: string];

const excludedLabel = 'node.kubernetes.io/exclude-from-external-load-balancers';

/** Yields the objects through which a step would have a further effect on a real cluster. */
export function* indirectEffectsOf(targets: Targets, { raw, catalog }: Model): Iterable<IndirectEffect> {
  const labels = patchedLabelsOf(targets.patch);
  const custom = catalog.versions
    .filter(({ resource, object }) => resource.isCustom === true && !isGatewayObject(object))
    .map(({ object }) => object);
  if (labels.length > 0 && (raw.controllers ?? raw.extensions) === undefined)
    for (const object of [...catalog.foreign, ...custom]) {
      const words = JSON.stringify(fieldAt(object, 'spec') ?? {}).split(/[^\w./-]+/);
      const label = labels.find((one) => words.includes(one));
      if (label !== undefined) yield [object, `it names the label ${label}, but no controller acts on it`];
    }
  for (const { name, via } of raw.workload?.service ?? []) {
    const { object } =
      catalog.versions.findLast(
        (one) => one.object.kind === 'Service' && one.object.metadata.name === name,
      ) ?? {};
    if (via !== 'load-balancer' || object === undefined) continue;
    const isLocal = fieldAt(object, 'spec', 'externalTrafficPolicy') === 'Local';
    if (labels.includes(excludedLabel) || (isLocal && targets.cordons === true))
      yield [
        object,
        'its load balancer sends to the pods directly, while some drop cordoned or excluded nodes',
      ];
  }
}

function patchedLabelsOf(body: unknown): readonly string[] {
  const pointers = listOf(body).flatMap(
    (operation) => /^\/metadata\/labels\/(.+)/.exec(textOf(fieldAt(operation, 'path')))?.[1] ?? [],
  );
  return [
    ...Object.keys(mapOf(fieldAt(body, 'metadata', 'labels'))),
    ...pointers.map((key) => key.replaceAll('~1', '/')),
  ];
}
