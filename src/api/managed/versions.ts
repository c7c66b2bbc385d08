import type { JsonMap } from '../formats/json.ts';
import type { Struct } from '../schema/schema.ts';

/**
 * An object in one version of its kind. Managers own fields by their paths in the version that they wrote.
 */
export interface Versioned {
  readonly object: JsonMap;
  readonly struct: Struct;
  readonly apiVersion: string;
}

/**
 * Converts an object to another version of its kind, or returns undefined if that version does not exist.
 * Must be pure. Throws ApiError if the conversion of a custom resource fails.
 */
export type InVersion = (versioned: Versioned, apiVersion: string) => Versioned | undefined;

/** The conversion for a kind that has only one version. */
export const onlyVersion: InVersion = (versioned, apiVersion) =>
  versioned.apiVersion === apiVersion ? versioned : undefined;
