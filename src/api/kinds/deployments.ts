import type { FieldError } from '../validation/field-error.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { checkAtMost100Percent, checkIntOrPercent, intOrPercentValue } from '../validation/int-or-percent.ts';
import { isMap, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { selectorText } from '../meta/label-selector.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import {
  checkOwnSelector,
  checkRunsForever,
  checkSelected,
  checkTemplate,
  defaultTemplate,
  templateWarnings,
  validateSameSelector,
} from '../pods/template.ts';
import type { Resource } from '../meta/resource.ts';
import { internalForm } from '../schema/internal-form.ts';
import { ageOf, containersTexts, nameOf, none } from './cells.ts';
import { define, withParts } from './define.ts';
import { validateReplicaStatus } from './replica-status.ts';

/** A Deployment runs a set of identical pods and rolls out updates to them. */
export const deployments: Resource = define('apps/v1', 'deployments', {
  subresources: ['scale', 'status'],
  cells(object, nowMillis) {
    const { replicas = 0, selector, template } = mapOf(object['spec']);
    const status = mapOf(object['status']);
    return [
      nameOf(object),
      `${String(status['readyReplicas'] ?? 0)}/${String(replicas)}`,
      status['updatedReplicas'] ?? 0,
      status['availableReplicas'] ?? 0,
      ageOf(object, nowMillis),
      ...containersTexts(mapOf(mapOf(template)['spec'])),
      selectorText(selector) || none,
    ];
  },
  nameProblems: dnsSubdomainProblems,
  countsGenerations: 'annotations',
  defaults: defaultDeployment,
  newStatus: () => ({}),
  prepareForStatusUpdate(object, old) {
    const { labels: _, ...metadata } = mapOf(object['metadata']);
    const { labels } = mapOf(old['metadata']);
    return withParts(object, { metadata: labels === undefined ? metadata : { ...metadata, labels } });
  },
  validate: validateDeployment,
  validateUpdate: validateSameSelector,
  validateStatusUpdate: (object, old) =>
    validateReplicaStatus(object, old, {
      counts: [
        'observedGeneration',
        'replicas',
        'updatedReplicas',
        'readyReplicas',
        'availableReplicas',
        'unavailableReplicas',
        'terminatingReplicas',
        'collisionCount',
      ],
      parts: ['updatedReplicas', 'readyReplicas', 'availableReplicas'],
      ready: 'readyReplicas',
    }),
  warnings: (object, old) => templateWarnings(object, old, 'Pod names and hostnames'),
});

function defaultDeployment(object: JsonMap): JsonMap {
  const spec = mapOf(object['spec']);
  const strategy = mapOf(spec['strategy']);
  const type = textOf(strategy['type']) || 'RollingUpdate';
  const rolling = { maxUnavailable: '25%', maxSurge: '25%', ...mapOf(strategy['rollingUpdate']) };
  return withParts(object, {
    spec: {
      replicas: 1,
      revisionHistoryLimit: 10,
      progressDeadlineSeconds: 600,
      ...spec,
      template: defaultTemplate(spec['template']),
      strategy: type === 'RollingUpdate' ? { type, rollingUpdate: rolling } : { ...strategy, type },
    },
  });
}

function validateDeployment(object: JsonMap): readonly FieldError[] {
  const errors = new FieldErrors();
  const spec = mapOf(object['spec']);
  const { minReadySeconds = 0, progressDeadlineSeconds: deadline } = spec;
  errors.notNegative('spec.replicas', spec['replicas']);
  checkReplicaTemplate(spec, errors);
  checkStrategy(mapOf(spec['strategy']), errors);
  errors.notNegative('spec.minReadySeconds', minReadySeconds);
  errors.notNegative('spec.revisionHistoryLimit', spec['revisionHistoryLimit']);
  errors.notNegative('spec.progressDeadlineSeconds', deadline);
  if (typeof deadline === 'number' && deadline <= Number(minReadySeconds))
    errors.invalid('spec.progressDeadlineSeconds', 'must be greater than minReadySeconds', deadline);
  return errors.list;
}

/**
 * Validates the `selector` and `template` of a workload whose identical pods are replaced when they
 * terminate.
 */
export function checkReplicaTemplate(spec: JsonMap, errors: FieldErrors): void {
  const { selector } = spec;
  const template = mapOf(spec['template']);
  const messages = { empty: 'empty selector is invalid for deployment', broken: 'invalid label selector' };
  if (!checkOwnSelector(selector, 'spec', messages, errors)) return;
  checkSelected(selector, template, 'spec.template', errors);
  checkTemplate(template, 'spec.template', errors);
  checkRunsForever(mapOf(template['spec']), 'spec.template.spec', 'ReplicaSet', errors);
}

function checkStrategy(strategy: JsonMap, errors: FieldErrors): void {
  const { type, rollingUpdate } = strategy;
  const field = 'spec.strategy.rollingUpdate';
  if (type === 'Recreate') {
    if (rollingUpdate !== undefined)
      errors.forbidden(field, "may not be specified when strategy `type` is 'Recreate'");
  } else if (type !== 'RollingUpdate') {
    const shown = internalForm(strategy, 'apps/v1.DeploymentStrategy');
    errors.notSupported('spec.strategy', shown, ['Recreate', 'RollingUpdate']);
  } else if (isMap(rollingUpdate)) {
    const { maxUnavailable, maxSurge } = rollingUpdate;
    checkIntOrPercent(maxUnavailable, `${field}.maxUnavailable`, errors);
    checkIntOrPercent(maxSurge, `${field}.maxSurge`, errors);
    if (intOrPercentValue(maxUnavailable) === 0 && intOrPercentValue(maxSurge) === 0) {
      const detail = 'may not be 0 when `maxSurge` is 0';
      errors.invalid(`${field}.maxUnavailable`, detail, maxUnavailable);
    }
    checkAtMost100Percent(maxUnavailable, `${field}.maxUnavailable`, errors);
  }
}
