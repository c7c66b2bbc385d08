import { badRequest, forbidden, internal } from '../../../api/meta/errors.ts';
import { equalJson, listOf, mapOf, textOf } from '../../../api/formats/json.ts';
import type { JsonMap } from '../../../api/formats/json.ts';
import { applyOperations } from '../../../api/patch/json-patch.ts';
import type { ApiObject } from '../../../api/types/meta.ts';
import type { AdmissionContext, AdmissionPlugin } from '../plugin.ts';
import type { AdmissionRequest, ObjectRequest } from '../attributes.ts';
import { Expressions } from './expressions.ts';
import { isExempt, matchedVersion, registrationResource } from './matching.ts';
import { mutatedObject, patchTargetOf } from './mutated-object.ts';
import { asRequested, inVersion } from './request-versions.ts';
import { AccessChecks } from './access-checks.ts';
import { callWebhook, warningsIn, webhookDenial, webhookFailure } from './webhook-call.ts';
import { WebhookMetrics } from './webhook-metrics.ts';

/** How long a failed call is reported, because a webhook that was deleted never succeeds. */
const reportedMillis = 90_000;

/** The domain of the audit annotations about webhooks. */
const prefix = 'webhook.admission.k8s.io';

const configurations = {
  mutating: registrationResource('mutatingwebhookconfigurations'),
  validating: registrationResource('validatingwebhookconfigurations'),
};

/** Calls mutating webhooks one after another. */
export function mutatingAdmissionWebhook(context: AdmissionContext): AdmissionPlugin {
  return {
    handles: (request) => context.objects.mayHave(configurations.mutating) && !isExempt(request),
    // A deletion has no object to mutate, but the webhooks may deny it.
    validate: (request) => (request.operation === 'DELETE' ? admitDeletion(context, request) : undefined),
    async mutate(request) {
      let { object } = request;
      const { round } = request;
      // If other plugins changed the object since the first round, reinvoke all reinvocable webhooks.
      if (round.isRepeated && !equalJson(round.seen, object))
        for (const name of round.reinvocable) round.due.add(name);
      for (const [index, { id, configuration, webhook }] of (
        await webhooksOf(context, 'mutating')
      ).entries()) {
        if (round.isRepeated && !round.due.has(id)) continue;
        const auditKey = `round_${round.isRepeated ? 1 : 0}_index_${index}`;
        const result = await invokeWebhook(
          context,
          { ...request, object },
          webhook,
          `mutating.${prefix}/${auditKey}`,
        );
        const response = result?.response;
        const changed =
          result === undefined
            ? object
            : await asRequested(
                context,
                applyPatch(result.request, webhook, result.response),
                result.request,
              );
        const mutated = !equalJson(changed, object);
        if (result !== undefined) {
          const annotation = { configuration, webhook: webhook['name'], mutated };
          request.annotate(`mutation.${prefix}/${auditKey}`, JSON.stringify(annotation));
        }
        if (mutated) {
          object = changed;
          if (!round.isRepeated) {
            round.isWanted = true;
            for (const name of round.reinvocable) round.due.add(name);
          }
        }
        if (response !== undefined && webhook['reinvocationPolicy'] === 'IfNeeded') round.reinvocable.add(id);
      }
      return object;
    },
  };
}

async function admitDeletion(context: AdmissionContext, request: AdmissionRequest): Promise<void> {
  for (const [index, { webhook }] of (await webhooksOf(context, 'mutating')).entries())
    await invokeWebhook(context, request, webhook, `mutating.${prefix}/round_0_index_${index}`);
}

/** Calls validating webhooks concurrently. */
export function validatingAdmissionWebhook(context: AdmissionContext): AdmissionPlugin {
  // The metrics are listed before the first call.
  context.platform.metrics?.group(WebhookMetrics);
  return {
    handles: (request) => context.objects.mayHave(configurations.validating) && !isExempt(request),
    async validate(request) {
      const webhooks = await webhooksOf(context, 'validating');
      const results = await Promise.allSettled(
        webhooks.map(({ webhook }, index) =>
          invokeWebhook(context, request, webhook, `validating.${prefix}/round_0_index_${index}`),
        ),
      );
      for (const result of results) if (result.status === 'rejected') throw result.reason;
    },
  };
}

interface Webhook {
  readonly id: string;
  /** The name of the webhook configuration. */
  readonly configuration: string;
  readonly webhook: JsonMap;
}

async function webhooksOf(
  { objects }: AdmissionContext,
  kind: 'validating' | 'mutating',
): Promise<readonly Webhook[]> {
  return (await objects.list(configurations[kind])).flatMap((configuration) =>
    listOf((configuration as unknown as JsonMap)['webhooks']).map((item, index) => ({
      id: `${configuration.metadata.name}/${index}`,
      configuration: configuration.metadata.name,
      webhook: mapOf(item),
    })),
  );
}

/**
 * Calls a webhook if it matches. Returns its response and the request in the version that it received, or
 * undefined if it did not match or failed open. Rejects with ApiError. `auditKey` names the webhook in the
 * failed-open annotation.
 */
async function invokeWebhook<R extends AdmissionRequest>(
  context: AdmissionContext,
  original: R,
  webhook: JsonMap,
  auditKey: string,
): Promise<{ readonly request: R; readonly response: JsonMap } | undefined> {
  const name = textOf(webhook['name']);
  // A webhook without rules matches nothing.
  const version = await matchedVersion(context, original, { rules: [], ...webhook });
  if (version === undefined) return undefined;
  const failsOpen = webhook['failurePolicy'] === 'Ignore';
  const accessChecks = new AccessChecks(context.authorization, original.user);
  // Match conditions see the request in its original version.
  const expressions = new Expressions(webhook, original, { accessChecks });
  const isMet = await expressions.settled(() => expressions.matchesConditions(webhook['matchConditions']));
  if (!isMet.ok) {
    if (failsOpen) return undefined;
    throw forbidden(original.resource, original.name, isMet.error);
  }
  if (!isMet.value) return undefined;
  if (original.dryRun && !['None', 'NoneOnDryRun'].includes(textOf(webhook['sideEffects']))) {
    throw badRequest(`admission webhook "${name}" does not support dry run`);
  }
  const request = await inVersion(context, original, version);
  const { clock, metrics } = context.platform;
  const startMillis = clock.monotonicMillis();
  const response = await callWebhook(context, request, webhook);
  const millis = clock.monotonicMillis() - startMillis;
  original.onWebhookCall?.(startMillis, startMillis + millis);
  const type = auditKey.startsWith('mutating') ? 'admit' : 'validating';
  metrics
    ?.group(WebhookMetrics)
    .observe({ name, operation: original.operation, type, failsOpen, millis }, response);
  if (!response.ok) {
    context.platform.lastingErrors?.publish({
      component: 'admission webhook',
      object: name,
      cause: response.error,
      remedy: "repair the webhook's pods, or delete its configuration",
      lifetimeMillis: reportedMillis,
    });
    context.platform.logger.warn('failed to call admission webhook', { name, error: response.error });
    if (!failsOpen) throw webhookFailure(name, response.error);
    original.annotate(`failed-open.${auditKey}`, name);
    return undefined;
  }
  context.platform.lastingErrors?.clear('admission webhook', name);
  for (const [key, value] of Object.entries(mapOf(response.value['auditAnnotations']))) {
    original.annotate(`${name}/${key}`, textOf(value));
  }
  for (const warning of warningsIn(response.value)) original.warn(warning);
  if (response.value['allowed'] !== true) throw webhookDenial(name, response.value);
  return { request, response: response.value };
}

/** Applies a response's patch to the object. Throws ApiError InternalError if it does not apply. */
function applyPatch(request: ObjectRequest, webhook: JsonMap, response: JsonMap): ApiObject {
  const { patchType } = response;
  const operations = listOf(response['operations']);
  if (operations.length === 0) return request.object;
  const name = textOf(webhook['name']);
  if (patchType !== 'JSONPatch') throw webhookFailure(name, `unsupported patch type ${textOf(patchType)}`);
  const result = applyOperations(patchTargetOf(request), operations);
  if (result === undefined) throw internal(`the patch of admission webhook "${name}" does not apply`);
  return mutatedObject(request, result.value);
}
