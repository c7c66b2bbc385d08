import { invalid } from '../../api/meta/errors.ts';
import { listOf, mapOf } from '../../api/formats/json.ts';
import type { AdmissionContext, AdmissionPlugin } from './admission.ts';
import { namespaces } from './cached-objects.ts';

const label = 'resource.kubernetes.io/admin-access';

/** By operation and resource: the list whose items can ask for it. A spec never changes, and neither does an allocation. */
const lists: ReadonlyMap<string, string> = new Map([
  ['CREATE resourceclaims', 'spec.devices.requests'],
  ['CREATE resourceclaimtemplates', 'spec.spec.devices.requests'],
  ['UPDATE resourceclaims', 'status.allocation.devices.results'],
]);

/** `adminAccess` gets at devices that others use. Only claims of namespaces that are labelled for it may have it (KEP-5018). */
export function deviceAdminAccess({ objects }: AdmissionContext): AdmissionPlugin {
  return {
    handles: ({ resource }) => resource.group === 'resource.k8s.io',
    async validate({ operation, resource, object, old, namespace = '', name }) {
      const list = lists.get(`${operation} ${resource.resource}`);
      if (list === undefined) return;
      const index = firstAsking(object, list);
      if (index < 0 || firstAsking(old, list) >= 0) return;
      const space = await objects.find(namespaces, undefined, namespace);
      if (space?.metadata.labels?.[label] === 'true') return;
      // The real server tells a template what it tells a claim.
      const field = `${list.replace('spec.spec', 'spec')}[${index}].adminAccess`;
      const detail = `admin access to devices requires the \`${label}: true\` label on the containing namespace`;
      throw invalid(resource, name, [{ type: 'Forbidden', field, detail }]);
    },
  };
}

function firstAsking(object: unknown, list: string): number {
  const items = listOf(list.split('.').reduce((holder, field) => mapOf(holder)[field], object));
  return items.findIndex((item) => mapOf(mapOf(item)['exactly'] ?? item)['adminAccess'] === true);
}
