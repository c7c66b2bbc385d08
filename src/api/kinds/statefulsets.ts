import { checkClaimSpec, claimWarnings } from '../storage/claim-spec.ts';
import type { FieldError } from '../validation/field-error.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { equalJson, isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsLabelProblems } from '../validation/names.ts';
import { eachAt } from '../pods/each.ts';
import {
  checkOwnSelector,
  checkRunsForever,
  checkSelected,
  checkTemplate,
  defaultTemplate,
  templateWarnings,
} from '../pods/template.ts';
import type { Resource } from '../meta/resource.ts';
import { internalForm } from '../schema/internal-form.ts';
import { ageOf, containersTexts, nameOf } from './cells.ts';
import { define, withParts } from './define.ts';
import { validateReplicaStatus } from './replica-status.ts';

const fixedFields = ['selector', 'volumeClaimTemplates', 'serviceName', 'podManagementPolicy'];

/** A StatefulSet manages pods with stable names and volumes that outlive them. */
export const statefulSets: Resource = define('apps/v1', 'statefulsets', {
  subresources: ['scale', 'status'],
  cells(object, nowMillis) {
    const { replicas = 0, template } = mapOf(object['spec']);
    const { readyReplicas = 0 } = mapOf(object['status']);
    return [
      nameOf(object),
      `${String(readyReplicas)}/${String(replicas)}`,
      ageOf(object, nowMillis),
      ...containersTexts(mapOf(mapOf(template)['spec'])),
    ];
  },
  nameProblems: dnsLabelProblems,
  countsGenerations: true,
  defaults: defaultStatefulSet,
  newStatus: () => ({}),
  validate: validateStatefulSet,
  validateCreate: validateFixedFields,
  validateUpdate(object, old) {
    const errors = new FieldErrors();
    const spec = mapOf(object['spec']);
    const before = mapOf(old['spec']);
    if (fixedFields.some((field) => !equalJson(spec[field], before[field])))
      errors.forbidden(
        'spec',
        "updates to statefulset spec for fields other than 'replicas', 'ordinals', 'template', 'updateStrategy', 'revisionHistoryLimit', 'persistentVolumeClaimRetentionPolicy' and 'minReadySeconds' are forbidden",
      );
    return errors.list;
  },
  validateStatusUpdate: (object, old) =>
    validateReplicaStatus(object, old, {
      counts: [
        'replicas',
        'readyReplicas',
        'currentReplicas',
        'updatedReplicas',
        'availableReplicas',
        'observedGeneration',
        'collisionCount',
      ],
      parts: ['readyReplicas', 'currentReplicas', 'updatedReplicas', 'availableReplicas'],
      ready: 'status.readyReplicas',
    }),
  warnings(object, old) {
    const { revisionHistoryLimit, volumeClaimTemplates } = mapOf(object['spec']);
    const warnings = templateWarnings(object, old);
    eachAt(volumeClaimTemplates, 'spec.volumeClaimTemplates', (claim, path) => {
      // kube-apiserver adds `.Spec` to this path only on update.
      warnings.push(...claimWarnings(mapOf(claim['spec']), old === undefined ? path : `${path}.Spec`));
    });
    if (Number(revisionHistoryLimit ?? 0) >= 0) return warnings;
    return [
      ...warnings,
      'spec.revisionHistoryLimit: a negative value retains all historical revisions; a value >= 0 is recommended',
    ];
  },
});

function defaultStatefulSet(object: JsonMap): JsonMap {
  const spec = mapOf(object['spec']);
  const strategy = mapOf(spec['updateStrategy']);
  const type = textOf(strategy['type']) || 'RollingUpdate';
  const claims = spec['volumeClaimTemplates'];
  return withParts(object, {
    spec: {
      replicas: 1,
      revisionHistoryLimit: 10,
      ...spec,
      template: defaultTemplate(spec['template']),
      podManagementPolicy: textOf(spec['podManagementPolicy']) || 'OrderedReady',
      updateStrategy:
        // An explicit type without `rollingUpdate` gets no default partition.
        type === 'RollingUpdate' && (strategy['type'] === undefined || isMap(strategy['rollingUpdate']))
          ? { type, rollingUpdate: { partition: 0, ...mapOf(strategy['rollingUpdate']) } }
          : { ...strategy, type },
      persistentVolumeClaimRetentionPolicy: {
        whenDeleted: 'Retain',
        whenScaled: 'Retain',
        ...mapOf(spec['persistentVolumeClaimRetentionPolicy']),
      },
      ...(claims === undefined
        ? {}
        : { volumeClaimTemplates: listOf(claims).map((claim) => defaultClaim(mapOf(claim))) }),
    },
  });
}

function defaultClaim(claim: JsonMap): JsonMap {
  return {
    ...claim,
    kind: 'PersistentVolumeClaim',
    apiVersion: 'v1',
    spec: { volumeMode: 'Filesystem', ...mapOf(claim['spec']) },
    status: { phase: 'Pending', ...mapOf(claim['status']) },
  };
}

function validateStatefulSet(object: JsonMap): readonly FieldError[] {
  const errors = new FieldErrors();
  const spec = mapOf(object['spec']);
  const { podManagementPolicy, selector } = spec;
  if (podManagementPolicy !== 'OrderedReady' && podManagementPolicy !== 'Parallel')
    errors.invalid('spec.podManagementPolicy', "must be 'OrderedReady' or 'Parallel'", podManagementPolicy);
  checkUpdateStrategy(mapOf(spec['updateStrategy']), errors);
  const retention = mapOf(spec['persistentVolumeClaimRetentionPolicy']);
  for (const field of ['whenDeleted', 'whenScaled'])
    errors.oneOf(`spec.persistentVolumeClaimRetentionPolicy.${field}`, retention[field], [
      'Retain',
      'Delete',
    ]);
  errors.notNegative('spec.replicas', spec['replicas']);
  errors.notNegative('spec.minReadySeconds', spec['minReadySeconds']);
  errors.notNegative('spec.ordinals.start', mapOf(spec['ordinals'])['start']);
  const messages = { empty: 'empty selector is invalid for statefulset', broken: '' };
  if (checkOwnSelector(selector, 'spec', messages, errors)) {
    const template = templateWithClaims(spec);
    checkSelected(selector, template, 'spec.template', errors);
    checkTemplate(template, 'spec.template', errors);
  }
  checkRunsForever(mapOf(mapOf(spec['template'])['spec']), 'spec.template.spec', 'StatefulSet', errors);
  return errors.list;
}

/** Validates the immutable fields. It runs only on create, because an update could not correct them. */
function validateFixedFields(object: JsonMap): readonly FieldError[] {
  const errors = new FieldErrors();
  const spec = mapOf(object['spec']);
  eachAt(spec['volumeClaimTemplates'], 'spec.volumeClaimTemplates', (claim, path) =>
    checkClaimSpec(mapOf(claim['spec']), `${path}.spec`, errors),
  );
  const service = textOf(spec['serviceName']);
  if (service !== '') errors.problems('spec.serviceName', service, dnsLabelProblems(service));
  return errors.list;
}

/**
 * Returns the template as the pods will have it: with a volume for each claim template, and without the
 * hostname and subdomain that the controller sets.
 */
function templateWithClaims(spec: JsonMap): JsonMap {
  const template = mapOf(spec['template']);
  const claims = listOf(spec['volumeClaimTemplates']).map((claim) =>
    textOf(mapOf(mapOf(claim)['metadata'])['name']),
  );
  const { hostname: _hostname, subdomain: _subdomain, ...podSpec } = mapOf(template['spec']);
  if (claims.length === 0) return { ...template, spec: podSpec };
  const names = new Set(claims);
  const volumes = [
    ...[...names].map((name) => ({ name, persistentVolumeClaim: { claimName: name } })),
    ...listOf(podSpec['volumes']).filter((volume) => !names.has(textOf(mapOf(volume)['name']))),
  ];
  return { ...template, spec: { ...podSpec, volumes } };
}

function checkUpdateStrategy(strategy: JsonMap, errors: FieldErrors): void {
  const { type, rollingUpdate } = strategy;
  const field = 'spec.updateStrategy.rollingUpdate';
  if (type === 'OnDelete') {
    if (rollingUpdate === undefined) return;
    const shown = internalForm(rollingUpdate, 'apps/v1.RollingUpdateStatefulSetStrategy');
    errors.invalid(field, "only allowed for updateStrategy 'RollingUpdate'", shown);
  } else if (type !== 'RollingUpdate') {
    const shown = internalForm(strategy, 'apps/v1.StatefulSetUpdateStrategy');
    errors.invalid('spec.updateStrategy', "must be 'RollingUpdate' or 'OnDelete'", shown);
  } else if (isMap(rollingUpdate)) {
    errors.notNegative(`${field}.partition`, rollingUpdate['partition']);
  }
}
