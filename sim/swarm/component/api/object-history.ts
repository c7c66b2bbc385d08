import { badRequest } from '../../../../src/api/meta/errors.ts';
import type { Resource } from '../../../../src/api/meta/resource.ts';
import { parseFieldSelector, parseLabelSelector } from '../../../../src/api/meta/selector.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import type { ObjectKey } from '../../../../src/client/informer.ts';
import type { Selection } from '../../../../src/client/reflector.ts';

/** One stored write. A creation has no `before`, and a removal has no `after`. */
export interface Change<T extends ApiObject = ApiObject> {
  /** The plural name. */
  readonly resource: string;
  readonly key: ObjectKey;
  readonly revision: number;
  readonly before: T | undefined;
  readonly after: T | undefined;
  /** `after`, or the final state of a removed object. */
  readonly object: T;
}

/** The objects of one resource, and all their changes. */
export class ObjectHistory {
  readonly resource: Resource;
  readonly objects = new Map<ObjectKey, ApiObject>();
  readonly changes: Change[] = [];
  readonly listeners = new Set<(change: Change) => void>();

  constructor(resource: Resource) {
    this.resource = resource;
  }

  /** Returns the selected objects in key order, as they were at `revision`. */
  list(selection: Selection = {}, revision = Infinity): ApiObject[] {
    const objects = new Map(this.objects);
    for (const { key, before } of this.changes.slice(this.indexAfter(revision)).toReversed()) {
      if (before === undefined) objects.delete(key);
      else objects.set(key, before);
    }
    return [...objects.keys()]
      .toSorted()
      .map((key) => objects.get(key)!)
      .filter(this.matcherOf(selection));
  }

  /** Returns the index of the first change after `revision`. */
  indexAfter(revision: number): number {
    return this.changes.findLastIndex((change) => change.revision <= revision) + 1;
  }

  matcherOf({ namespace, labelSelector, fieldSelector }: Selection): (object: ApiObject) => boolean {
    const labels = labelSelector ? parseLabelSelector(labelSelector) : undefined;
    const fields = fieldSelector ? parseFieldSelector(fieldSelector, this.resource) : undefined;
    if (labels?.ok === false) throw badRequest(labels.error);
    if (fields?.ok === false) throw badRequest(fields.error);
    return (object) =>
      (namespace === undefined || !this.resource.namespaced || object.metadata.namespace === namespace) &&
      labels?.value(object.metadata.labels) !== false &&
      fields?.value(object) !== false;
  }
}
