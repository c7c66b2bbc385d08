import type { FieldError } from '../validation/field-error.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { checkAtMost100Percent, checkIntOrPercent, intOrPercentValue } from '../validation/int-or-percent.ts';
import { equalJson, isMap, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { checkLabelSelector, isEmptySelector, selectorText, selects } from '../meta/label-selector.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import {
  checkRunsForever,
  checkTemplate,
  defaultTemplate,
  templateWarnings,
  validateSameSelector,
} from '../pods/template.ts';
import type { Resource } from '../meta/resource.ts';
import { internalForm } from '../schema/internal-form.ts';
import { ageOf, containersTexts, labelsText, nameOf, none } from './cells.ts';
import { define, withParts } from './define.ts';
import { validateReplicaStatus } from './replica-status.ts';

/** Counts template changes. It used to be a field, and kube-apiserver still maintains it as an annotation. */
const templateGeneration = 'deprecated.daemonset.template.generation';

/** A DaemonSet runs one pod on each eligible node. */
export const daemonSets: Resource = define('apps/v1', 'daemonsets', {
  subresources: ['status'],
  cells(object, nowMillis) {
    const { selector, template } = mapOf(object['spec']);
    const status = mapOf(object['status']);
    const podSpec = mapOf(mapOf(template)['spec']);
    return [
      nameOf(object),
      status['desiredNumberScheduled'] ?? 0,
      status['currentNumberScheduled'] ?? 0,
      status['numberReady'] ?? 0,
      status['updatedNumberScheduled'] ?? 0,
      status['numberAvailable'] ?? 0,
      labelsText(podSpec['nodeSelector']),
      ageOf(object, nowMillis),
      ...containersTexts(podSpec),
      selectorText(selector) || none,
    ];
  },
  nameProblems: dnsSubdomainProblems,
  countsGenerations: true,
  defaults: defaultDaemonSet,
  newStatus: () => ({}),
  prepareForCreate: (object) =>
    templateGenerationOf(object) >= 1 ? object : withTemplateGeneration(object, 1),
  prepareForUpdate(object, old) {
    const before = templateGenerationOf(old);
    const isSame = equalJson(mapOf(object['spec'])['template'], mapOf(old['spec'])['template']);
    return withTemplateGeneration(object, isSame ? before : before + 1);
  },
  prepareForStatusUpdate: (object, old) => withTemplateGeneration(object, templateGenerationOf(old)),
  validate: validateDaemonSet,
  validateUpdate: validateSameSelector,
  validateStatusUpdate: (object, old) =>
    validateReplicaStatus(object, old, {
      counts: [
        'currentNumberScheduled',
        'numberMisscheduled',
        'desiredNumberScheduled',
        'numberReady',
        'observedGeneration',
        'updatedNumberScheduled',
        'numberAvailable',
        'numberUnavailable',
        'collisionCount',
      ],
      parts: [],
    }),
  warnings: (object, old) => templateWarnings(object, old),
});

function annotationsOf(object: JsonMap): JsonMap {
  return mapOf(mapOf(object['metadata'])['annotations']);
}

function templateGenerationOf(object: JsonMap): number {
  return Number(annotationsOf(object)[templateGeneration] ?? 0);
}

function withTemplateGeneration(object: JsonMap, generation: number): JsonMap {
  const annotations = { ...annotationsOf(object), [templateGeneration]: String(generation) };
  return withParts(object, { metadata: { ...mapOf(object['metadata']), annotations } });
}

function defaultDaemonSet(object: JsonMap): JsonMap {
  const spec = mapOf(object['spec']);
  const strategy = mapOf(spec['updateStrategy']);
  const type = textOf(strategy['type']) || 'RollingUpdate';
  const rolling = { maxUnavailable: 1, maxSurge: 0, ...mapOf(strategy['rollingUpdate']) };
  const defaulted = withParts(object, {
    spec: {
      revisionHistoryLimit: 10,
      ...spec,
      template: defaultTemplate(spec['template']),
      updateStrategy: type === 'RollingUpdate' ? { type, rollingUpdate: rolling } : { ...strategy, type },
    },
  });
  // An absent annotation defaults to 0, so the writer becomes its field manager.
  return annotationsOf(object)[templateGeneration] === undefined
    ? withTemplateGeneration(defaulted, 0)
    : defaulted;
}

function validateDaemonSet(object: JsonMap): readonly FieldError[] {
  const errors = new FieldErrors();
  const spec = mapOf(object['spec']);
  const { selector } = spec;
  const template = mapOf(spec['template']);
  const { labels = null } = mapOf(template['metadata']);
  checkLabelSelector(selector, 'spec.selector', errors);
  if (selects(selector, labels) === false) {
    const detail = '`selector` does not match template `labels`';
    errors.invalid('spec.template.metadata.labels', detail, labels);
  }
  if (isMap(selector) && isEmptySelector(selector))
    errors.invalid('spec.selector', 'empty selector is invalid for daemonset', selector);
  checkTemplate(template, 'spec.template', errors);
  checkRunsForever(mapOf(template['spec']), 'spec.template.spec', 'DaemonSet', errors);
  errors.notNegative('spec.minReadySeconds', spec['minReadySeconds']);
  checkUpdateStrategy(mapOf(spec['updateStrategy']), errors);
  errors.notNegative('spec.revisionHistoryLimit', spec['revisionHistoryLimit']);
  return errors.list;
}

function checkUpdateStrategy(strategy: JsonMap, errors: FieldErrors): void {
  const { type, rollingUpdate } = strategy;
  const field = 'spec.updateStrategy.rollingUpdate';
  if (type === 'OnDelete') return;
  if (type !== 'RollingUpdate') {
    const shown = internalForm(strategy, 'apps/v1.DaemonSetUpdateStrategy');
    return errors.notSupported('spec.updateStrategy', shown, ['RollingUpdate', 'OnDelete']);
  }
  const { maxUnavailable, maxSurge } = mapOf(rollingUpdate);
  checkIntOrPercent(maxUnavailable, `${field}.maxUnavailable`, errors);
  checkIntOrPercent(maxSurge, `${field}.maxSurge`, errors);
  checkAtMost100Percent(maxUnavailable, `${field}.maxUnavailable`, errors);
  checkAtMost100Percent(maxSurge, `${field}.maxSurge`, errors);
  const allowsUnavailable = intOrPercentValue(maxUnavailable) !== 0;
  const allowsSurge = intOrPercentValue(maxSurge) !== 0;
  if (allowsUnavailable && allowsSurge)
    errors.invalid(`${field}.maxSurge`, 'may not be set when maxUnavailable is non-zero', maxSurge);
  if (!allowsUnavailable && !allowsSurge)
    errors.required(`${field}.maxUnavailable`, 'cannot be 0 when maxSurge is 0');
}
