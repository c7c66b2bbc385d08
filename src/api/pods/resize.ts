import { FieldErrors } from '../field-errors.ts';
import { equalJson, isMap, listOf, mapOf } from '../json.ts';
import type { JsonMap } from '../json.ts';
import type { KindPart } from '../kinds/define.ts';
import { withMetadataOf } from '../object-meta.ts';
import { qosClassOf } from './qos-class.ts';

const containerLists = ['containers', 'initContainers'] as const;

/** `pods/resize`: how much of a node a pod gets while it runs. All else that is sent is passed over. */
export const resize: KindPart = {
  take(pod, old) {
    const [spec, before] = [mapOf(pod['spec']), mapOf(old['spec'])];
    const lists = containerLists
      .filter((list) => before[list] !== undefined)
      .map((list) => [list, listOf(before[list]).map((container) => resized(mapOf(container), spec[list]))]);
    const { metadata } = withMetadataOf(pod, old);
    return { ...old, metadata, spec: { ...before, ...Object.fromEntries(lists) } };
  },
  problems(pod, old) {
    const errors = new FieldErrors();
    const [spec, before] = [mapOf(pod['spec']), mapOf(old['spec'])];
    const running = listOf(mapOf(old['status'])['containerStatuses'])
      .map(mapOf)
      .find(({ state }) => isMap(mapOf(state)['running']));
    if (running !== undefined && running['resources'] === undefined)
      errors.forbidden('spec', 'Pod running on node without support for resize');
    for (const list of containerLists) {
      for (const [index, container] of listOf(spec[list]).map(mapOf).entries())
        checkChange(
          container,
          mapOf(listOf(before[list])[index]),
          `spec.${list}[${index}].resources`,
          errors,
        );
    }
    const had = mapOf(old['status'])['qosClass'] ?? qosClassOf(before);
    const qosClass = qosClassOf(spec);
    if (qosClass !== had)
      errors.invalid('spec', 'Pod QOS Class may not change as a result of resizing', qosClass);
    return errors.list;
  },
};

function resized(container: JsonMap, given: unknown): JsonMap {
  const asked = listOf(given)
    .map(mapOf)
    .find(({ name }) => name === container['name']);
  if (asked === undefined) return container;
  const { resources, resizePolicy } = asked;
  return { ...container, resources: resources ?? {}, ...(resizePolicy !== undefined && { resizePolicy }) };
}

function checkChange(container: JsonMap, old: JsonMap, path: string, errors: FieldErrors): void {
  const [resources, before] = [mapOf(container['resources']), mapOf(old['resources'])];
  const fixedOf = (all: JsonMap): unknown =>
    ['requests', 'limits'].map((part) =>
      Object.entries(mapOf(all[part])).filter(([name]) => name !== 'cpu' && name !== 'memory'),
    );
  if (!equalJson(fixedOf(resources), fixedOf(before)))
    errors.forbidden('spec', 'only cpu and memory resources are mutable');
  for (const part of ['requests', 'limits']) {
    const names = Object.keys(mapOf(resources[part]));
    if (Object.keys(mapOf(before[part])).some((name) => !names.includes(name)))
      errors.forbidden(`${path}.${part}`, `resource ${part} cannot be removed`);
  }
}
