import { equalJson, mapOf } from '../../../../src/api/formats/json.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';

/** A further delete request may add these finalizers to a terminating object. */
const cascadeFinalizers = ['orphan', 'foregroundDeletion'];

/** Returns the rule for object metadata that a stored update breaks, if any. */
export function checkTransition(previous: ApiObject, object: ApiObject): string | undefined {
  const [before, after] = [previous.metadata, object.metadata];
  if (before.uid !== after.uid || before.creationTimestamp !== after.creationTimestamp)
    return 'changed its uid or creationTimestamp';
  if (before.deletionTimestamp !== undefined) {
    if (after.deletionTimestamp === undefined || after.deletionTimestamp > before.deletionTimestamp)
      return 'had its deletion cancelled or postponed';
    const known = new Set([...cascadeFinalizers, ...(before.finalizers ?? [])]);
    const { finalizers = [] } = after;
    if (finalizers.some((name) => !known.has(name))) return 'gained a finalizer while it was terminating';
    if (finalizers.length === 0 && before.deletionGracePeriodSeconds === 0 && object.kind !== 'Namespace')
      return 'was not removed with its last finalizer';
  }
  return previous.apiVersion === object.apiVersion ? checkGeneration(previous, object) : undefined;
}

function checkGeneration(previous: ApiObject, object: ApiObject): string | undefined {
  const [before, after] = [previous.metadata, object.metadata];
  if (before.generation === undefined) return undefined;
  const step = (after.generation ?? 0) - before.generation;
  if (step !== 0 && step !== 1) return `went from generation ${before.generation} to ${after.generation}`;
  // Other kinds have their own rules, and a custom resource can gain defaults without an update of its spec.
  if (!/^(apps|batch|policy)\//.test(object.apiVersion)) return undefined;
  const isChanged =
    !equalJson(mapOf(previous)['spec'], mapOf(object)['spec']) ||
    (before.deletionTimestamp === undefined && after.deletionTimestamp !== undefined);
  if (isChanged) return step === 0 ? 'changed its desired state without a new generation' : undefined;
  const isAnnotated = object.kind === 'Deployment' && !equalJson(before.annotations, after.annotations);
  return step === 1 && !isAnnotated ? 'got a new generation without a change of its spec' : undefined;
}
