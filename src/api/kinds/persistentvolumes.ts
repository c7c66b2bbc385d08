import { checkAccessModes } from '../storage/claim-spec.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { equalJson, isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsLabelProblems, dnsSubdomainProblems } from '../validation/names.ts';
import { checkNodeSelector } from '../pods/affinity.ts';
import { persistentSources } from '../pods/volume-sources.ts';
import { deprecatedVolumeSources } from '../pods/warnings.ts';
import type { Resource } from '../meta/resource.ts';
import { amountsOf } from '../validation/resource-names.ts';
import { internalForm } from '../schema/internal-form.ts';
import { formatTime } from '../formats/time.ts';
import { ageOf, nameOf } from './cells.ts';
import { define, withParts } from './define.ts';
import { accessModesText, classAnnotationWarnings, storageClassOf } from './volumes.ts';

/** A PersistentVolume is storage whose lifecycle is independent of any pod. */
export const persistentVolumes: Resource = define('v1', 'persistentvolumes', {
  subresources: ['status'],
  cells: volumeCells,
  nameProblems: dnsSubdomainProblems,
  defaults(volume) {
    const spec = mapOf(volume['spec']);
    const status = mapOf(volume['status']);
    return withParts(volume, {
      spec: {
        ...spec,
        ...(isMap(spec['hostPath']) ? { hostPath: { type: '', ...spec['hostPath'] } } : {}),
        persistentVolumeReclaimPolicy: textOf(spec['persistentVolumeReclaimPolicy']) || 'Retain',
        volumeMode: spec['volumeMode'] ?? 'Filesystem',
      },
      status: { ...status, phase: textOf(status['phase']) || 'Pending' },
    });
  },
  newStatus: (_volume, { nowMillis }) => ({
    phase: 'Pending',
    lastPhaseTransitionTime: formatTime(nowMillis),
  }),
  prepareForStatusUpdate(volume, old, { nowMillis }) {
    const status = mapOf(volume['status']);
    const before = mapOf(old['status']);
    const [given, had] = [status['lastPhaseTransitionTime'], before['lastPhaseTransitionTime']];
    if (given !== undefined && given !== had) return volume;
    const time = status['phase'] === before['phase'] ? had : formatTime(nowMillis);
    return time === undefined
      ? volume
      : withParts(volume, { status: { ...status, lastPhaseTransitionTime: time } });
  },
  validate(volume) {
    const errors = new FieldErrors();
    checkVolumeSpec(mapOf(volume['spec']), 'spec', false, errors);
    return errors.list;
  },
  validateUpdate(volume, old) {
    const errors = new FieldErrors();
    checkChanges(mapOf(volume['spec']), mapOf(old['spec']), errors);
    return errors.list;
  },
  warnings: volumeWarnings,
});

const reclaimPolicies = ['Delete', 'Recycle', 'Retain'];

/**
 * Validates the volume spec at `path`. `isInline` is true for a spec that is embedded in a VolumeAttachment.
 */
export function checkVolumeSpec(spec: JsonMap, path: string, isInline: boolean, errors: FieldErrors): void {
  if (isInline) checkInlineSpec(spec, path, errors);
  const modes = listOf(spec['accessModes']).map(textOf);
  if (modes.length === 0) errors.required(`${path}.accessModes`);
  checkAccessModes(modes, `${path}.accessModes`, errors);
  if (!isInline) checkCapacity(spec['capacity'], errors);
  const policy = spec['persistentVolumeReclaimPolicy'];
  const policyField = `${path}.persistentVolumeReclaimPolicy`;
  if (!isInline) errors.oneOf(policyField, policy, reclaimPolicies);
  else if (textOf(policy) !== '' && policy !== 'Retain') {
    errors.forbidden(policyField, 'may only be Retain in the context of inline volumes');
  }
  if (isMap(spec['nodeAffinity'])) {
    const { required } = spec['nodeAffinity'];
    const field = `${path}.nodeAffinity.required`;
    if (isInline) {
      errors.forbidden(`${path}.nodeAffinity`, 'may not be specified in the context of inline volumes');
    }
    if (isMap(required)) checkNodeSelector(required, field, errors);
    else errors.required(field, 'must specify required node constraints');
  }
  checkSource(spec, path, errors);
  const directory = textOf(mapOf(spec['hostPath'])['path']);
  if (/^\/[/.]*$/.test(directory) && policy === 'Recycle') {
    errors.forbidden(policyField, "may not be 'recycle' for a hostPath mount of '/'");
  }
  const storageClass = textOf(spec['storageClassName']);
  if (storageClass !== '') {
    const field = `${path}.storageClassName`;
    if (isInline) errors.forbidden(field, 'may not be specified in the context of inline volumes');
    else errors.problems(field, storageClass, dnsSubdomainProblems(storageClass));
  }
  const { volumeMode, volumeAttributesClassName: attributes } = spec;
  errors.optionalOneOf(`${path}.volumeMode`, volumeMode, ['Block', 'Filesystem']);
  if (attributes === undefined) return;
  const field = `${path}.volumeAttributesClassName`;
  if (attributes === '') errors.required(field, 'an empty string is disallowed');
  else errors.problems(field, attributes, dnsSubdomainProblems(textOf(attributes)));
  if (!isMap(spec['csi'])) {
    errors.required(`${path}.csi`, 'has to be specified when using volumeAttributesClassName');
  }
}

function checkInlineSpec(spec: JsonMap, path: string, errors: FieldErrors): void {
  const detail = 'may not be specified in the context of inline volumes';
  if (isMap(spec['claimRef'])) errors.forbidden(`${path}.claimRef`, detail);
  if (amountsOf(spec['capacity']).length > 0) errors.forbidden(`${path}.capacity`, detail);
  if (!isMap(spec['csi'])) {
    errors.required(`${path}.csi`, 'has to be specified in the context of inline volumes');
  }
}

function checkCapacity(capacity: unknown, errors: FieldErrors): void {
  const amounts = amountsOf(capacity);
  if (amounts.length === 0) errors.required('spec.capacity');
  if (amounts.length !== 1 || amounts[0]![0] !== 'storage') {
    errors.notSupported('spec.capacity', capacity ?? null, ['storage']);
  }
  for (const [name, amount] of amounts) {
    if (amount === '0' || amount.startsWith('-')) {
      errors.invalid(`spec.capacity[${name}]`, 'must be greater than zero', amount);
    }
  }
}

function checkSource(spec: JsonMap, path: string, errors: FieldErrors): void {
  let found = false;
  for (const source of persistentSources) {
    const value = spec[source.name];
    if (!isMap(value)) continue;
    if (found) {
      const field = `${path}.${source.duplicatePath ?? source.name}`;
      errors.forbidden(field, 'may not specify more than 1 volume type');
    } else {
      source.check(value, `${path}.${source.path ?? source.name}`, errors);
      errors.ratcheted(() => checkReferences(source.name, value, `${path}.${source.name}`, errors));
      if (source.name === 'local' && !isMap(mapOf(spec['nodeAffinity'])['required'])) {
        errors.required(`${path}.nodeAffinity`, 'Local volume requires node affinity');
      }
    }
    found = true;
  }
  if (!found) errors.required(path, 'must specify a volume type');
}

/** The part of `secretRef` that a source requires only in a PersistentVolume. */
const requiredSecretFields: Readonly<Record<string, string>> = {
  iscsi: 'name',
  cinder: 'namespace',
  storageos: 'namespace',
};

/** Validates a source's references to other objects, beyond the rules for the same source in a pod. */
function checkReferences(name: string, source: JsonMap, path: string, errors: FieldErrors): void {
  const { secretRef, secretNamespace, endpointsNamespace } = source;
  const required = requiredSecretFields[name];
  if (required !== undefined && isMap(secretRef) && secretRef[required] === undefined)
    errors.required(`${path}.secretRef.${required}`);
  if (secretNamespace === '') errors.required(`${path}.secretNamespace`);
  if (typeof endpointsNamespace === 'string')
    errors.problems(`${path}.endpointsNamespace`, endpointsNamespace, dnsLabelProblems(endpointsNamespace));
}

function checkChanges(spec: JsonMap, before: JsonMap, errors: FieldErrors): void {
  const sourceOf = (one: JsonMap): JsonMap => {
    const source = Object.fromEntries(persistentSources.map(({ name }) => [name, one[name]]));
    // `controllerExpandSecretRef` can be added later.
    const hadSecret = mapOf(before['csi'])['controllerExpandSecretRef'] !== undefined;
    if (!isMap(one['csi']) || hadSecret) return source;
    const { controllerExpandSecretRef: _, ...csi } = one['csi'];
    return { ...source, csi };
  };
  if (!equalJson(sourceOf(spec), sourceOf(before))) {
    const detail = 'spec.persistentvolumesource is immutable after creation\n';
    errors.forbidden('spec.persistentvolumesource', detail);
  }
  if (
    before['nodeAffinity'] !== undefined &&
    !equalJson(withNewLabels(spec['nodeAffinity']), withNewLabels(before['nodeAffinity']))
  ) {
    const detail = 'field is immutable, except for updating from beta label to GA';
    errors.invalid('nodeAffinity', detail, internalForm(spec['nodeAffinity'], 'v1.VolumeNodeAffinity'));
  }
  errors.immutable('volumeMode', spec['volumeMode'], before['volumeMode']);
  if (before['volumeAttributesClassName'] !== undefined && spec['volumeAttributesClassName'] === undefined) {
    const detail = 'update from non-nil value to nil is forbidden';
    errors.forbidden('spec.volumeAttributesClassName', detail);
  }
}

const newLabels: ReadonlyMap<unknown, string> = new Map([
  ['failure-domain.beta.kubernetes.io/zone', 'topology.kubernetes.io/zone'],
  ['failure-domain.beta.kubernetes.io/region', 'topology.kubernetes.io/region'],
  ['beta.kubernetes.io/instance-type', 'node.kubernetes.io/instance-type'],
  ['beta.kubernetes.io/arch', 'kubernetes.io/arch'],
  ['beta.kubernetes.io/os', 'kubernetes.io/os'],
]);

/** Returns the terms of a node affinity with beta label keys replaced by their GA names. */
function withNewLabels(affinity: unknown): readonly JsonMap[] {
  const renamed = (one: JsonMap): JsonMap => ({ ...one, key: newLabels.get(one['key']) ?? one['key'] });
  return listOf(mapOf(mapOf(affinity)['required'])['nodeSelectorTerms'])
    .map(mapOf)
    .map((term) => ({ ...term, matchExpressions: listOf(term['matchExpressions']).map(mapOf).map(renamed) }));
}

function volumeWarnings(volume: JsonMap): readonly string[] {
  const warnings = [...classAnnotationWarnings(volume)];
  const spec = mapOf(volume['spec']);
  const options = 'volume.beta.kubernetes.io/mount-options';
  if (mapOf(mapOf(volume['metadata'])['annotations'])[options] !== undefined) {
    const advice = 'deprecated since v1.31; use "mountOptions" attribute instead';
    warnings.push(`metadata.annotations[${options}]: ${advice}`);
  }
  if (spec['persistentVolumeReclaimPolicy'] === 'Recycle') {
    const advice =
      'The Recycle reclaim policy is deprecated. Instead, the recommended approach is to use dynamic provisioning.';
    warnings.push(`spec.persistentVolumeReclaimPolicy: ${advice}`);
  }
  for (const { name } of persistentSources) {
    const shown = name === 'storageos' ? 'storageOS' : name;
    if (isMap(spec[name]) && deprecatedVolumeSources[name] !== undefined) {
      warnings.push(`spec.${shown}: ${deprecatedVolumeSources[name]}`);
    }
  }
  return warnings;
}

function volumeCells(volume: JsonMap, nowMillis: number): readonly unknown[] {
  const spec = mapOf(volume['spec']);
  const status = mapOf(volume['status']);
  const claim = spec['claimRef'];
  const isTerminating = mapOf(volume['metadata'])['deletionTimestamp'] !== undefined;
  return [
    nameOf(volume),
    textOf(mapOf(spec['capacity'])['storage']) || '0',
    accessModesText(spec['accessModes']),
    textOf(spec['persistentVolumeReclaimPolicy']),
    isTerminating ? 'Terminating' : textOf(status['phase']),
    isMap(claim) ? `${textOf(claim['namespace'])}/${textOf(claim['name'])}` : '',
    storageClassOf(volume),
    spec['volumeAttributesClassName'] ?? '<unset>',
    textOf(status['reason']),
    ageOf(volume, nowMillis),
    spec['volumeMode'] ?? '<unset>',
  ];
}
