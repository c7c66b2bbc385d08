import { withServicePort } from '../admission/client-config.ts';
import { markedForDeletion } from '../custom/definition-status.ts';
import { validateDefinition, validateDefinitionStatus } from '../custom/definition-validation.ts';
import { formatWarnings } from '../custom/format-warnings.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import type { Resource } from '../meta/resource.ts';
import { formatTime } from '../formats/time.ts';
import type { ApiObject } from '../types/meta.ts';
import { budgeted } from '../validation/work-budget.ts';
import { define } from './define.ts';

export const customResourceDefinitions: Resource = define(
  'apiextensions.k8s.io/v1',
  'customresourcedefinitions',
  {
    subresources: ['status'],
    nameProblems: dnsSubdomainProblems,
    plainFinalizers: true,
    allowUnconditionalUpdate: false,
    countsGenerations: true,
    defaults(definition) {
      const spec = mapOf(definition['spec']);
      const names = mapOf(spec['names']);
      const kind = textOf(names['kind']);
      const singular = textOf(names['singular']) || kind.toLowerCase();
      const listKind = textOf(names['listKind']) || (kind === '' ? '' : `${kind}List`);
      return {
        ...definition,
        spec: {
          ...spec,
          names: { ...names, singular, listKind },
          conversion: conversionOf(spec),
        },
      };
    },
    prepareForDelete: (definition, nowMillis) =>
      markedForDeletion(definition as unknown as JsonMap, formatTime(nowMillis)) as unknown as ApiObject,
    newStatus: (definition) => withStoredVersion(definition, {}),
    prepareForUpdate: (definition) => ({
      ...definition,
      status: withStoredVersion(definition, mapOf(definition['status'])),
    }),
    validate: (definition) => nameErrors(definition),
    validateCreate: budgeted('spec', (definition) => validateDefinition(definition)),
    validateUpdate: budgeted('spec', validateDefinition),
    validateStatusUpdate: (definition) => validateDefinitionStatus(definition),
    warnings: formatWarnings,
  },
);

function conversionOf({ conversion }: JsonMap): JsonMap {
  if (!isMap(conversion)) return { strategy: 'None' };
  const { webhook } = conversion;
  return isMap(webhook) ? { ...conversion, webhook: withServicePort(webhook) } : conversion;
}

/** Returns the status with the current storage version added to `storedVersions`. */
function withStoredVersion(definition: JsonMap, status: JsonMap): JsonMap {
  const versions = listOf(mapOf(definition['spec'])['versions']).map(mapOf);
  const stored = listOf(status['storedVersions']);
  const storage = versions.find((version) => version['storage'] === true)?.['name'];
  if (storage === undefined || stored.includes(storage)) return status;
  return { ...status, storedVersions: [...stored, storage] };
}

/** Checks that the name is `<plural>.<group>`. */
function nameErrors(definition: JsonMap) {
  const { group, names } = mapOf(definition['spec']);
  const name = textOf(mapOf(definition['metadata'])['name']);
  if (name === '' || name === `${textOf(mapOf(names)['plural'])}.${textOf(group)}`) return [];
  const detail = 'must be spec.names.plural+"."+spec.group';
  return [{ type: 'Invalid', field: 'metadata.name', value: name, detail } as const];
}
