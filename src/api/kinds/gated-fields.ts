/**
 * drydock keeps some fields that Kubernetes 1.36 drops because their feature gate is off. Kubernetes never validates
 * those, so a manifest that works there can have a value that drydock cannot apply. Such a value is ignored too.
 */

import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import type { Resource } from '../meta/resource.ts';
import { templatePath } from '../pods/template-path.ts';
import { containerLists } from '../support/pod-fields.ts';
import { intOrPercentValue } from '../validation/int-or-percent.ts';

type Path = readonly (string | number)[];
type ResourceName = Pick<Resource, 'group' | 'resource'>;

interface IgnoredValue {
  readonly path: Path;
  /** The value to store instead. If it is undefined, the field is dropped. */
  readonly replacement?: unknown;
  readonly warning: string;
}

/** Returns the values of gated fields in a write that cannot take effect. */
export function findIgnoredValues(
  name: ResourceName,
  object: unknown,
  old?: unknown,
): readonly IgnoredValue[] {
  const key = `${name.group}/${name.resource}`;
  if (key === '/persistentvolumeclaims') return findIgnoredDataSource(object, old);
  if (key === '/pods') return findIgnoredStopSignals(['spec'], object, old);
  const template = templatePath(name);
  if (template === undefined) return [];
  return [
    ...findIgnoredStopSignals([...template, 'spec'], object, key === 'batch/jobs' ? old : undefined),
    ...(key === 'apps/statefulsets' ? findIgnoredMaxUnavailable(object) : []),
  ];
}

/** Returns `object` without the values of `findIgnoredValues`, or the same object if it has none. */
export function withoutIgnoredValues(name: ResourceName, object: JsonMap, old?: JsonMap): JsonMap {
  let result: unknown = object;
  for (const { path, replacement } of findIgnoredValues(name, object, old))
    result = withValueAt(result, path, replacement);
  return result as JsonMap;
}

/** `immutable` is the stored object, if its containers cannot change. */
function findIgnoredStopSignals(
  specPath: Path,
  object: unknown,
  immutable: unknown,
): readonly IgnoredValue[] {
  const spec = mapOf(valueAt(object, specPath));
  const storedSpec = mapOf(valueAt(immutable, specPath));
  const found: IgnoredValue[] = [];
  for (const list of containerLists) {
    for (const [index, container] of listOf(spec[list]).entries()) {
      const { lifecycle, restartPolicy } = mapOf(container);
      const stored = listOf(storedSpec[list])[index];
      const mayHaveLifecycle =
        list === 'containers' || (list === 'initContainers' && restartPolicy === 'Always');
      if (mayHaveLifecycle && stored === undefined) continue;
      const { stopSignal, ...hooks } = mapOf(lifecycle);
      const storedLifecycle = mapOf(stored)['lifecycle'];
      const storedSignal = mapOf(storedLifecycle)['stopSignal'];
      if (stopSignal === storedSignal) continue;
      const kept = storedSignal === undefined ? hooks : { ...hooks, stopSignal: storedSignal };
      const reason = mayHaveLifecycle
        ? 'the change is ignored, because the field is immutable'
        : 'dropped, because only regular containers and sidecars have a lifecycle';
      found.push({
        path: [...specPath, list, index, 'lifecycle'],
        replacement: Object.keys(kept).length === 0 && storedLifecycle === undefined ? undefined : kept,
        warning: `${specPath.join('.')}.${list}[${index}].lifecycle.stopSignal: ${reason}`,
      });
    }
  }
  return found;
}

function findIgnoredMaxUnavailable(set: unknown): readonly IgnoredValue[] {
  const path = ['spec', 'updateStrategy', 'rollingUpdate', 'maxUnavailable'];
  const value = valueAt(set, path);
  if (value === undefined) return [];
  const amount = intOrPercentValue(value);
  if (amount > 0 && (typeof value !== 'string' || (value.endsWith('%') && amount <= 100))) return [];
  const reason = 'dropped, because it is neither a positive number nor a percentage from 1% to 100%';
  return [{ path, warning: `${path.join('.')}: ${reason}` }];
}

/** The only source of a new claim is never dropped, because the claim would then get an empty volume. */
function findIgnoredDataSource(claim: unknown, old: unknown): readonly IgnoredValue[] {
  const path = ['spec', 'dataSourceRef'];
  if (textOf(valueAt(claim, [...path, 'namespace'])) === '') return [];
  const dropped = (reason: string): readonly IgnoredValue[] => [
    { path, warning: `spec.dataSourceRef: dropped, because it has a namespace and ${reason}` },
  ];
  if (old === undefined)
    return isMap(valueAt(claim, ['spec', 'dataSource'])) ? dropped('dataSource is set') : [];
  return valueAt(old, path) === undefined ? dropped('the claim already exists') : [];
}

function valueAt(object: unknown, path: Path): unknown {
  return path.reduce((holder, name) => mapOf(holder)[name], object);
}

function withValueAt(holder: unknown, [step, ...rest]: Path, value: unknown): unknown {
  if (step === undefined) return value;
  if (typeof step === 'number')
    return listOf(holder).with(step, withValueAt(listOf(holder)[step], rest, value));
  return { ...mapOf(holder), [step]: withValueAt(mapOf(holder)[step], rest, value) };
}
