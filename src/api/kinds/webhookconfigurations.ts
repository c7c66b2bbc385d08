import { checkChoice, webhookProblems, withWebhookDefaults } from '../admission/webhooks.ts';
import { listOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import type { Resource } from '../meta/resource.ts';
import { budgeted } from '../validation/work-budget.ts';
import { ageOf, nameOf } from './cells.ts';
import { define } from './define.ts';

const group = 'admissionregistration.k8s.io/v1';
const reinvocations = ['IfNeeded', 'Never'];

const common = {
  cells: (object: JsonMap, nowMillis: number) => [
    nameOf(object),
    listOf(object['webhooks']).length,
    ageOf(object, nowMillis),
  ],
  nameProblems: dnsSubdomainProblems,
  plainFinalizers: true,
  allowUnconditionalUpdate: false,
  countsGenerations: true,
};

/** A ValidatingWebhookConfiguration lists webhooks that can reject requests. */
export const validatingWebhooks: Resource = define(group, 'validatingwebhookconfigurations', {
  ...common,
  defaults: (object) => withWebhookDefaults(object, {}),
  validate: budgeted('webhooks', (object) => webhookProblems(object).list),
});

/** A MutatingWebhookConfiguration lists webhooks that can modify objects during admission. */
export const mutatingWebhooks: Resource = define(group, 'mutatingwebhookconfigurations', {
  ...common,
  defaults: (object) => withWebhookDefaults(object, { reinvocationPolicy: 'Never' }),
  validate: budgeted(
    'webhooks',
    (object) =>
      webhookProblems(object, (hook, path, errors) =>
        checkChoice(hook['reinvocationPolicy'], `${path}.reinvocationPolicy`, reinvocations, errors),
      ).list,
  ),
});
