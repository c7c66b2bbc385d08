import { listOf, mapOf, textOf } from '../../../api/formats/json.ts';
import type { JsonMap } from '../../../api/formats/json.ts';
import { ApiError } from '../../../api/meta/status.ts';
import type { StatusReason } from '../../../api/meta/status.ts';
import type { AdmissionContext, AdmissionPlugin } from '../plugin.ts';
import type { AdmissionRequest } from '../attributes.ts';
import { forbiddenRequest } from '../requests.ts';
import type { Expressions } from './expressions.ts';
import { isExemptFromPolicies } from './matching.ts';
import { actionsOf, boundPolicies, failsOpen, policyKinds } from './policies.ts';
import type { BoundPolicy } from './policies.ts';
import type { Sliced } from '../../../base/sliced.ts';

const codes: Readonly<Record<string, number>> = {
  Unauthorized: 401,
  Forbidden: 403,
  RequestEntityTooLarge: 413,
};

const failureAnnotation = 'validation.policy.admission.k8s.io/validation_failure';

interface Violation {
  /** The index of the failed validation, or 0 if the failure is not in a validation. */
  readonly index: number;
  readonly message: string;
  readonly reason: string;
}

/** Evaluates ValidatingAdmissionPolicies. */
export function validatingAdmissionPolicy(context: AdmissionContext): AdmissionPlugin {
  return {
    handles: (request) => context.objects.mayHave(policyKinds.validating) && !isExemptFromPolicies(request),
    async validate(request) {
      let first: ApiError | undefined;
      const audited: JsonMap[] = [];
      const annotations = new Map<string, Set<string>>();
      for await (const bound of boundPolicies(context, request, 'validating')) {
        const actions = actionsOf(bound);
        const names = `ValidatingAdmissionPolicy '${bound.policy.metadata.name}' with binding '${bound.binding.metadata.name}'`;
        const { violations, notes } = await evaluatePolicy(bound);
        for (const [key, value] of notes) {
          const name = `${bound.policy.metadata.name}/${key}`;
          annotations.getOrInsertComputed(name, () => new Set<string>()).add(value);
        }
        for (const violation of violations) {
          if (actions.includes('Audit')) {
            const [policy, binding] = [bound.policy.metadata.name, bound.binding.metadata.name];
            const { message, index: expressionIndex } = violation;
            audited.push({ message, policy, binding, expressionIndex, validationActions: actions });
          }
          if (actions.includes('Warn')) request.warn(`Validation failed for ${names}: ${violation.message}`);
          if (actions.includes('Deny')) first ??= denial(request, names, violation);
        }
      }
      if (audited.length > 0) request.annotate(failureAnnotation, JSON.stringify(audited));
      for (const [key, values] of annotations) request.annotate(key, [...values].join(', '));
      if (first !== undefined) throw first;
    },
  };
}

interface Evaluation {
  readonly violations: readonly Violation[];
  /** Audit annotations, as keys and values. */
  readonly notes: readonly (readonly [string, string])[];
}

async function evaluatePolicy(bound: BoundPolicy): Promise<Evaluation> {
  const { expressions } = bound;
  if (!expressions.ok) return { violations: failure(bound, expressions.error), notes: [] };
  return expressions.value.settledInSlices(() => evaluateValidations(bound, expressions.value));
}

/** An evaluation error is a violation, unless the policy fails open. */
function failure(bound: BoundPolicy, message: string, index = 0): readonly Violation[] {
  return failsOpen(bound) ? [] : [{ index, message, reason: 'Invalid' }];
}

function* evaluateValidations(bound: BoundPolicy, expressions: Expressions): Sliced<Evaluation> {
  const { spec } = bound;
  const isMet = expressions.matchesConditions(spec['matchConditions']);
  if (!isMet.ok) return { violations: failure(bound, isMet.error), notes: [] };
  if (!isMet.value) return { violations: [], notes: [] };
  const violations: Violation[] = [];
  for (const [index, validation] of listOf(spec['validations']).map(mapOf).entries()) {
    yield;
    const result = expressions.run(textOf(validation['expression']));
    if (!result.ok) violations.push(...failure(bound, result.error, index));
    else if (result.value !== true) {
      const reason = textOf(validation['reason']) || 'Invalid';
      violations.push({ index, message: messageOf(expressions, validation), reason });
    }
  }
  const notes: (readonly [string, string])[] = [];
  for (const annotation of listOf(spec['auditAnnotations']).map(mapOf)) {
    yield;
    const result = expressions.run(textOf(annotation['valueExpression']));
    if (!result.ok) violations.push(...failure(bound, result.error));
    else if (typeof result.value === 'string' && result.value.trim() !== '') {
      notes.push([textOf(annotation['key']), result.value.trim()]);
    }
  }
  return { violations, notes };
}

/**
 * Returns the message of a failed validation: from `messageExpression`, from `message`, or else the
 * expression itself.
 */
function messageOf(expressions: Expressions, validation: Readonly<Record<string, unknown>>): string {
  const { messageExpression, message, expression } = validation;
  if (textOf(messageExpression) !== '') {
    const result = expressions.run(textOf(messageExpression));
    const text = result.ok && typeof result.value === 'string' ? result.value.trim() : '';
    if (text !== '' && !text.includes('\n')) return text;
  }
  return textOf(message).trim() || `failed expression: ${textOf(expression).trim()}`;
}

function denial(request: AdmissionRequest, names: string, { message, reason }: Violation): ApiError {
  const text = `${names} denied request: ${message}`;
  const { status } = forbiddenRequest(request, text);
  return new ApiError({
    ...status,
    reason: reason as StatusReason,
    details: { ...status.details, causes: [{ message: text }] },
    code: codes[reason] ?? 422,
  });
}
