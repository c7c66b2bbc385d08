import { FieldErrors } from '../validation/field-errors.ts';
import { mapOf } from '../formats/json.ts';
import { selectorText } from '../meta/label-selector.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import { defaultTemplate, templateWarnings, validateSameSelector } from '../pods/template.ts';
import type { Resource } from '../meta/resource.ts';
import { ageOf, containersTexts, nameOf, none } from './cells.ts';
import { define, withParts } from './define.ts';
import { checkReplicaTemplate } from './deployments.ts';
import { validateReplicaStatus } from './replica-status.ts';

/** A ReplicaSet keeps a number of identical pods running. A Deployment creates one for each revision. */
export const replicaSets: Resource = define('apps/v1', 'replicasets', {
  subresources: ['scale', 'status'],
  cells(object, nowMillis) {
    const { replicas = 0, selector, template } = mapOf(object['spec']);
    const status = mapOf(object['status']);
    return [
      nameOf(object),
      replicas,
      status['replicas'] ?? 0,
      status['readyReplicas'] ?? 0,
      ageOf(object, nowMillis),
      ...containersTexts(mapOf(mapOf(template)['spec'])),
      selectorText(selector) || none,
    ];
  },
  nameProblems: dnsSubdomainProblems,
  countsGenerations: true,
  defaults(object) {
    const spec = mapOf(object['spec']);
    return withParts(object, {
      spec: { replicas: 1, ...spec, template: defaultTemplate(spec['template']) },
    });
  },
  newStatus: () => ({ replicas: 0 }),
  validate(object) {
    const errors = new FieldErrors();
    const spec = mapOf(object['spec']);
    errors.notNegative('spec.replicas', spec['replicas']);
    errors.notNegative('spec.minReadySeconds', spec['minReadySeconds']);
    checkReplicaTemplate(spec, errors);
    return errors.list;
  },
  validateUpdate: validateSameSelector,
  validateStatusUpdate: (object, old) =>
    validateReplicaStatus(object, old, {
      counts: [
        'replicas',
        'fullyLabeledReplicas',
        'readyReplicas',
        'availableReplicas',
        'observedGeneration',
        'terminatingReplicas',
      ],
      parts: ['fullyLabeledReplicas', 'readyReplicas', 'availableReplicas'],
      ready: 'readyReplicas',
    }),
  warnings: (object, old) => templateWarnings(object, old, 'Pod names and hostnames'),
});
