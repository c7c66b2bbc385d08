import { expect, it } from 'vitest';

import { fieldErrorText } from '../../../src/api/validation/field-error.ts';
import { apiVersionOf } from '../../../src/api/meta/resource.ts';
import type { Resource } from '../../../src/api/meta/resource.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';

/** A partial object as a client would send it. The helpers add the type and metadata. */
export type Snippet = Readonly<Record<string, unknown>>;

/** Test cases for one kind. */
export interface KindCases {
  /** Snippets that pass validation. */
  readonly accepts?: readonly Snippet[];
  /** A snippet and its expected errors, in order. An error that ends in `...` is matched as a prefix. */
  readonly rejects?: readonly (readonly [snippet: Snippet, ...errors: string[]])[];
  /** An old object, a new object and the expected errors of the update. No errors means that it is valid. */
  readonly changes?: readonly (readonly [from: Snippet, to: Snippet, ...errors: string[]])[];
  /** A snippet and a subset of the object that is stored for it. */
  readonly defaults?: readonly (readonly [snippet: Snippet, stored: Snippet])[];
  /** A snippet and all cells of its table row. Ages assume that the object is one minute old. */
  readonly rows?: readonly (readonly [snippet: Snippet, cells: readonly unknown[]])[];
}

/** Registers one test for each case in `expected`. */
export function testKind(resource: Resource, expected: KindCases): void {
  const label = (snippet: Snippet): string => `${resource.resource} ${JSON.stringify(snippet)}`;
  for (const snippet of expected.accepts ?? []) {
    it(`accepts ${label(snippet)}`, () => expect(errorsOf(resource, snippet)).toEqual([]));
  }
  for (const [snippet, ...errors] of expected.rejects ?? []) {
    it(`rejects ${label(snippet)}`, () => expectErrors(errorsOf(resource, snippet), errors));
  }
  for (const [from, to, ...errors] of expected.changes ?? []) {
    it(`${errors.length === 0 ? 'allows' : 'forbids'} updating ${label(from)} to ${JSON.stringify(to)}`, () => {
      const old = created(resource, from);
      const { strategy } = resource;
      const next = strategy.prepareForUpdate(strategy.applyDefaults(complete(resource, to)), old);
      expectErrors(strategy.validateUpdate(next, old).map(fieldErrorText), errors);
    });
  }
  for (const [snippet, stored] of expected.defaults ?? []) {
    it(`defaults ${label(snippet)}`, () => expect(created(resource, snippet)).toMatchObject(stored));
  }
  for (const [snippet, cells] of expected.rows ?? []) {
    it(`prints ${label(snippet)}`, () => {
      expect(resource.cellsOf(created(resource, snippet), nowMillis)).toEqual(cells);
    });
  }
}

const nowMillis = Date.parse('2026-01-01T00:01:00Z');

/** Returns the object that the registry would store on create. */
export function created(resource: Resource, snippet: Snippet): ApiObject {
  const { strategy } = resource;
  const completed = strategy.applyDefaults(complete(resource, snippet));
  // Defaulting must be idempotent, and a no-op update must leave the object unchanged.
  expect(strategy.applyDefaults(completed)).toEqual(completed);
  const object = strategy.prepareForCreate(completed, { nowMillis });
  expect(strategy.prepareForUpdate(strategy.applyDefaults(object), object)).toEqual(object);
  return object;
}

function errorsOf(resource: Resource, snippet: Snippet): string[] {
  return resource.strategy.validate(created(resource, snippet)).map(fieldErrorText);
}

function complete(resource: Resource, snippet: Snippet): ApiObject {
  return {
    kind: resource.kind,
    apiVersion: apiVersionOf(resource),
    ...snippet,
    metadata: {
      name: 'x',
      ...(resource.namespaced ? { namespace: 'default' } : {}),
      uid: 'u',
      creationTimestamp: '2026-01-01T00:00:00Z',
      ...(snippet['metadata'] as object | undefined),
    },
  } as unknown as ApiObject;
}

function expectErrors(actual: readonly string[], expected: readonly string[]): void {
  const shortened = actual.map((message, index) => {
    const [start = '', rest] = (expected[index] ?? '').split('...');
    return rest !== undefined && message.startsWith(start) ? `${start}...` : message;
  });
  expect(shortened).toEqual(expected);
}
