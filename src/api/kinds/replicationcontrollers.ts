import type { FieldError } from '../validation/field-error.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { isMap, mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import {
  checkRunsForever,
  checkSelected,
  checkTemplate,
  defaultTemplate,
  templateWarnings,
} from '../pods/template.ts';
import type { Resource } from '../meta/resource.ts';
import { ageOf, containersTexts, labelsText, nameOf, none } from './cells.ts';
import { define, withParts } from './define.ts';
import { validateReplicaStatus } from './replica-status.ts';

/** A ReplicationController keeps a number of identical pods running. */
export const replicationControllers: Resource = define('v1', 'replicationcontrollers', {
  subresources: ['scale', 'status'],
  fields: {
    'status.replicas': (object) => String(mapOf(object['status'])['replicas'] ?? 0),
  },
  cells(object, nowMillis) {
    const spec = mapOf(object['spec']);
    const status = mapOf(object['status']);
    const [names, images] = containersTexts(mapOf(mapOf(spec['template'])['spec']));
    return [
      nameOf(object),
      spec['replicas'] ?? 0,
      status['replicas'] ?? 0,
      status['readyReplicas'] ?? 0,
      ageOf(object, nowMillis),
      names,
      images,
      labelsText(spec['selector']),
    ];
  },
  nameProblems: dnsSubdomainProblems,
  countsGenerations: true,
  // The kind predates the garbage collector, so its pods are orphaned by default.
  dependents: 'orphan',
  selectorText(object) {
    const selector = labelsText(mapOf(object['spec'])['selector']);
    return selector === none ? '' : selector;
  },
  defaults: defaultReplicationController,
  newStatus: () => ({ replicas: 0 }),
  validate: validateReplicationController,
  validateStatusUpdate: (object, old) =>
    validateReplicaStatus(object, old, {
      counts: [
        'replicas',
        'fullyLabeledReplicas',
        'readyReplicas',
        'availableReplicas',
        'observedGeneration',
      ],
      parts: ['fullyLabeledReplicas', 'readyReplicas', 'availableReplicas'],
      ready: 'readyReplicas',
    }),
  warnings: (object, old) => templateWarnings(object, old, 'Pod names and hostnames'),
});

function defaultReplicationController(object: JsonMap): JsonMap {
  const spec = mapOf(object['spec']);
  const metadata = mapOf(object['metadata']);
  const template = spec['template'];
  const labels = mapOf(mapOf(mapOf(template)['metadata'])['labels']);
  const isEmpty = (value: unknown): boolean => Object.keys(mapOf(value)).length === 0;
  return withParts(object, {
    metadata: isEmpty(metadata['labels']) ? { ...metadata, labels } : metadata,
    spec: {
      replicas: 1,
      ...spec,
      selector: isEmpty(spec['selector']) ? labels : spec['selector'],
      ...(isMap(template) ? { template: defaultTemplate(template) } : {}),
    },
  });
}

function validateReplicationController(object: JsonMap): readonly FieldError[] {
  const errors = new FieldErrors();
  const spec = mapOf(object['spec']);
  const selector = mapOf(spec['selector']);
  errors.notNegative('spec.minReadySeconds', spec['minReadySeconds']);
  if (Object.keys(selector).length === 0) errors.required('spec.selector');
  errors.notNegative('spec.replicas', spec['replicas']);
  const { template } = spec;
  if (!isMap(template)) {
    errors.required('spec.template');
    return errors.list;
  }
  checkSelected({ matchLabels: selector }, template, 'spec.template', errors);
  checkTemplate(template, 'spec.template', errors);
  checkRunsForever(mapOf(template['spec']), 'spec.template.spec', 'ReplicationController', errors);
  return errors.list;
}
