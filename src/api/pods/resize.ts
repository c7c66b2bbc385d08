import { FieldErrors } from '../validation/field-errors.ts';
import { equalJson, isMap, listOf, mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import type { KindPart } from '../kinds/define.ts';
import { withMetadataOf } from '../meta/object-meta.ts';
import { isSidecar } from './all-containers.ts';
import { isMirror } from './annotations.ts';
import { qosClassOf } from './qos-class.ts';

const containerLists = ['containers', 'initContainers'] as const;

/**
 * The `pods/resize` subresource, which changes the CPU and memory of a running pod and its containers
 * (`ValidatePodResize`). Other fields in the request are ignored, but a different set of containers is
 * rejected.
 */
export const resize: KindPart = {
  take(pod, old) {
    const [spec, before] = [mapOf(pod['spec']), mapOf(old['spec'])];
    const lists = containerLists.map((list) => [list, resized(spec[list], before[list])]);
    const { metadata } = withMetadataOf(pod, old);
    return {
      ...old,
      metadata,
      spec: { ...before, resources: spec['resources'], ...Object.fromEntries(lists) },
    };
  },
  forbiddenReason(old) {
    if (isMirror(old)) return 'static pods cannot be resized';
    return mapOf(mapOf(old['spec'])['os'])['name'] === 'windows'
      ? 'windows pods cannot be resized'
      : undefined;
  },
  problems(pod, old) {
    const errors = new FieldErrors();
    const [spec, before] = [mapOf(pod['spec']), mapOf(old['spec'])];
    const { qosClass = qosClassOf(before), containerStatuses } = mapOf(old['status']);
    if (qosClassOf(spec) !== qosClass)
      errors.invalid('spec', 'Pod QOS Class may not change as a result of resizing', qosClass);
    const running = listOf(containerStatuses)
      .map(mapOf)
      .find(({ state }) => isMap(mapOf(state)['running']));
    if (running !== undefined && running['resources'] === undefined)
      errors.forbidden('spec', 'Pod running on node without support for resize');
    if (before['resources'] !== undefined && spec['resources'] === undefined)
      errors.forbidden('spec.resources', 'pod-level resources cannot be removed');
    else checkChange(spec, before, 'spec', 'only cpu and memory resources are mutable', errors);
    const areSame = containerLists.map((list) => checkNames(spec[list], before[list], list, errors));
    if (areSame.includes(false)) return errors.list;
    for (const list of containerLists) {
      for (const [index, container] of listOf(spec[list]).map(mapOf).entries()) {
        const qualifier = list === 'initContainers' && isSidecar(container) ? 'for sidecar containers ' : '';
        const detail = `only cpu and memory resources ${qualifier}are mutable`;
        checkChange(container, mapOf(listOf(before[list])[index]), `spec.${list}[${index}]`, detail, errors);
      }
    }
    return errors.list;
  },
};

function namesOf(containers: unknown): readonly unknown[] {
  return listOf(containers).map((container) => mapOf(container)['name']);
}

function resized(given: unknown, old: unknown): unknown {
  if (given === undefined || !equalJson(namesOf(given), namesOf(old))) return given;
  return listOf(given).map((requested, index) => {
    const { resources, resizePolicy } = mapOf(requested);
    return { ...mapOf(listOf(old)[index]), resources, resizePolicy };
  });
}

/** Checks that the container names are unchanged, and reports whether they are. */
function checkNames(containers: unknown, old: unknown, list: string, errors: FieldErrors): boolean {
  const [names, before] = [namesOf(containers), namesOf(old)];
  if (names.length !== before.length) {
    errors.forbidden(`spec.${list}`, `${list} may not be added or removed on resize`);
    return false;
  }
  const renamed = [...names.keys()].filter((index) => names[index] !== before[index]);
  for (const index of renamed)
    errors.forbidden(`spec.${list}[${index}].name`, `${list} may not be renamed or reordered on resize`);
  return renamed.length === 0;
}

/** `owner` is a container or the pod spec. `detail` is the error for a change to an immutable resource. */
function checkChange(owner: JsonMap, old: JsonMap, path: string, detail: string, errors: FieldErrors): void {
  for (const part of ['requests', 'limits']) {
    if (Object.keys(partOf(old, part)).some((name) => !Object.hasOwn(partOf(owner, part), name)))
      errors.forbidden(`${path}.resources.${part}`, `resource ${part} cannot be removed`);
  }
  if (!equalJson(fixedOf(owner), fixedOf(old))) errors.forbidden('spec', detail);
}

function partOf({ resources }: JsonMap, part: string): JsonMap {
  return mapOf(mapOf(resources)[part]);
}

function fixedOf(owner: JsonMap): unknown {
  const amounts = ['requests', 'limits'].map((part) =>
    Object.entries(partOf(owner, part)).filter(([name]) => name !== 'cpu' && name !== 'memory'),
  );
  return [amounts, mapOf(owner['resources'])['claims'], owner['resizePolicy']];
}
