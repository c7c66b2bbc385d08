import { withCondition } from '../../api/meta/conditions.ts';
import { badRequest, forbidden, success, tooManyRequests } from '../../api/meta/errors.ts';
import { isMap, listOf, mapOf, textOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { selects } from '../../api/meta/label-selector.ts';
import { ApiError, isApiError } from '../../api/meta/status.ts';
import { formatTime } from '../../api/formats/time.ts';
import { isPodTerminal, isPodTerminating } from '../../api/pods/state.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { Pod } from '../../api/types/pod.ts';
import { defineLimit } from '../../base/limits.ts';
import { err, ok, type Result } from '../../base/result.ts';
import type { HttpResponse } from '../../platform/http.ts';
import { checkPreconditions } from '../registry/deletion.ts';
import { deleteOptionsOf } from '../requests/delete-options.ts';
import type { DeleteOptions } from '../requests/delete-options.ts';
import type { Registry } from '../registry/registry.ts';
import type { ResourceCall } from '../requests/resource-call.ts';
import { statusResponse, valueResponse } from '../requests/responses.ts';
import { ownWrites } from '../requests/write-options.ts';
import type { SubresourceHandler } from './handler.ts';

/**
 * The maximum size of a budget's `disruptedPods`. Further evictions must wait for the disruption controller.
 */
const disruptedPodsMax = defineLimit('apiserver.disrupted-pods', 2_000, [2, 4]);
/** The number of attempts if the pod keeps changing. */
const attemptsMax = defineLimit('apiserver.eviction-attempts', 10, [2, 4]);
const retrySeconds = 10;

/**
 * Handles POST pods/NAME/eviction, which deletes the pod unless that would violate its PodDisruptionBudget.
 */
export const eviction: SubresourceHandler = async (call, { group, version, kind }) => {
  const body = await call.runStep(() => call.objectIn({ group, version, kind }));
  if (body.metadata.name !== call.name) {
    throw badRequest('name in URL does not match name in Eviction object');
  }
  const admitted = (await call.admit('CREATE', body)) as unknown as JsonMap;
  const given = deleteOptionsOf(mapOf(admitted['deleteOptions']));
  const deletion = { ...given, dryRun: given.dryRun || call.writeOptions.dryRun };
  for (let attempt = 1; ; attempt++) {
    try {
      return (await evict(call, deletion)) ?? statusResponse(success(undefined, 201), call.serializer);
    } catch (error) {
      const isStale = isApiError(error, 'Conflict') && given.resourceVersion === undefined;
      if (!isStale || attempt === attemptsMax.value) throw error;
    }
  }
};

/** Rejects with Conflict if the pod changed after its budget was checked. */
async function evict(call: ResourceCall, deletion: DeleteOptions): Promise<HttpResponse | undefined> {
  const { info, name, registry, parts } = call;
  const options = { ...call.writeOptions, dryRun: deletion.dryRun, isAdmitted: true } as const;
  const pod = (await registry.get(info.namespace, name)) as Pod;
  // Check before updating the budget, because every attempt would consume a disruption.
  checkPreconditions(registry.resource, pod, deletion);
  const remove = async (requiresSameVersion: boolean): Promise<undefined> => {
    let { resourceVersion = requiresSameVersion ? pod.metadata.resourceVersion : undefined } = deletion;
    if (!deletion.dryRun) {
      const marked = await markAsTarget(call, { ...deletion, resourceVersion });
      if (resourceVersion !== undefined) resourceVersion = marked;
    }
    await registry.delete(info.namespace, name, { ...deletion, resourceVersion }, options);
    return undefined;
  };
  if (ignoresBudgets(pod)) return remove(!isFinished(pod));
  const budgets = parts.registries.find('policy', 'v1', 'poddisruptionbudgets');
  const registryOfBudgets = budgets && parts.registries.of(budgets);
  const matching = registryOfBudgets === undefined ? [] : await budgetsOf(registryOfBudgets, pod);
  if (matching.length > 1) return valueResponse(tooManyBudgets.code, tooManyBudgets, call.serializer);
  const [budget] = matching;
  if (budget === undefined || registryOfBudgets === undefined) return remove(false);
  if (isEvictableWhileUnready(pod, budget)) return remove(true);
  const nowMillis = parts.platform.clock.wallMillis();
  await registryOfBudgets.update(
    info.namespace,
    budget.metadata.name,
    (current) => withDisruption(current!, name, nowMillis),
    { ...options, fieldManager: ownWrites.fieldManager, scope: 'status', subresource: 'status' },
  );
  return remove(false);
}

/**
 * Applies the rules of `evict` to objects that are not stored. Returns the budget if the eviction changes it, or
 * the cause of the rejection.
 */
export function decideEviction(
  pod: Pod,
  [budget, second]: readonly ApiObject[],
  nowMillis: number,
): Result<ApiObject | undefined, string> {
  if (ignoresBudgets(pod) || budget === undefined) return ok(undefined);
  if (second !== undefined) return err(tooManyBudgets.message);
  if (isEvictableWhileUnready(pod, budget)) return ok(undefined);
  try {
    return ok(withDisruption(budget, pod.metadata.name, nowMillis));
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    return err(error.status.details?.causes?.[0]?.message ?? error.message);
  }
}

function isFinished(pod: Pod): boolean {
  return isPodTerminal(pod) || isPodTerminating(pod);
}

function ignoresBudgets(pod: Pod): boolean {
  return isFinished(pod) || pod.status?.phase === 'Pending';
}

const disruptionTarget = {
  type: 'DisruptionTarget',
  status: 'True',
  reason: 'EvictionByEvictionAPI',
  message: 'Eviction API: evicting',
} as const;

/**
 * Adds the DisruptionTarget condition to the pod (KEP-3329), without a field manager. Returns the new
 * resourceVersion.
 */
async function markAsTarget(call: ResourceCall, deletion: DeleteOptions): Promise<string> {
  const { info, name, registry, parts } = call;
  const now = formatTime(parts.platform.clock.wallMillis());
  const mark = (current: ApiObject | undefined): ApiObject => {
    const pod = current as Pod;
    checkPreconditions(registry.resource, pod, deletion);
    return { ...pod, status: withCondition(mapOf(pod.status), disruptionTarget, now) } as Pod;
  };
  const options = { ...call.writeOptions, isAdmitted: true, scope: 'status', subresource: 'status' } as const;
  const written = await registry.update(info.namespace, name, mark, { ...options, owners: 'given' });
  return written.object.object.metadata.resourceVersion;
}

const tooManyBudgets = {
  kind: 'Status',
  apiVersion: 'v1',
  metadata: {},
  status: 'Failure',
  message: 'This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.',
  code: 500,
} as const;

async function budgetsOf(registry: Registry, pod: Pod): Promise<readonly ApiObject[]> {
  // Read consistently, so that a budget that was just created applies.
  await registry.waitUntilConsistent();
  const { objects } = registry.cache.snapshot(registry.keyPrefixOf(pod.metadata.namespace));
  return objects
    .map(({ object }) => object)
    .filter((budget) => {
      const { selector } = mapOf((budget as unknown as JsonMap)['spec']);
      return isMap(selector) && selects(selector, pod.metadata.labels ?? {}) === true;
    });
}

/**
 * Reports whether an unready pod may be evicted without using the budget: enough other pods are healthy, or
 * the policy is AlwaysAllow.
 */
function isEvictableWhileUnready(pod: Pod, budget: ApiObject): boolean {
  const { conditions = [] } = pod.status ?? {};
  if (conditions.some(({ type, status }) => type === 'Ready' && status === 'True')) return false;
  const { spec, status } = budget as unknown as JsonMap;
  if (mapOf(spec)['unhealthyPodEvictionPolicy'] === 'AlwaysAllow') return true;
  const { currentHealthy, desiredHealthy } = mapOf(status);
  const desired = Number(desiredHealthy ?? 0);
  return desired > 0 && Number(currentHealthy ?? 0) >= desired;
}

/** Records the pod's disruption in the budget. Throws ApiError TooManyRequests if the budget allows none. */
function withDisruption(budget: ApiObject, podName: string, nowMillis: number): ApiObject {
  const { name, generation = 0 } = budget.metadata;
  const status = mapOf((budget as unknown as JsonMap)['status']);
  const disrupted = mapOf(status['disruptedPods']);
  const allowed = Number(status['disruptionsAllowed'] ?? 0);
  if (Number(status['observedGeneration'] ?? 0) < generation) {
    throw violation(`The disruption budget ${name} is still being processed by the server.`, retrySeconds);
  }
  const budgetName = { group: 'policy', resource: 'poddisruptionbudget' };
  if (allowed < 0) throw forbidden(budgetName, name, 'pdb disruptions allowed is negative');
  if (Object.keys(disrupted).length > disruptedPodsMax.value) {
    const message = 'DisruptedPods map too big - too many evictions not confirmed by PDB controller';
    throw forbidden(budgetName, name, message);
  }
  if (allowed === 0) throw violation(problemOf(name, status), 0);
  const now = formatTime(nowMillis);
  const next = {
    ...status,
    disruptionsAllowed: allowed - 1,
    disruptedPods: { ...disrupted, [podName]: now },
  };
  const usedUp = { ...insufficientPods, observedGeneration: status['observedGeneration'] };
  return { ...budget, status: allowed === 1 ? withCondition(next, usedUp, now) : next } as ApiObject;
}

const insufficientPods = {
  type: 'DisruptionAllowed',
  status: 'False',
  reason: 'InsufficientPods',
  message: '',
} as const;

function problemOf(name: string, status: JsonMap): string {
  const failed = listOf(status['conditions'])
    .map(mapOf)
    .find((one) => one['type'] === 'DisruptionAllowed' && one['reason'] === 'SyncFailed');
  const message = textOf(failed?.['message']);
  if (message !== '') {
    return `The disruption budget ${name} does not allow evicting pods currently because it failed sync: ${message}`;
  }
  const { desiredHealthy, currentHealthy } = status;
  return `The disruption budget ${name} needs ${Number(desiredHealthy ?? 0)} healthy pods and has ${Number(currentHealthy ?? 0)} currently`;
}

function violation(message: string, retryAfterSeconds: number): ApiError {
  const { status } = tooManyRequests(
    "Cannot evict pod as it would violate the pod's disruption budget.",
    retryAfterSeconds,
  );
  const causes = [{ reason: 'DisruptionBudget', message }];
  return new ApiError({
    ...status,
    details: { causes, ...(retryAfterSeconds > 0 && { retryAfterSeconds }) },
  });
}
