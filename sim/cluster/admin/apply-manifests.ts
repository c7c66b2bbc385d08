import { withoutNulls } from '../../../src/api/custom/nulls.ts';
import { equalJson, listOf, mapOf, type JsonMap } from '../../../src/api/formats/json.ts';
import { typedProblemOf } from '../../../src/api/managed/typed-validation.ts';
import { ApiError } from '../../../src/api/meta/status.ts';
import { applyMergePatch } from '../../../src/api/patch/merge-patch.ts';
import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import { generateName } from '../../../src/api/validation/names.ts';
import { waitUntil } from './retry.ts';
import { ScenarioError } from '../input/scenario-error.ts';
import { isDefinition } from '../../manifests/kinds.ts';
import {
  keptReplicasAnnotation,
  namespaceOf,
  titleOf,
  type Hook,
  type Manifest,
} from '../../manifests/manifest.ts';
import { immutablePolicyOf } from '../../manifests/releases.ts';
import { withOwnerUids } from '../../manifests/owners.ts';
import { replicasOf } from '../pod-owner.ts';
import {
  deleteObject,
  find,
  get,
  retryConflicts,
  scopeOf,
  withVersion,
  type ObjectRef,
  type Operator,
} from './requests.ts';
import { Task } from './task.ts';
import { dumpRemedy, isExported } from '../../manifests/cluster-export.ts';

const pollMillis = 100;
const hookPollMillis = 500;
/** How long the objects after a hook without a timeout wait for its Job or Pod to complete. */
const hookMillisMax = 30_000;

/** A hook was rejected, failed or timed out. */
export class HookError extends ScenarioError {
  readonly manifest: Manifest;
  /** Applies the delete policies. It is a separate step, because the hook's objects show why it failed. */
  readonly cleanUp: () => Promise<void>;

  constructor(manifest: Manifest, cause: ScenarioError, cleanUp: () => Promise<void>) {
    super(`${manifest.location}: ${cause.message}`, { cause });
    this.manifest = manifest;
    this.cleanUp = cleanUp;
  }
}

interface ApplyOptions {
  readonly isInstall: boolean;
  readonly crdPollMillis?: number;
  /** Wraps the write of each object. */
  readonly around?: (manifest: Manifest, write: () => Promise<void>) => Promise<void>;
}

/**
 * Applies objects in order, like `kubectl apply --server-side --force-conflicts`, and runs Helm hooks. With
 * `isInstall`, no fault has been injected yet, so requests need no preconditions.
 *
 * @throws ScenarioError with the file and line of the object
 */
export async function applyManifests(
  manifests: readonly Manifest[],
  caller: Operator,
  { isInstall, crdPollMillis = pollMillis, around = (_, write) => write() }: ApplyOptions,
): Promise<void> {
  let operator = caller;
  const restartTask = (): void => {
    operator = { ...caller, task: new Task(caller.task.clock, caller.task.timeoutMillis) };
  };
  const temporary: Manifest[] = [];
  const cleanUp = async (): Promise<void> => {
    for (const each of temporary.splice(0)) await remove(each, operator);
  };
  for (const [i, unnamed] of manifests.entries()) {
    const manifest = withName(unnamed, operator);
    const { object, hook, location } = manifest;
    if (hook?.phase === 'skipped') continue;
    const deletesOn = (policy: string): boolean => hook?.deletePolicies.includes(policy) === true;
    try {
      if (deletesOn('before-hook-creation')) await remove(manifest, operator);
      if (object.kind === 'Node') await awaitRegistration(manifest, operator);
      await around(manifest, () => apply(manifest, operator, isInstall));
      if (isDefinition(object)) await awaitEstablished(manifest, operator, crdPollMillis);
      if (hook === undefined) continue;
      const hasCompleted = await awaitHook(manifest, hook, operator);
      // Each hook has its own timeout, which does not count against that of the requests.
      if (hook.timeoutMillis !== undefined) restartTask();
      if (hasCompleted && deletesOn('hook-succeeded')) temporary.push(manifest);
      if (manifests[i + 1]?.hook?.phase !== hook.phase) await cleanUp();
    } catch (error) {
      if (!(error instanceof ScenarioError)) throw error;
      if (hook === undefined)
        throw new ScenarioError(`${location}: ${error.message}${exportHintFor(manifest)}`, { cause: error });
      if (deletesOn('hook-failed')) temporary.push(manifest);
      restartTask();
      throw new HookError(manifest, error, cleanUp);
    }
  }
}

/** Returns a remedy if the object still has what another cluster assigned to it. */
function exportHintFor({ original, sources = [] }: Manifest): string {
  return original === undefined && sources.some(isExported)
    ? `; the object is from another cluster: set \`stand-ins: true\`, or, ${dumpRemedy}`
    : '';
}

function refOf(manifest: Manifest): ObjectRef {
  const { resource, object } = manifest;
  return { resource, name: object.metadata.name ?? '', namespace: namespaceOf(manifest) };
}

/** Generates the name here instead of in the API server, so that a retry cannot create a second object. */
function withName(manifest: Manifest, { world }: Operator): Manifest {
  const { metadata } = manifest.object;
  if (metadata.name !== undefined) return manifest;
  const random = world.random.stream('operator/names');
  const name = generateName(metadata.generateName ?? '', (below) => random.integer(below));
  return { ...manifest, object: { ...manifest.object, metadata: { ...metadata, name } } };
}

async function apply(manifest: Manifest, operator: Operator, isInstall: boolean): Promise<void> {
  const ref = refOf(manifest);
  const client = operator.api.resource(ref.resource);
  const uids: string[] = [];
  for (const { resource, name } of manifest.owners ?? []) {
    const namespace = resource.namespaced ? (ref.namespace ?? 'default') : undefined;
    uids.push((await get({ resource, name, namespace }, operator)).metadata.uid);
  }
  const given = withoutInvalidNulls(mapOf(withOwnerUids(manifest, uids)), manifest, operator);
  await retryConflicts(`applying ${titleOf(manifest.object)}`, operator, async () => {
    const current = isInstall ? undefined : await find(ref, operator);
    const isKept = current?.metadata.annotations?.[keptReplicasAnnotation] !== undefined;
    const object = isKept
      ? { ...given, spec: { ...mapOf(given['spec']), replicas: replicasOf(current) } }
      : given;
    const options = { ...scopeOf(ref), fieldManager: 'kubectl' };
    try {
      const body = current === undefined ? object : withVersion(object, current);
      const result = await client.patch(ref.name, body, { ...options, type: 'apply' });
      if (result.metadata.resourceVersion !== current?.metadata.resourceVersion) operator.onChange?.();
    } catch (error) {
      if (!(error instanceof ApiError) || error.code !== 409) operator.onChange?.();
      const policy =
        current && error instanceof ApiError && error.code === 422 && immutablePolicyOf(manifest);
      if (policy === 'keep') return;
      if (policy === 'recreate') {
        await remove(manifest, operator);
        return apply(manifest, operator, true);
      }
      const problem = error instanceof ApiError ? applyOnlyProblemOf(error, manifest) : undefined;
      if (problem === undefined) throw error;
      operator.notice(
        `${manifest.location}: ${titleOf(manifest.object)} is written without server-side apply, which rejects it: ${problem}`,
      );
      const existing = await find(ref, operator);
      if (existing === undefined)
        await client.create(object as unknown as NewObject<ApiObject>, ref.namespace);
      else if (manifest.resource.isCustom === true) await client.update(withContentOf(existing, object));
      else await client.patch(ref.name, withVersion(object, existing), { ...options, type: 'merge' });
    }
  });
}

/** Charts often render nulls into custom resources, which only server-side apply rejects. */
function withoutInvalidNulls(object: JsonMap, manifest: Manifest, operator: Operator): JsonMap {
  const schema = manifest.resource.publishedSchema ?? {};
  const valid = withoutNulls(object, schema);
  if (!equalJson(valid, withoutNulls(object, schema, true)))
    operator.notice(
      `${manifest.location}: ${titleOf(manifest.object)} is written without its null fields, which server-side apply rejects`,
    );
  return valid;
}

/** The errors for a custom resource in which an apply empties an object, or whose definition has changed. */
const customApplyErrors = /: "null"|not declared in schema|invalid group\/version|typed live object/;

/** Returns the cause of a failed apply if other writes would succeed. */
function applyOnlyProblemOf({ code, message }: ApiError, manifest: Manifest): string | undefined {
  if (manifest.resource.isCustom === true) return customApplyErrors.test(message) ? message : undefined;
  return code === 500 ? serverSideProblemOf(manifest) : undefined;
}

/** Merges the metadata but replaces the rest, because a merge would keep the fields that `object` has dropped. */
function withContentOf(existing: ApiObject, object: JsonMap): ApiObject {
  return {
    ...existing,
    ...object,
    metadata: applyMergePatch(existing.metadata, object['metadata']),
  } as ApiObject;
}

/** Returns why server-side apply rejects a valid object, which happens if it repeats a variable or a port. */
export function serverSideProblemOf({ object, resource }: Manifest): string | undefined {
  if (resource.isCustom === true) return undefined;
  // The owners get their UIDs, which are the keys of that list, only when the object is applied.
  return typedProblemOf(
    { ...mapOf(object), metadata: { ...object.metadata, ownerReferences: [] } },
    resource.schema,
  )?.replaceAll(/\s+/g, ' ');
}

/** Deletes an object if it exists, and waits until it is gone. */
async function remove(manifest: Manifest, operator: Operator): Promise<void> {
  const ref = refOf(manifest);
  const uid = (await find(ref, operator))?.metadata.uid;
  if (uid === undefined) return;
  await deleteObject(ref, { uid, propagationPolicy: 'Background' }, operator);
  await waitUntil(operator, pollMillis, async () =>
    (await find(ref, operator))?.metadata.uid === uid
      ? `${titleOf(manifest.object)} is still terminating`
      : undefined,
  );
}

/** Waits until an agent has created its Node, so that the manifest changes that Node instead of preceding it. */
async function awaitRegistration(manifest: Manifest, operator: Operator): Promise<void> {
  const ref = refOf(manifest);
  if (!operator.world.hosts.some(({ name }) => name === ref.name && name.startsWith('agent-'))) return;
  await waitUntil(operator, pollMillis, async () =>
    (await find(ref, operator)) === undefined ? `${ref.name} has not registered its Node` : undefined,
  );
}

async function awaitEstablished(manifest: Manifest, operator: Operator, everyMillis: number): Promise<void> {
  const title = titleOf(manifest.object);
  // `waitUntil` would let later operations start, which may need the definition.
  while (true) {
    const definition = await find(refOf(manifest), operator);
    if (conditionOf(definition, 'Established')['status'] === 'True') return;
    const names = conditionOf(definition, 'NamesAccepted');
    if (names['status'] === 'False') {
      throw new ScenarioError(`the names of ${title} were rejected: ${String(names['message'])}`);
    }
    if (operator.task.isOverdue) throw new ScenarioError(`${title} was not established in time`);
    await operator.sleep(everyMillis);
  }
}

/** Waits until a hook's Job or Pod has completed, and reports whether it succeeded. */
async function awaitHook(manifest: Manifest, { timeoutMillis }: Hook, operator: Operator): Promise<boolean> {
  const { object, resource, location } = manifest;
  if (resource.isCustom === true || !['Job', 'Pod'].includes(resource.kind)) return true;
  const isOver = (waited: number): boolean =>
    timeoutMillis === undefined
      ? waited >= hookMillisMax || operator.task.isOverdue
      : waited >= timeoutMillis;
  for (let waited = 0; !isOver(waited); waited += hookPollMillis) {
    await operator.sleep(hookPollMillis);
    const current = await find(refOf(manifest), operator);
    const { phase } = statusOf(current);
    // A Job with `ttlSecondsAfterFinished: 0` is deleted as soon as it has finished.
    if (
      current === undefined ||
      phase === 'Succeeded' ||
      conditionOf(current, 'Complete')['status'] === 'True'
    ) {
      return true;
    }
    if (phase === 'Failed' || conditionOf(current, 'Failed')['status'] === 'True') {
      throw new ScenarioError(
        `the hook ${titleOf(object)} failed, so Helm would stop; correct its behaviour model`,
      );
    }
  }
  if (timeoutMillis !== undefined)
    throw new ScenarioError(`the hook ${titleOf(object)} did not complete within ${timeoutMillis / 1000} s`);
  operator.notice(
    `${location}: the hook ${titleOf(object)} has not completed, but the next objects are applied; set \`hook-timeout\` to fail instead`,
  );
  return false;
}

function statusOf(object: ApiObject | undefined): JsonMap {
  return mapOf(mapOf(object)['status']);
}

function conditionOf(object: ApiObject | undefined, type: string): JsonMap {
  return mapOf(listOf(statusOf(object)['conditions']).find((one) => mapOf(one)['type'] === type));
}
