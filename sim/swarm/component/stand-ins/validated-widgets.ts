/** A custom resource with validation rules, and inputs that an API server must reject. */

import type { JsonMap } from '../../../../src/api/formats/json.ts';

const text = { type: 'string', maxLength: 20 };

export function widgetDefinition(
  rule = "'a'.matches(self.pattern) && int(self.count) > 0",
  pattern = '.',
): JsonMap {
  const properties = { pattern: text, count: { ...text, pattern } };
  const spec = { type: 'object', properties, 'x-kubernetes-validations': [{ rule }] };
  const schema = { openAPIV3Schema: { type: 'object', properties: { spec } } };
  return {
    metadata: { name: 'widgets.sim.test' },
    spec: {
      group: 'sim.test',
      scope: 'Namespaced',
      names: { plural: 'widgets', kind: 'Widget' },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  };
}

export const invalidDefinitions = [
  ...['self.', 'self.typo', "self.count.matches('(')", "int('x') > 0"].map((rule) => widgetDefinition(rule)),
  widgetDefinition('true', '('),
];

export function widgetOf(pattern = 'a', count: unknown = '1'): JsonMap {
  return { apiVersion: 'sim.test/v1', kind: 'Widget', spec: { pattern, count } };
}

export const invalidWidgets = [widgetOf('b'), widgetOf('('), widgetOf('a', 'x'), widgetOf('a', 1)];
