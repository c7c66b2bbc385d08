import type { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { checkLabelSelector } from '../meta/label-selector.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import { checkTemplateMeta } from '../meta/object-meta.ts';
import { fractionWarnings } from '../validation/resource-names.ts';

/** Validates the spec of a PersistentVolumeClaim or a claim template. */

export const accessModes = ['ReadOnlyMany', 'ReadWriteMany', 'ReadWriteOnce', 'ReadWriteOncePod'];

/** Validates the `spec` of a claim (core's `ValidatePersistentVolumeClaimSpec`). */
export function checkClaimSpec(spec: JsonMap, path: string, errors: FieldErrors): void {
  const modes = listOf(spec['accessModes']).map(textOf);
  if (modes.length === 0) errors.required(`${path}.accessModes`, 'at least 1 access mode is required');
  checkLabelSelector(spec['selector'], `${path}.selector`, errors);
  checkAccessModes(modes, `${path}.accessModes`, errors);
  const storage = mapOf(mapOf(spec['resources'])['requests'])['storage'];
  const field = `${path}.resources[storage]`;
  if (typeof storage !== 'string') errors.required(field);
  else if (storage === '0' || storage.startsWith('-'))
    errors.invalid(field, 'must be greater than zero', storage);
  const storageClass = textOf(spec['storageClassName']);
  if (storageClass !== '')
    errors.problems(`${path}.storageClassName`, storageClass, dnsSubdomainProblems(storageClass));
  const { volumeMode } = spec;
  errors.optionalOneOf(`${path}.volumeMode`, volumeMode, ['Block', 'Filesystem']);
  checkDataSources(spec, path, errors);
  const attributes = textOf(spec['volumeAttributesClassName']);
  if (attributes !== '')
    errors.problems(`${path}.volumeAttributesClassName`, attributes, dnsSubdomainProblems(attributes));
}

/** Validates the access modes of a claim or a volume. */
export function checkAccessModes(modes: readonly string[], field: string, errors: FieldErrors): void {
  for (const mode of modes) {
    if (!accessModes.includes(mode)) errors.notSupported(field, mode, accessModes);
  }
  const isAlone = modes.every((mode) => mode === 'ReadWriteOncePod' || !accessModes.includes(mode));
  if (modes.includes('ReadWriteOncePod') && !isAlone)
    errors.forbidden(field, 'may not use ReadWriteOncePod with other access modes');
}

function checkDataSources(spec: JsonMap, path: string, errors: FieldErrors): void {
  const { dataSource, dataSourceRef } = spec;
  for (const [name, source] of [
    ['dataSource', dataSource],
    ['dataSourceRef', dataSourceRef],
  ] as const) {
    if (!isMap(source)) continue;
    const field = `${path}.${name}`;
    if (textOf(source['name']) === '') errors.required(`${field}.name`);
    if (textOf(source['kind']) === '') errors.required(`${field}.kind`);
    const group = textOf(source['apiGroup']);
    if (group === '' && source['kind'] !== 'PersistentVolumeClaim')
      errors.invalid(
        field,
        "must be 'PersistentVolumeClaim' when referencing the default apiGroup",
        source['kind'],
      );
    if (group !== '') errors.problems(`${field}.apiGroup`, group, dnsSubdomainProblems(group));
  }
  if (!isMap(dataSource) || !isMap(dataSourceRef)) return;
  if (textOf(dataSourceRef['namespace']) !== '') {
    const detail = 'may not be specified when dataSourceRef.namespace is specified';
    errors.invalid(path, detail, {});
  } else if (['apiGroup', 'kind', 'name'].some((name) => dataSource[name] !== dataSourceRef[name])) {
    errors.invalid(path, 'must match dataSourceRef', {});
  }
}

/** Validates the claim template of a generic ephemeral volume. */
export function checkClaimTemplate(template: JsonMap, path: string, errors: FieldErrors): void {
  checkTemplateMeta(mapOf(template['metadata']), `${path}.metadata`, errors);
  checkClaimSpec(mapOf(template['spec']), `${path}.spec`, errors);
}

/** Warns about fractional byte quantities in the claim spec at `path`. */
export function claimWarnings(spec: JsonMap, path: string): string[] {
  const resources = mapOf(spec['resources']);
  return ['requests', 'limits'].flatMap((list) =>
    fractionWarnings(mapOf(resources[list]), `${path}.resources.${list}`),
  );
}
