import { invalid } from '../../api/meta/errors.ts';
import { listOf, mapOf } from '../../api/formats/json.ts';
import type { AdmissionContext, AdmissionPlugin } from './plugin.ts';
import { namespaces } from './cached-objects.ts';

const label = 'resource.kubernetes.io/admin-access';

/**
 * The list whose items can request admin access, by operation and resource. Specs and allocations are
 * immutable, so no other write matters.
 */
const lists: ReadonlyMap<string, string> = new Map([
  ['CREATE resourceclaims', 'spec.devices.requests'],
  ['CREATE resourceclaimtemplates', 'spec.spec.devices.requests'],
  ['UPDATE resourceclaims', 'status.allocation.devices.results'],
]);

/**
 * Allows `adminAccess`, which grants access to devices that others are using, only in namespaces that are
 * labelled for it (KEP-5018).
 */
export function deviceAdminAccess({ objects }: AdmissionContext): AdmissionPlugin {
  return {
    handles: ({ resource }) => resource.group === 'resource.k8s.io',
    async validate({ operation, resource, object, old, namespace = '', name }) {
      const list = lists.get(`${operation} ${resource.resource}`);
      if (list === undefined) return;
      const index = firstAdminAccessIndex(object, list);
      if (index < 0 || firstAdminAccessIndex(old, list) >= 0) return;
      const found = await objects.find(namespaces, undefined, namespace);
      if (found?.metadata.labels?.[label] === 'true') return;
      // kube-apiserver reports the same field path for a template as for a claim.
      const field = `${list.replace('spec.spec', 'spec')}[${index}].adminAccess`;
      const detail = `admin access to devices requires the \`${label}: true\` label on the containing namespace`;
      throw invalid(resource, name, [{ type: 'Forbidden', field, detail }]);
    },
  };
}

function firstAdminAccessIndex(object: unknown, list: string): number {
  const items = listOf(list.split('.').reduce((holder, field) => mapOf(holder)[field], object));
  return items.findIndex((item) => mapOf(mapOf(item)['exactly'] ?? item)['adminAccess'] === true);
}
