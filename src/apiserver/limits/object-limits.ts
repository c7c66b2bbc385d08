import { listOf, mapOf } from '../../api/formats/json.ts';
import { requestEntityTooLargeBecause } from '../../api/meta/errors.ts';
import type { Resource } from '../../api/meta/resource.ts';
import { countValues } from '../../api/schema/value-count.ts';

/**
 * This directory limits what one request can cost. A step of a request cannot be interrupted, and its time
 * grows with the number of values (value-count.ts), so these limits bound how long other requests wait.
 */

type Kind = Pick<Resource, 'kind' | 'isCustom'>;

const builtinValuesMax = 25_000;
/** Pods pass through many controllers and the scheduler, and one template creates many of them. */
const podValuesMax = 10_000;
/** For kinds that hold arbitrary JSON, in which real objects reach the store's size limit. */
const documentValuesMax = 60_000;
/** By default only administrators can create definitions, and their schemas are not tracked field by field. */
const definitionValuesMax = 100_000;
const managedValuesMax = 50_000;
/** For labels and selectors, which controllers match against every object of a namespace. */
const labelsMax = 2_000;
/** Many rules and controllers search the containers once for each item of another list. */
const containersMax = 500;

/** How far a stored object that exceeds its limit may still grow. */
export const growthStep = 1_000;

const valuesMaxByKind: ReadonlyMap<string, number> = new Map([
  ['ControllerRevision', documentValuesMax],
  ['CronJob', podValuesMax],
  ['CustomResourceDefinition', definitionValuesMax],
  ['DaemonSet', podValuesMax],
  ['Deployment', podValuesMax],
  ['Job', podValuesMax],
  ['Pod', podValuesMax],
  ['PodTemplate', podValuesMax],
  ['ReplicaSet', podValuesMax],
  ['ReplicationController', podValuesMax],
  ['StatefulSet', podValuesMax],
]);

/** Returns the number of values that an object of the kind may have, apart from its managedFields. */
export function valuesMaxOf({ kind, isCustom }: Kind): number {
  return isCustom === true ? documentValuesMax : (valuesMaxByKind.get(kind) ?? builtinValuesMax);
}

/**
 * Limits the values of an object. Its status is counted separately, so that it can always be reported. Throws
 * ApiError RequestEntityTooLarge.
 */
export function checkObjectSize(kind: Kind, object: object, current?: object): void {
  const max = valuesMaxOf(kind);
  checkPart(`an object of kind ${kind.kind}`, contentOf(object), current && contentOf(current), max);
  checkPart('metadata.labels', metadataOf(object)['labels'], metadataOf(current)['labels'], labelsMax);
  if (kind.isCustom !== true) {
    checkPart('spec.selector', specOf(object)['selector'], specOf(current)['selector'], labelsMax);
    const containers = countContainers(object);
    if (containers > containersMax && containers > countContainers(current))
      throw requestEntityTooLargeBecause(`a pod may have at most ${containersMax} containers`);
  }
  checkPart('status', mapOf(object)['status'], mapOf(current)['status'], max);
  if (hasTooManyManagedFields(object, current))
    throw tooManyValues('metadata.managedFields', managedValuesMax);
}

/** Reports whether the managedFields of `object` exceed their limit. */
export function hasTooManyManagedFields(object: object, current?: object): boolean {
  return exceeds(metadataOf(object)['managedFields'], metadataOf(current)['managedFields'], managedValuesMax);
}

function checkPart(subject: string, part: unknown, before: unknown, max: number): void {
  if (exceeds(part, before, max)) throw tooManyValues(subject, max);
}

function exceeds(part: unknown, before: unknown, max: number): boolean {
  if (part === before) return false;
  const count = countValues(part);
  if (count <= max) return false;
  const countBefore = countValues(before);
  // A stored object may exceed the limit, because of defaults or because an earlier release accepted it. It may
  // then grow by labels and finalizers up to the next multiple of the step, but never beyond that.
  return countBefore <= max || count > Math.ceil(countBefore / growthStep) * growthStep;
}

export function tooManyValues(subject: string, max: number): Error {
  return requestEntityTooLargeBecause(
    `${subject} may have at most ${max} fields, map entries and list items in total`,
  );
}

/** Counts the containers of a pod, or of the pod template within an object. */
function countContainers(object: unknown): number {
  const spec = specOf(object);
  const template = spec['jobTemplate'] ?? spec['template'] ?? mapOf(object)['template'];
  if (template !== undefined) return countContainers(template);
  const { containers, initContainers, ephemeralContainers } = spec;
  return listOf(containers).length + listOf(initContainers).length + listOf(ephemeralContainers).length;
}

function specOf(object: unknown) {
  return mapOf(mapOf(object)['spec']);
}

function metadataOf(object: object | undefined) {
  return mapOf(mapOf(object)['metadata']);
}

function contentOf(object: object): object {
  return { ...object, status: undefined, metadata: { ...metadataOf(object), managedFields: undefined } };
}
