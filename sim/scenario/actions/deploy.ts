import { mapOf } from '../../../src/api/formats/json.ts';
import { err, ok } from '../../../src/base/result.ts';
import { rejectedDeployment, replicaDrop } from '../../checks/operations/damage.ts';
import { autoscalerOf, type Replicated } from '../../checks/operations/settled.ts';
import { HookError } from '../../cluster/admin/apply-manifests.ts';
import { deployReleases } from '../../cluster/admin/deploy-releases.ts';
import { ConditionTimeout, ScenarioError } from '../../cluster/input/scenario-error.ts';
import { objectSchema } from '../../cluster/input/schema.ts';
import { namespaceOf, type Manifest } from '../../manifests/manifest.ts';
import type { RawObject } from '../../manifests/object-catalog.ts';
import { supportedOnHosts, manifestSchema, type OperatorContext, type PortableAction } from './action.ts';
import { hostFault } from './footprint.ts';
import { procedure, withNewTask } from './procedure.ts';
import { scaleWorkload } from './scale.ts';
import { failedHook } from '../../checks/operations/failed-hook.ts';
import { readReference, referenceSchema, type NamedObject } from '../../cluster/admin/object-reference.ts';
import { deleteObject, find } from '../../cluster/admin/requests.ts';
import { pendingEffect } from '../effects.ts';

const removedSchema = referenceSchema('{service: old}', {});

interface Deploy<T, Reference> {
  /** Deleted as by `helm upgrade`: after the objects are applied, and before the last hooks. */
  readonly remove?: readonly Reference[];
  readonly objects: readonly T[];
  readonly 'scaled-up'?: boolean;
}

/**
 * `deploy: {objects: [{file: app}]}` applies manifests, and reports the replicas that this removes by accident. With
 * `scaled-up`, an autoscaled workload first gets one more replica than its manifest has, as it would under load.
 */
export const deploy: PortableAction<Deploy<RawObject, object>, Deploy<Manifest, NamedObject>> = {
  ...procedure,
  name: 'deploy',
  real: supportedOnHosts,
  ...hostFault,
  targets: ({ remove = [] }) => ({ writes: 'manifests', deleted: remove }),
  schema: objectSchema(
    {
      objects: { type: 'array', items: manifestSchema, minItems: 1 },
      remove: { type: 'array', items: removedSchema },
      'scaled-up': { type: 'boolean' },
    },
    ['objects'],
  ),
  prepare(raw, scope, locate) {
    const remove: NamedObject[] = [];
    for (const written of raw.remove ?? []) {
      const ref = readReference(written, removedSchema, scope);
      if (!ref.ok) return ref;
      remove.push(ref.value);
    }
    const added = scope.catalog.add(
      raw.objects.map((item, i) => ({ item, locate: (path) => locate(['objects', i, ...path]) })),
    );
    return added.ok
      ? ok({ ...raw, remove, objects: added.value })
      : err(`has an invalid manifest: ${added.error[0]!.text}`);
  },
  async perform({ objects, remove = [], 'scaled-up': isScaledUp = false }, context) {
    const { effect, occur } = pendingEffect('its objects were skipped, or already had these values');
    let current = objects[0];
    const lastHooks = objects.findLastIndex(({ hook }) => hook === undefined || hook.phase === 'pre') + 1;
    try {
      await deployReleases(
        objects.slice(0, lastHooks),
        { ...withNewTask(context), onChange: occur },
        {
          isInstall: false,
          around: (manifest, apply) =>
            checkReplicas(manifest, apply, isScaledUp, context).finally(() => (current = manifest)),
        },
      );
      const operator = { ...withNewTask(context), onChange: occur };
      for (const ref of remove) {
        const uid = (await find(ref, operator))?.metadata.uid;
        if (uid === undefined) continue;
        occur();
        await deleteObject(ref, { uid, propagationPolicy: 'Background' }, operator);
      }
      await deployReleases(
        objects.slice(lastHooks),
        operator,
        { isInstall: false },
        objects.slice(0, lastHooks),
      );
    } catch (error) {
      if (!(error instanceof ScenarioError) || error instanceof ConditionTimeout) throw error;
      if (error instanceof HookError) {
        context.report(failedHook(error, objects, context.state));
        await error.cleanUp();
      } else context.report(rejectedDeployment(current!, error.message));
    }
    return { hosts: [], effect, faults: [] };
  },
};

async function checkReplicas(
  manifest: Manifest,
  apply: () => Promise<void>,
  isScaledUp: boolean,
  context: OperatorContext,
): Promise<void> {
  const { state } = context;
  const { object, resource } = manifest;
  const read = () => state.get<Replicated>(resource, namespaceOf(manifest), object.metadata.name ?? '');
  const workload = read();
  if (workload === undefined || resource.scaling === undefined || resource.isCustom === true) return apply();
  const written = mapOf(mapOf(object)['spec'])['replicas'] ?? undefined;
  const autoscaler = autoscalerOf(workload, state);
  let before = workload.spec.replicas ?? 1;
  if (isScaledUp && before === written && before > 0 && before < (autoscaler?.spec.maxReplicas ?? 0))
    await scaleWorkload(workload, ++before, context);
  await apply();
  if (context.catchUp) await context.catchUp();
  const after = read()?.spec.replicas ?? before;
  // Without an autoscaler, a lower number in the manifest is intended.
  if (after < before && after === (written ?? 1) && (autoscaler !== undefined || written === undefined))
    context.report(replicaDrop(workload, { before, after, isWritten: written !== undefined }));
}
