import type { JsonMap } from '../formats/json.ts';
import type { Struct } from '../schema/schema.ts';

/** An object as one version of its kind has it: managers own fields by the names of the version in which they wrote. */
export interface Versioned {
  readonly object: JsonMap;
  readonly struct: Struct;
  readonly apiVersion: string;
}

/** The same object in another version of its kind; undefined: there is none of that name (any more). Pure. */
export type InVersion = (versioned: Versioned, apiVersion: string) => Versioned | undefined;

/** Of a kind that has no others. */
export const onlyVersion: InVersion = (versioned, apiVersion) =>
  versioned.apiVersion === apiVersion ? versioned : undefined;
