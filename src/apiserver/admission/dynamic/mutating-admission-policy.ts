import { mutationAdditions } from '../../../api/admission/mutation-types.ts';
import { jsonOfResult } from '../../../api/cel/cel.ts';
import { tryOperations } from '../../../api/patch/json-patch.ts';
import { equalJson, listOf, mapOf, textOf } from '../../../api/formats/json.ts';
import type { JsonMap } from '../../../api/formats/json.ts';
import { stringifyJson } from '../../../api/formats/large-integers.ts';
import { mergeObjects } from '../../../api/managed/typed-merge.ts';
import { ApiError } from '../../../api/meta/status.ts';
import type { ApiObject } from '../../../api/types/meta.ts';
import { err, ok } from '../../../base/result.ts';
import type { Result } from '../../../base/result.ts';
import type { AdmissionContext, AdmissionPlugin } from '../plugin.ts';
import type { ObjectRequest } from '../attributes.ts';
import { defaulted, forbiddenRequest } from '../requests.ts';
import type { Expressions } from './expressions.ts';
import { environmentWith } from './expressions.ts';
import { isExemptFromPolicies } from './matching.ts';
import { mutatedObject, patchTargetOf } from './mutated-object.ts';
import { boundPolicies, failsOpen, policyKinds } from './policies.ts';
import type { BoundPolicy } from './policies.ts';
import { asRequested, inVersion } from './request-versions.ts';

const environment = environmentWith(mutationAdditions);

/** Applies MutatingAdmissionPolicies, as apply configurations or JSON patches. */
export function mutatingAdmissionPolicy(context: AdmissionContext): AdmissionPlugin {
  return {
    handles: (request) =>
      request.operation !== 'DELETE' &&
      context.objects.mayHave(policyKinds.mutating) &&
      !isExemptFromPolicies(request),
    async mutate(request) {
      let { object } = request;
      const { round } = request;
      // If other plugins changed the object since the first round, reinvoke all reinvocable policies.
      if (round.isRepeated && !equalJson(round.seen, object))
        for (const id of round.reinvocable) round.due.add(id);
      for await (const bound of boundPolicies(context, request, 'mutating')) {
        const { id, spec } = bound;
        if (round.isRepeated && !round.due.has(id)) continue;
        const changed = await applyPolicy(context, { ...request, object }, bound);
        if (changed === undefined) continue;
        if (!equalJson(changed, object)) {
          object = changed;
          round.isWanted = true;
          for (const other of round.reinvocable) round.due.add(other);
        }
        if (spec['reinvocationPolicy'] === 'IfNeeded') round.reinvocable.add(id);
      }
      return object;
    },
  };
}

/**
 * Applies a policy's mutations. Returns undefined if its match conditions are false. Rejects with ApiError.
 */
async function applyPolicy(
  context: AdmissionContext,
  request: ObjectRequest,
  bound: BoundPolicy,
): Promise<ApiObject | undefined> {
  const { expressions, spec, policy, binding } = bound;
  let { object } = request;
  const failed = (cause: string): ApiObject => {
    if (failsOpen(bound)) return object;
    const names = `policy '${policy.metadata.name}' with binding '${binding.metadata.name}'`;
    throw forbiddenRequest(request, `${names} denied request: ${cause}`);
  };
  if (!expressions.ok) return failed(expressions.error);
  for (const [index, mutation] of listOf(spec['mutations']).entries()) {
    // Each mutation sees the result of the previous ones.
    const current = await inVersion(context, { ...request, object }, bound.request.resource);
    const own = expressions.value.forRequest(current);
    const isMet =
      index > 0 ? ok(true) : await own.settled(() => own.matchesConditions(spec['matchConditions']));
    if (!isMet.ok) return failed(isMet.error);
    if (!isMet.value) return undefined;
    const result = await own.settled(() => mutated(current, own, mapOf(mutation)));
    if (!result.ok) return failed(result.error);
    object = defaulted(request, await asRequested(context, result.value, current));
  }
  return object;
}

function mutated(
  request: ObjectRequest,
  expressions: Expressions,
  mutation: JsonMap,
): Result<ApiObject, string> {
  const object = patchTargetOf(request);
  const isPatch = mutation['patchType'] === 'JSONPatch';
  const source = textOf(mapOf(mutation[isPatch ? 'jsonPatch' : 'applyConfiguration'])['expression']);
  const value = expressions.run(source, environment);
  if (!value.ok) return value;
  const json = jsonOfResult(value.value);
  if (!json.ok) return json;
  if (!isPatch) return readBack(request, mergeObjects(object, mapOf(json.value), request.resource.schema));
  const outcome = tryOperations(object, listOf(json.value));
  if (outcome.ok) return readBack(request, outcome.value);
  // A failed `test` operation means that the patch does not apply, which is not an error.
  if (mapOf(outcome.error)['op'] === 'test') return ok(request.object);
  return err(`JSON Patch: cannot apply ${stringifyJson(json.value)}`);
}

/** An invalid result is a policy failure, to which the failurePolicy applies. */
function readBack(request: ObjectRequest, value: unknown): Result<ApiObject, string> {
  try {
    return ok(mutatedObject(request, value));
  } catch (error) {
    if (error instanceof ApiError) return err(error.message);
    throw error;
  }
}
