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
/**
 * This many values of bookkeeping do not count, so that an object at its limit can still be bound, adopted,
 * restarted and deleted.
 */
const bookkeepingValuesMax = 100;
/** What a container's status may have beyond the parts that repeat its spec. */
const containerStatusValuesMax = 50;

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

/** Returns the number of values that the status of a stored object may have. */
export function statusValuesMaxOf(kind: Kind, stored: object | undefined): number {
  const max = valuesMaxOf(kind);
  if (kind.kind !== 'Pod' || kind.isCustom === true) return max;
  // A container's status repeats its mounts, and its resources twice.
  return max + countContainers(stored) * containerStatusValuesMax + 2 * countValues(specOf(stored));
}

/**
 * Limits the values of an object. Its status is counted separately, so that it can always be reported. Throws
 * ApiError RequestEntityTooLarge.
 *
 * @returns whether the object exceeds `max`, and is accepted only because `current` does too
 */
export function checkObjectSize(
  kind: Kind,
  object: object,
  current?: object,
  max = valuesMaxOf(kind),
): boolean {
  const count = countContent(object);
  if (count > max && !isAllowedGrowth(count, countContent(current), max))
    throw tooManyValues(`an object of kind ${kind.kind}`, max);
  if (kind.isCustom === true) checkLabels(object, current);
  else checkBuiltinParts(object, current);
  const [status, statusBefore] = [mapOf(object)['status'], mapOf(current)['status']];
  if (exceeds(status, statusBefore, max))
    checkPart('status', status, statusBefore, statusValuesMaxOf(kind, current));
  if (hasTooManyManagedFields(object, current))
    throw tooManyValues('metadata.managedFields', managedValuesMax);
  return count > max;
}

/**
 * Like `checkObjectSize`, for the write of a controller (controller-users.ts). A new object has no limit of its
 * own, because the stored template bounds it. An update has one, because a ReplicaSet accumulates the annotations
 * of its Deployment.
 */
export function checkDependentSize(kind: Kind, object: object, current?: object): boolean {
  const max = Math.max(valuesMaxOf(kind), builtinValuesMax);
  return current !== undefined && checkObjectSize(kind, object, current, max);
}

/** Reports whether the managedFields of `object` exceed their limit. */
export function hasTooManyManagedFields(object: object, current?: object): boolean {
  return exceeds(metadataOf(object)['managedFields'], metadataOf(current)['managedFields'], managedValuesMax);
}

/** Also checks templates, because the objects that controllers create from them are not checked. */
function checkBuiltinParts(object: unknown, current: unknown): void {
  checkLabels(object, current);
  checkPart('spec.selector', specOf(object)['selector'], specOf(current)['selector'], labelsMax);
  if (countContainers(object) > Math.max(containersMax, countContainers(current)))
    throw requestEntityTooLargeBecause(`a pod may have at most ${containersMax} containers`);
  const template = templateOf(object);
  if (template !== undefined) checkBuiltinParts(template, templateOf(current));
}

function checkLabels(object: unknown, current: unknown): void {
  const count = countLabels(object);
  if (count > labelsMax && !isAllowedGrowth(count, countLabels(current), labelsMax))
    throw tooManyValues('metadata.labels', labelsMax);
}

function checkPart(subject: string, part: unknown, before: unknown, max: number): void {
  if (exceeds(part, before, max)) throw tooManyValues(subject, max);
}

function exceeds(part: unknown, before: unknown, max: number): boolean {
  if (part === before) return false;
  const count = countValues(part);
  return count > max && !isAllowedGrowth(count, countValues(before), max);
}

/**
 * A stored object may exceed a limit, because of defaults, or because a controller or an earlier release created
 * it. It may then grow up to the next multiple of the step, but never beyond that.
 */
function isAllowedGrowth(count: number, countBefore: number, max: number): boolean {
  return countBefore > max && count <= Math.ceil(countBefore / growthStep) * growthStep;
}

export function tooManyValues(subject: string, max: number): Error {
  return requestEntityTooLargeBecause(
    `${subject} may have at most ${max} fields, map entries and list items in total`,
  );
}

/** Counts the values of an object apart from its status, managedFields and bookkeeping. */
function countContent(object: object | undefined): number {
  const metadata = { ...metadataOf(object), managedFields: undefined };
  const content = { ...object, status: undefined, metadata };
  return countValues(content) - Math.min(bookkeepingValuesMax, countBookkeeping(content));
}

function countLabels(object: unknown): number {
  const { labels } = metadataOf(object);
  return countValues(labels) - Math.min(bookkeepingValuesMax, countReservedKeys(labels));
}

/** Counts the values that components and kubectl add to an existing object, such as `spec.nodeName`. */
function countBookkeeping(object: unknown): number {
  if (object === undefined) return 0;
  const metadata = metadataOf(object);
  return (
    Object.keys(metadata).length +
    Object.keys(specOf(object)).length +
    countValues(metadata['finalizers']) +
    countValues(metadata['ownerReferences']) +
    countReservedKeys(metadata['labels']) +
    countReservedKeys(metadata['annotations']) +
    countBookkeeping(templateOf(object))
  );
}

function countReservedKeys(map: unknown): number {
  return Object.keys(mapOf(map)).filter((key) => key.includes('kubernetes.io/')).length;
}

function countContainers(pod: unknown): number {
  const { containers, initContainers, ephemeralContainers } = specOf(pod);
  return listOf(containers).length + listOf(initContainers).length + listOf(ephemeralContainers).length;
}

function specOf(object: unknown) {
  return mapOf(mapOf(object)['spec']);
}

function metadataOf(object: unknown) {
  return mapOf(mapOf(object)['metadata']);
}

function templateOf(object: unknown): unknown {
  const spec = specOf(object);
  return spec['jobTemplate'] ?? spec['template'] ?? mapOf(object)['template'];
}
