import { Harness } from '../harness.ts';
import type { TestResponse, Json } from '../harness.ts';
import { settle } from '../test-platform.ts';

export const definitions = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
export const odds = '/apis/example.com/v1/odds';

export const text = { type: 'string' };
export const integer = { type: 'integer' };
export const anything = { 'x-kubernetes-preserve-unknown-fields': true };
export const embedded = { type: 'object', 'x-kubernetes-embedded-resource': true, ...anything };

export function object(properties: Json, more: Json = {}): Json {
  return { type: 'object', properties, ...more };
}

/** Returns version v1, whose spec and status both have these properties. */
export function version(properties: Json, more: Json = {}): Json {
  const openAPIV3Schema = object({ spec: object(properties), status: object(properties) });
  return { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema }, ...more };
}

export function definition(versions: readonly Json[], more: Json = {}): Json {
  const names = { plural: 'odds', kind: 'Odd' };
  return {
    metadata: { name: 'odds.example.com' },
    spec: { group: 'example.com', scope: 'Cluster', names, versions, ...more },
  };
}

export function odd(spec: Json, more: Json = {}): Json {
  return { apiVersion: 'example.com/v1', kind: 'Odd', metadata: { name: 'a' }, spec, ...more };
}

/** Starts a server that serves the kind Odd in these versions. */
export async function serving(...versions: Json[]): Promise<Harness> {
  const h = await Harness.start();
  await h.must('POST', definitions, definition(versions));
  await settle();
  return h;
}

/**
 * Returns `field: message` for each cause of an error, or its status and message if it has no causes. Returns
 * nothing on success.
 */
export function causesOf({ status, json }: TestResponse): readonly string[] {
  if (status < 300) return [];
  const causes: Json[] | undefined = json['details']?.causes;
  return causes?.map(({ field, message }) => `${field}: ${message}`) ?? [`${status} ${json['message']}`];
}

/** Creates an Odd as a dry run. */
export function dryRunCreate(h: Harness, spec: Json, query = ''): Promise<TestResponse> {
  return h.call('POST', `${odds}?dryRun=All${query}`, odd(spec));
}
