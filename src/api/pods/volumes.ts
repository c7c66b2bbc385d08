import type { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsLabelProblems, dnsSubdomainProblems } from '../validation/names.ts';
import { internalForm } from '../schema/internal-form.ts';
import { eachAt } from './each.ts';
import type { SpecOwner } from './pod-context.ts';
import { volumeSources } from './volume-sources.ts';

/** Validates the volumes and resource claims of a pod. */

const noVolumes: ReadonlyMap<string, JsonMap> = new Map();
const portalMaxLength = 64;

/** Validates the volumes and returns the valid ones by name. Containers may mount only those. */
export function checkVolumes(
  volumes: unknown,
  path: string,
  owner: SpecOwner,
  errors: FieldErrors,
): ReadonlyMap<string, JsonMap> {
  if (volumes === undefined) return noVolumes;
  const valid = new Map<string, JsonMap>();
  const created = new Set<string>();
  if (owner.podName !== '') {
    for (const volume of listOf(volumes).map(mapOf))
      if (isMap(volume['ephemeral'])) created.add(`${owner.podName}-${textOf(volume['name'])}`);
  }
  eachAt(volumes, path, (volume, field) => {
    const before = errors.list.length;
    const name = textOf(volume['name']);
    checkSource(volume, name, field, owner, errors);
    if (name === '') errors.required(`${field}.name`);
    else errors.problems(`${field}.name`, name, dnsLabelProblems(name));
    if (valid.has(name)) errors.duplicate(`${field}.name`, name);
    if (errors.list.length === before) valid.set(name, volume);
    const claim = textOf(mapOf(volume['persistentVolumeClaim'])['claimName']);
    if (claim === '' || !created.has(claim)) return;
    const detail = 'must not reference a PVC that gets created for an ephemeral volume';
    errors.invalid(`${field}.persistentVolumeClaim.claimName`, detail, claim);
  });
  return valid;
}

function checkSource(
  volume: JsonMap,
  name: string,
  path: string,
  owner: SpecOwner,
  errors: FieldErrors,
): void {
  let found = false;
  for (const source of volumeSources) {
    const value = volume[source.name];
    if (!isMap(value)) continue;
    if (found)
      errors.forbidden(
        `${path}.${source.duplicatePath ?? source.name}`,
        'may not specify more than 1 volume type',
      );
    else source.check(value, `${path}.${source.path ?? source.name}`, errors);
    found = true;
  }
  if (!found) errors.required(path, 'must specify a volume type');
  const { iscsi, ephemeral } = volume;
  if (isMap(iscsi) && iscsi['initiatorName'] !== undefined) {
    if (`${name}:${textOf(iscsi['targetPortal'])}`.length > portalMaxLength) {
      const detail = `Total length of <volume name>:<iscsi.targetPortal> must be under ${portalMaxLength} characters if iscsi.initiatorName is specified.`;
      errors.invalid(`${path}.name`, detail, name);
    }
  }
  if (!isMap(ephemeral) || owner.podName === '' || name === '') return;
  const claim = `${owner.podName}-${name}`;
  for (const problem of dnsSubdomainProblems(claim))
    errors.invalid(`${path}.name`, `PVC name "${claim}": ${problem}`, name);
}

const noClaims: ReadonlySet<string> = new Set();

/** Validates the resource claims and returns their names. */
export function checkResourceClaims(claims: unknown, path: string, errors: FieldErrors): ReadonlySet<string> {
  if (claims === undefined) return noClaims;
  const names = new Set<string>();
  eachAt(claims, path, (claim, field) => {
    const name = textOf(claim['name']);
    const { resourceClaimName, resourceClaimTemplateName } = claim;
    if (name === '') errors.required(`${field}.name`);
    else if (names.has(name)) errors.duplicate(`${field}.name`, name);
    else errors.problems(`${field}.name`, name, dnsLabelProblems(name));
    if (name !== '') names.add(name);
    const reject = (detail: string): void =>
      errors.invalid(field, detail, internalForm(claim, 'v1.PodResourceClaim'));
    if (resourceClaimName !== undefined && resourceClaimTemplateName !== undefined)
      reject('at most one of `resourceClaimName` or `resourceClaimTemplateName` may be specified');
    if (resourceClaimName === undefined && resourceClaimTemplateName === undefined)
      reject('must specify one of: `resourceClaimName`, `resourceClaimTemplateName`');
    for (const kind of ['resourceClaimName', 'resourceClaimTemplateName']) {
      const reference = claim[kind];
      if (typeof reference === 'string')
        errors.problems(`${field}.${kind}`, reference, dnsSubdomainProblems(reference));
    }
  });
  return names;
}
