import { resourceOf } from '../../../../src/api/custom/custom-resource.ts';

const schema = { openAPIV3Schema: { type: 'object' } };
const spec = {
  group: 'example.com',
  scope: 'Namespaced',
  names: { kind: 'Widget', plural: 'widgets', singular: 'widget' },
  versions: [{ name: 'v1', served: true, storage: true, schema }],
};

/** A custom resource. */
export const widgets = resourceOf({ spec }, 'v1');
export const widgetDefinition = { metadata: { name: 'widgets.example.com' }, spec };
