import { mapOf, type JsonMap } from '../../../src/api/formats/json.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import { err, ok } from '../../../src/base/result.ts';
import type { ResourceRef } from '../../../src/client/api-client.ts';
import { controllerRevisions, replicaSets } from '../../../src/client/resources.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import { objectSchema } from '../../cluster/input/schema.ts';
import { readReference, referenceSchema, type NamedObject } from '../../cluster/admin/object-reference.ts';
import { get, patchObject, refText, scopeOf, type Operator } from '../../cluster/admin/requests.ts';
import { operation, type PortableAction } from './action.ts';
import { retry } from '../../cluster/admin/retry.ts';

interface Rollout {
  readonly verb: 'restart' | 'undo';
  readonly ref: NamedObject;
}

const kinds = ['Deployment', 'StatefulSet', 'DaemonSet'];
const workloadSchema = referenceSchema('{deployment: web}', {});

/**
 * `rollout: {restart: {deployment: web}}` replaces the pods of a workload, and `undo` restores its previous
 * template, like `kubectl rollout`. Neither waits for the rollout.
 */
export const rollout: PortableAction<object, Rollout> = {
  ...operation,
  name: 'rollout',
  targets: ({ ref }) => ({ workloads: [ref] }),
  schema: {
    ...objectSchema({ restart: workloadSchema, undo: workloadSchema }),
    minProperties: 1,
    maxProperties: 1,
    description: '{restart: {deployment: web}} or {undo: {deployment: web}}',
  },
  prepare(value, scope) {
    const [verb, target] = Object.entries(value)[0] as [Rollout['verb'], object];
    const ref = readReference(target, workloadSchema, scope);
    if (!ref.ok) return ref;
    const { kind, group } = ref.value.resource;
    if (group !== 'apps' || !kinds.includes(kind))
      return err(`names a ${kind}; expected one of ${kinds.join(', ')}`);
    return ok({ verb, ref: ref.value } satisfies Rollout);
  },
  async perform({ verb, ref }, context) {
    const workload = await get(ref, context);
    if (specOf(workload)['paused'] === true) {
      throw new ScenarioError(
        `cannot ${verb} ${refText(ref)}, because it is paused; resume it with \`patch\``,
      );
    }
    // The patch is computed once, so that a retry does not start a second rollout.
    const template =
      verb === 'restart'
        ? restarted(context)
        : { ...(await previousTemplate(ref, workload, context)), $patch: 'replace' };
    await patchObject(ref, { type: 'strategic' }, () => ({ spec: { template } }), context);
    return {
      hosts: [],
      effect: specOf(workload)['replicas'] !== 0 || `${refText(ref)} has no replicas`,
      faults: [],
    };
  },
};

function restarted({ task }: Operator): JsonMap {
  // kubectl has a resolution of seconds, with which two restarts could be the same.
  const now = new Date(task.clock.wallMillis()).toISOString();
  return { metadata: { annotations: { 'kubectl.kubernetes.io/restartedAt': now } } };
}

/** Returns the pod template of the second newest revision. @throws ScenarioError if there is none */
async function previousTemplate(ref: NamedObject, workload: ApiObject, operator: Operator): Promise<JsonMap> {
  const isDeployment = ref.resource.kind === 'Deployment';
  const history = (isDeployment ? replicaSets : controllerRevisions) as ResourceRef<ApiObject>;
  const { items } = await retry(`listing the revisions of ${refText(ref)}`, operator, () =>
    operator.api.resource(history).list(scopeOf(ref)),
  );
  const revisionOf = (object: ApiObject): number =>
    Number(
      mapOf(object)['revision'] ?? object.metadata.annotations?.['deployment.kubernetes.io/revision'] ?? 0,
    );
  const [, previous] = items
    .filter(({ metadata }) => metadata.ownerReferences?.some(({ uid }) => uid === workload.metadata.uid))
    .toSorted((a, b) => revisionOf(b) - revisionOf(a));
  if (previous === undefined) {
    throw new ScenarioError(
      `${refText(ref)} has no earlier revision; change its template in an earlier step`,
    );
  }
  const template = mapOf(specOf(isDeployment ? previous : mapOf(previous)['data'])['template']);
  const metadata = mapOf(template['metadata']);
  const { 'pod-template-hash': _, ...labels } = mapOf(metadata['labels']);
  return { ...template, metadata: { ...metadata, labels } };
}

function specOf(object: unknown): JsonMap {
  return mapOf(mapOf(object)['spec']);
}
