import { equalJson, mapOf } from '../../../../src/api/formats/json.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';

/** One stored change of an object. */
export interface Change {
  readonly key: string;
  readonly revision: number;
  /** Undefined if the change removed the object. */
  readonly object: ApiObject | undefined;
  /** The preceding change with the same key. */
  readonly previous: Change | undefined;
}

/** Returns `namespace/name`, or `name`. Lists are in the order of these keys. */
export function keyOf(metadata: {
  readonly namespace?: string | undefined;
  readonly name?: string | undefined;
}): string {
  return `${metadata.namespace ? `${metadata.namespace}/` : ''}${metadata.name}`;
}

export function revisionOf({
  metadata,
}: {
  readonly metadata: { readonly resourceVersion?: string };
}): number {
  return Number(metadata.resourceVersion);
}

/** The store's history of one resource. */
export class Collection {
  readonly kind: string;
  readonly changes: Change[] = [];
  /** Where the list of each continue token stopped. */
  readonly pages = new Map<string, { readonly revision: number; readonly key: string }>();
  readonly #isCustom: boolean;
  readonly #latest = new Map<string, Change>();

  constructor(kind: string, isCustom: boolean) {
    this.kind = kind;
    this.#isCustom = isCustom;
  }

  /** The revision of the latest change. */
  get revision(): number {
    return this.changes.at(-1)?.revision ?? 0;
  }

  add(key: string, revision: number, object: ApiObject | undefined): void {
    const change = { key, revision, object, previous: this.#latest.get(key) };
    this.changes.push(change);
    this.#latest.set(key, change);
  }

  /** Returns the states that a key has had at `revision` or later, newest first. It is never empty. */
  statesSince(key: string, revision: number): readonly Change[] {
    const states: Change[] = [];
    for (let change = this.#latest.get(key); change !== undefined; change = change.previous) {
      states.push(change);
      if (change.revision <= revision) return states;
    }
    return [...states, { key, revision: 0, object: undefined, previous: undefined }];
  }

  /** Returns the state of every key at `revision`, in key order. */
  snapshot(revision: number): readonly Change[] {
    return [...this.#latest.keys()].toSorted().map((key) => this.statesSince(key, revision).at(-1)!);
  }

  /** Describes how a served object differs from the stored one. Of a converted object, only the UID is compared. */
  compare(served: ApiObject, stored: ApiObject, apiVersion: string): string | undefined {
    const { resourceVersion, ...metadata } = served.metadata;
    const { kind, apiVersion: storedVersion } = stored;
    // Custom resources get their defaults when they are read.
    const isPartial = this.#isCustom || served.kind === 'PartialObjectMetadata';
    const isEqual =
      storedVersion === apiVersion
        ? equalJson(mapOf({ ...(isPartial ? stored : served), kind, apiVersion, metadata }), mapOf(stored))
        : metadata.uid === stored.metadata.uid;
    return isEqual
      ? undefined
      : `returned ${keyOf(metadata)}@${resourceVersion} with other contents than were stored`;
  }
}
