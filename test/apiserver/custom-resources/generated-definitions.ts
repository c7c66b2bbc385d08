/**
 * Generates CustomResourceDefinitions like the 56 of kube-prometheus, Kyverno, CloudNativePG and Gateway API.
 * Those average 125 kB of JSON, 540 fields, 1.6 versions and 8 CEL rules, and the largest has 650 kB.
 * Descriptions are 70% of their bytes, and the distinct descriptions are 9%.
 */

import type { JsonMap } from '../../../src/api/formats/json.ts';

/** The number of objects in all versions of each definition of a group. */
const objectCounts = [2, 4, 4, 6, 12, 20, 30, 60, 130, 290];
const fieldsPerObject = 9;
const objectsPerParent = 3;
const objectsPerRule = 7;
const distinctDescriptions = 15_000;

export function groupOf(index: number): string {
  return `addon${Math.floor(index / objectCounts.length)}.example.com`;
}

export function definitionOf(index: number): JsonMap {
  const [group, plural] = [groupOf(index), `things${index}`];
  const names = index % 2 === 0 ? ['v1'] : ['v1', 'v1beta1'];
  const spec = objectSchema(index, 0, objectCounts[index % objectCounts.length]! / names.length);
  const versions = names.map((name) => ({
    name,
    served: true,
    storage: name === 'v1',
    subresources: { status: {} },
    schema: { openAPIV3Schema: { type: 'object', properties: { spec, status: { type: 'object' } } } },
  }));
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope: 'Namespaced', names: { plural, kind: `Thing${index}` }, versions },
  };
}

/** Returns the schema of one of `count` objects, which form a tree and are numbered level by level. */
function objectSchema(definition: number, object: number, count: number): JsonMap {
  const seed = (definition * 101 + object) * (fieldsPerObject + 1);
  const properties: Record<string, JsonMap> = {};
  for (let i = 0; i < fieldsPerObject; i++)
    properties[`setting${object * fieldsPerObject + i}`] = {
      description: descriptionOf(seed + i + 1),
      type: 'string',
      maxLength: 253,
    };
  const firstChild = object * objectsPerParent + 1;
  for (let child = firstChild; child < Math.min(firstChild + objectsPerParent, count); child++)
    properties[`part${child}`] = objectSchema(definition, child, count);
  const [first, second] = Object.keys(properties);
  const rules = [{ rule: `!(has(self.${first}) && has(self.${second}))` }];
  return {
    description: descriptionOf(seed),
    type: 'object',
    properties,
    ...(object % objectsPerRule === 0 && { 'x-kubernetes-validations': rules }),
  };
}

function descriptionOf(seed: number): string {
  return `Option ${seed % distinctDescriptions} configures one part of the workload. `.repeat(1 + (seed % 6));
}
