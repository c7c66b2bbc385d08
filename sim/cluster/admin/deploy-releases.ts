/** Deploys as Flux and Argo CD do: a wave or a dependent release waits until the workloads before it are healthy. */

import { mapOf } from '../../../src/api/formats/json.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import { ConditionTimeout } from '../input/scenario-error.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { namespaceOf, releaseKeyOf, titleOf, type Manifest } from '../../manifests/manifest.ts';
import { awaits, hasHealth, isSameRelease } from '../../manifests/releases.ts';
import { applyManifests } from './apply-manifests.ts';
import { find, type Operator } from './requests.ts';
import { Task } from './task.ts';

const pollMillis = 1000;

/** Like `applyManifests`. `applied` has the objects of the same deployment that precede `manifests`. */
export async function deployReleases(
  manifests: readonly Manifest[],
  caller: Operator,
  options: Parameters<typeof applyManifests>[2],
  applied: readonly Manifest[] = [],
): Promise<void> {
  if (manifests.every((one) => one.healthTimeoutMillis === undefined))
    return applyManifests(manifests, caller, options);
  // A wait does not count against the timeout of the requests after it.
  const operator = () => ({ ...caller, task: new Task(caller.task.clock, caller.task.timeoutMillis) });
  const writes = new Map(applied.map((one) => [one, Promise.resolve()]));
  const waiting: Promise<void>[] = [];
  for (const batch of batchesOf(manifests)) {
    const awaited = [...writes.keys()].filter((one) => awaits(batch[0]!, one));
    const deploy = async (): Promise<void> => {
      for (const one of awaited) await writes.get(one);
      for (const one of awaited.filter(hasHealth)) await awaitHealth(one, batch[0]!, operator);
      await applyManifests(batch, operator(), options);
    };
    const isWaiting = awaited.some((one) => hasHealth(one) || waiting.includes(writes.get(one)!));
    // A container's model resolves names only when it starts, so it needs the Services of later waves.
    const services = batch.filter(({ object, hook }) => object.kind === 'Service' && hook === undefined);
    if (isWaiting && options.isInstall) await applyManifests(services, operator(), options);
    const write = deploy();
    for (const one of batch) writes.set(one, write);
    // Other releases go on meanwhile, because they may supply what the awaited workloads need.
    if (isWaiting) {
      waiting.push(write);
      // Its error is thrown after the loop.
      write.catch(() => undefined);
    } else await write;
  }
  await Promise.all(waiting);
}

/** Splits the objects where a release or a wave ends. */
function batchesOf(manifests: readonly Manifest[]): readonly (readonly Manifest[])[] {
  const starts = manifests.flatMap((one, i) =>
    i === 0 || !isSameRelease(one, manifests[i - 1]!) || awaits(one, manifests[i - 1]!) ? i : [],
  );
  return starts.map((start, i) => manifests.slice(start, starts[i + 1]));
}

async function awaitHealth(manifest: Manifest, blocked: Manifest, operator: () => Operator): Promise<void> {
  const { resource, object, healthTimeoutMillis = 0 } = manifest;
  const ref = { resource, name: object.metadata.name!, namespace: namespaceOf(manifest) };
  let fewest = Infinity;
  for (let idleMillis = 0; ; idleMillis += pollMillis) {
    const current = await find(ref, operator());
    // A finished Job may have been deleted.
    const steps = current === undefined ? 0 : stepsToHealth(current);
    if (steps === 0) return;
    if (steps < fewest) [fewest, idleMillis] = [steps, 0];
    if (idleMillis >= healthTimeoutMillis) {
      // A Job may rightly run for longer than a test can wait.
      if (Number(fieldAt(current, 'status', 'ready')) > 0) return;
      throw new ConditionTimeout(
        `${releaseKeyOf(blocked.release ?? manifest.release!)} is blocked, because ${titleOf(object)} did not become healthy within ${healthTimeoutMillis / 1000} s`,
      );
    }
    await operator().sleep(pollMillis);
  }
}

/** Counts the pods that have yet to be updated, to become available, or to go away. */
function stepsToHealth(workload: ApiObject): number {
  const count = (field: string): number => Number(fieldAt(workload, 'status', field) ?? 0);
  const { replicas, paused, suspend, updateStrategy } = mapOf(fieldAt(workload, 'spec'));
  if (paused === true || suspend === true) return 0;
  if (workload.kind === 'Job') return fieldAt(workload, 'status', 'completionTime') === undefined ? 1 : 0;
  if (count('observedGeneration') !== workload.metadata.generation) return Infinity;
  const wanted = Number(replicas ?? count('desiredNumberScheduled'));
  const kept =
    workload.kind === 'ReplicaSet' || fieldAt(updateStrategy, 'type') === 'OnDelete'
      ? wanted
      : Number(fieldAt(updateStrategy, 'rollingUpdate', 'partition') ?? 0);
  return (
    Math.max(0, wanted - kept - count('updatedReplicas') - count('updatedNumberScheduled')) +
    Math.max(0, wanted - count('availableReplicas') - count('numberAvailable')) +
    Math.max(0, count('replicas') - wanted)
  );
}
