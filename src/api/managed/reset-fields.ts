import type { Resource } from '../meta/resource.ts';
import { FieldSet } from './field-set.ts';

/**
 * Returns the fields that the strategy resets on a write, which the writer therefore never owns
 * (rest.ResetFieldsStrategy). Usually this is the status for the main resource, and the spec for the status
 * subresource.
 */
export function resetFieldsOf(
  { group, resource, schema, isCustom, subresources }: Resource,
  subresource: string,
): FieldSet {
  const hasSeparateStatus =
    isCustom === true ? subresources.some(({ name }) => name === 'status') : schema.byName.has('status');
  if (!hasSeparateStatus) return none;
  const name = group === '' ? resource : `${resource}.${group}`;
  if (subresource === '') return inObject[name] ?? status;
  if (subresource === 'finalize') return status;
  return subresource === 'status' ? (inStatus[name] ?? spec) : none;
}

const none = new FieldSet();
const status = setOf('status');
const spec = setOf('spec');
const specAndMetadata = setOf('spec', 'metadata');

/** Main resources that reset more than the status. */
const inObject: Readonly<Record<string, FieldSet>> = {
  'certificatesigningrequests.certificates.k8s.io': setOf('spec', 'status'),
};

/** Status subresources that reset more than the spec. */
const inStatus: Readonly<Record<string, FieldSet>> = {
  pods: setOf('spec', 'metadata.deletionTimestamp', 'metadata.ownerReferences'),
  'deployments.apps': setOf('spec', 'metadata.labels'),
  'customresourcedefinitions.apiextensions.k8s.io': specAndMetadata,
  'flowschemas.flowcontrol.apiserver.k8s.io': specAndMetadata,
  'prioritylevelconfigurations.flowcontrol.apiserver.k8s.io': specAndMetadata,
  'resourceclaims.resource.k8s.io': specAndMetadata,
  'validatingadmissionpolicies.admissionregistration.k8s.io': specAndMetadata,
  'volumeattachments.storage.k8s.io': specAndMetadata,
};

function setOf(...paths: readonly string[]): FieldSet {
  const set = new FieldSet();
  for (const path of paths) set.insert(path.split('.').map((name) => `f:${name}`));
  return set;
}
