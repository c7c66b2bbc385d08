/** The schemas with which components describe their settings and the values of their actions. */

import { objectSchema, type Schema } from '../../cluster/input/schema.ts';

export { durationSchema } from '../../cluster/input/schema.ts';

export const textSchema = { type: 'string' };
export const flagSchema = { type: 'boolean' };
export const mapSchema = { type: 'object' };
export const countSchema = { type: 'integer', minimum: 0 };
export const positiveSchema = { ...countSchema, minimum: 1 };
export const instanceSchema = { ...countSchema, maximum: 1 };
export const choiceSchema = {
  type: ['string', 'integer'],
  minimum: 0,
  description: "an object's key, such as default/web, or an index",
};

export function keysSchema(required: Schema, optional: Schema = {}): Schema {
  return objectSchema({ ...required, ...optional }, Object.keys(required));
}

/** Returns the schema of a list with one item for each entry. The keys name the items in errors. */
export function tupleSchema(entries: Schema): Schema {
  const items = Object.values(entries);
  const description = `the list [${Object.keys(entries).join(', ')}]`;
  return { type: 'array', items, minItems: items.length, maxItems: items.length, description };
}

export function patternSchema({ source }: RegExp, description: string): Schema {
  return { ...textSchema, pattern: source, description };
}
