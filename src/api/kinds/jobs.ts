import type { FieldError } from '../validation/field-error.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { humanDuration } from '../formats/duration.ts';
import { checkJobSpec } from '../jobs/spec.ts';
import { checkJobStatus, hasCondition } from '../jobs/status.ts';
import { checkJobUpdate } from '../jobs/update.ts';
import { jobWarnings } from '../jobs/warnings.ts';
import { equalJson, isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { checkLabelSelector, selectorText, selects } from '../meta/label-selector.ts';
import { dnsLabelProblems, dnsSubdomainProblems } from '../validation/names.ts';
import { checkSelected, defaultTemplate, nameWarnings } from '../pods/template.ts';
import type { Resource } from '../meta/resource.ts';
import { parseTime } from '../formats/time.ts';
import { ageOf, containersTexts, nameOf, none } from './cells.ts';
import { define, withParts } from './define.ts';

/** A Job runs pods until enough of them have succeeded. */
export const jobs: Resource = define('batch/v1', 'jobs', {
  subresources: ['status'],
  cells(object, nowMillis) {
    const { selector, template } = mapOf(object['spec']);
    return [
      nameOf(object),
      stateOf(object),
      completionsOf(object),
      durationOf(mapOf(object['status']), nowMillis),
      ageOf(object, nowMillis),
      ...containersTexts(mapOf(mapOf(template)['spec'])),
      selectorText(selector) || none,
    ];
  },
  fields: {
    'status.successful': (object) => String(mapOf(object['status'])['succeeded'] ?? 0),
  },
  nameProblems: dnsSubdomainProblems,
  countsGenerations: true,
  dependents: 'orphan',
  dependentsWarning:
    'child pods are preserved by default when jobs are deleted; set propagationPolicy=Background to remove them or set propagationPolicy=Orphan to suppress this warning',
  defaults: defaultJob,
  prepareForCreate: withOwnSelector,
  newStatus: () => ({}),
  validate: validateJob,
  validateUpdate(object, old) {
    const errors = new FieldErrors();
    checkJobUpdate(object, old, errors);
    return errors.list;
  },
  validateStatusUpdate(object, old) {
    const errors = new FieldErrors();
    checkJobStatus(object, old, errors);
    return errors.list;
  },
  warnings(object, old) {
    const metadata = mapOf(object['metadata']);
    if (old !== undefined && metadata['generation'] === mapOf(old['metadata'])['generation']) return [];
    return [
      ...(old === undefined ? nameWarnings(metadata['name'], 'Pod names and hostnames') : []),
      ...jobWarnings(mapOf(object['spec']), 'spec'),
    ];
  },
});

const states = ['Suspended', 'FailureTarget', 'SuccessCriteriaMet'];

function stateOf(object: JsonMap): string {
  const status = mapOf(object['status']);
  const end = ['Complete', 'Failed'].find((type) => hasCondition(status, type));
  if (end !== undefined) return end;
  if (mapOf(object['metadata'])['deletionTimestamp'] !== undefined) return 'Terminating';
  return states.find((type) => hasCondition(status, type)) ?? 'Running';
}

function completionsOf(object: JsonMap): string {
  const { completions, parallelism = 0 } = mapOf(object['spec']);
  const { succeeded = 0 } = mapOf(object['status']);
  const all = completions ?? (Number(parallelism) > 1 ? `1 of ${String(parallelism)}` : 1);
  return `${String(succeeded)}/${String(all)}`;
}

function durationOf({ startTime, completionTime }: JsonMap, nowMillis: number): string {
  const start = parseTime(textOf(startTime));
  return start === undefined ? '' : humanDuration((parseTime(textOf(completionTime)) ?? nowMillis) - start);
}

/** Defaults a Job. A Job without labels takes those of its pod template. */
function defaultJob(object: JsonMap): JsonMap {
  const metadata = mapOf(object['metadata']);
  const spec = mapOf(object['spec']);
  const { labels } = mapOf(mapOf(spec['template'])['metadata']);
  const isOnce = spec['completions'] === undefined && spec['parallelism'] === undefined;
  const hasLabels = labels === undefined || Object.keys(mapOf(metadata['labels'])).length > 0;
  return withParts(object, {
    metadata: hasLabels ? metadata : { ...metadata, labels },
    spec: {
      ...(isOnce ? { completions: 1 } : {}),
      parallelism: 1,
      backoffLimit: spec['backoffLimitPerIndex'] === undefined ? 6 : 2 ** 31 - 1,
      completionMode: 'NonIndexed',
      suspend: false,
      manualSelector: false,
      podReplacementPolicy: spec['podFailurePolicy'] === undefined ? 'TerminatingOrFailed' : 'Failed',
      ...spec,
      template: defaultTemplate(spec['template']),
      ...(isMap(spec['podFailurePolicy'])
        ? { podFailurePolicy: defaultFailurePolicy(spec['podFailurePolicy']) }
        : {}),
    },
  });
}

function defaultFailurePolicy(policy: JsonMap): JsonMap {
  const { rules } = policy;
  if (!Array.isArray(rules)) return policy;
  const defaultCondition = (condition: unknown): JsonMap => ({
    ...mapOf(condition),
    status: textOf(mapOf(condition)['status']) || 'True',
  });
  return {
    ...policy,
    rules: listOf(rules)
      .map(mapOf)
      .map((rule) =>
        rule['onPodConditions'] === undefined
          ? rule
          : { ...rule, onPodConditions: listOf(rule['onPodConditions']).map(defaultCondition) },
      ),
  };
}

const uidLabels = ['controller-uid', 'batch.kubernetes.io/controller-uid'];
const nameLabels = ['job-name', 'batch.kubernetes.io/job-name'];
const selectedLabel = 'batch.kubernetes.io/controller-uid';

/**
 * Returns the labels that identify the pods of this Job. They include the UID, so that Job names can be
 * reused.
 */
function ownLabels(metadata: JsonMap): JsonMap {
  return {
    ...Object.fromEntries(uidLabels.map((label) => [label, metadata['uid']])),
    ...Object.fromEntries(nameLabels.map((label) => [label, textOf(metadata['name'])])),
  };
}

function withOwnSelector(object: JsonMap): JsonMap {
  const metadata = mapOf(object['metadata']);
  const spec = mapOf(object['spec']);
  if (spec['manualSelector'] === true) return object;
  const template = mapOf(spec['template']);
  const templateMetadata = mapOf(template['metadata']);
  const labels = { ...ownLabels(metadata), ...mapOf(templateMetadata['labels']) };
  const selector = mapOf(spec['selector']);
  const matchLabels = { [selectedLabel]: metadata['uid'], ...mapOf(selector['matchLabels']) };
  // A Job that has no labels, or took them from the template, gets the generated labels too.
  const isSharing = metadata['labels'] === undefined || metadata['labels'] === templateMetadata['labels'];
  return withParts(object, {
    metadata: isSharing ? { ...metadata, labels } : metadata,
    spec: {
      ...spec,
      selector: { ...selector, matchLabels },
      template: { ...template, metadata: { ...templateMetadata, labels } },
    },
  });
}

function validateJob(object: JsonMap): readonly FieldError[] {
  const errors = new FieldErrors();
  const spec = mapOf(object['spec']);
  const { selector } = spec;
  checkOwnSelector(object, errors);
  checkJobSpec(spec, 'spec', errors);
  if (isMap(selector)) checkLabelSelector(selector, 'spec.selector', errors);
  else errors.required('spec.selector');
  if (selects(selector, {}) !== 'broken')
    checkSelected(selector, mapOf(spec['template']), 'spec.template', errors);
  const { name } = mapOf(object['metadata']);
  const last = Number(spec['completions'] ?? 0) - 1;
  const lastHostname = `${textOf(name)}-${last}`;
  if (spec['completionMode'] === 'Indexed' && last >= 0 && dnsLabelProblems(lastHostname).length > 0) {
    const detail = `will not able to create pod with invalid DNS label: ${lastHostname}`;
    errors.invalid('metadata.name', detail, name);
  }
  return errors.list;
}

/** Without `manualSelector`, the selector and template labels must agree with the generated ones. */
function checkOwnSelector(object: JsonMap, errors: FieldErrors): void {
  const { manualSelector, selector, template } = mapOf(object['spec']);
  if (manualSelector === true || !isMap(selector)) return;
  const metadata = mapOf(object['metadata']);
  if (textOf(metadata['uid']) === '') errors.required('metadata.uid');
  const own = ownLabels(metadata);
  const labels = mapOf(mapOf(mapOf(template)['metadata'])['labels']);
  for (const label of ['controller-uid', 'job-name', ...uidLabels.slice(1), ...nameLabels.slice(1)]) {
    const path = `spec.template.metadata.labels[${label}]`;
    const expected = `must be '${textOf(own[label])}'`;
    if (labels[label] === undefined) errors.required(path, expected);
    else if (!equalJson(labels[label], own[label])) errors.invalid(path, expected, labels[label]);
  }
  if (selects(selector, own) === false)
    errors.invalid('spec.selector', '`selector` not auto-generated', selector);
}
