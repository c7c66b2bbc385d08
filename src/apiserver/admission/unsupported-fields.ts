import { mapOf } from '../../api/formats/json.ts';
import { findIgnoredValues } from '../../api/kinds/gated-fields.ts';
import { templatePath } from '../../api/pods/template-path.ts';
import { findingText, findUnsupported, nestRules } from '../../api/support/field-rule.ts';
import type { FieldRule } from '../../api/support/field-rule.ts';
import { unusedK3sObject } from '../../api/support/k3s-objects.ts';
import { podRules } from '../../api/support/pod-fields.ts';
import { serviceRules } from '../../api/support/service-fields.ts';
import { claimRules, persistentVolumeRules } from '../../api/support/storage-fields.ts';
import type { AdmissionRequest } from './attributes.ts';
import type { AdmissionPlugin } from './plugin.ts';

/** The rules for the spec of each resource, apart from its pod template. */
const specRules = new Map<string, readonly FieldRule[]>([
  ['/pods', podRules],
  ['/services', serviceRules],
  ['/persistentvolumeclaims', claimRules],
  ['/persistentvolumes', persistentVolumeRules],
  ['apps/statefulsets', nestRules(['volumeClaimTemplates.spec'], claimRules)],
]);

/**
 * Warns when a write introduces a field that drydock's components do not implement. It changes nothing, but
 * runs in the mutating phase, because some of these fields are dropped before validation.
 */
export function unsupportedFields(): AdmissionPlugin {
  return {
    handles: ({ subresource }) => subresource === '' || subresource === 'ephemeralcontainers',
    mutate({ resource, object, old, warn }) {
      const { name } = object.metadata;
      const unused = unusedK3sObject(resource.group, resource.kind, object.metadata);
      if (unused) warn(`${resource.kind} ${name} is unused, because ${unused.cause}: ${unused.remedy}`);
      for (const { warning } of findIgnoredValues(resource, object, old)) warn(warning);
      const warnings = warningsOf(resource, object);
      if (warnings.length === 0) return object;
      const known = warningsOf(resource, old);
      for (const warning of warnings) if (!known.includes(warning)) warn(warning);
      return object;
    },
  };
}

function warningsOf(resource: AdmissionRequest['resource'], object: unknown): readonly string[] {
  const find = (rules: readonly FieldRule[], path: readonly string[]): readonly string[] => {
    const spec = path.reduce((holder, name) => mapOf(holder)[name], object);
    return findUnsupported(rules, spec, path.join('.')).map(findingText);
  };
  const own = specRules.get(`${resource.group}/${resource.resource}`);
  const template = templatePath(resource);
  return [...(own ? find(own, ['spec']) : []), ...(template ? find(podRules, [...template, 'spec']) : [])];
}
