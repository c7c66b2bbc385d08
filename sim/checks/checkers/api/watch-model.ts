import type { ApiObject, WatchEvent } from '../../../../src/api/types/meta.ts';
import type { Call, Selection } from './call.ts';
import { keyOf, revisionOf } from './collection.ts';
import { checkObject } from './reads.ts';

/** The model of one watch: it sends every change of the selected objects once and in order. */
export class WatchModel {
  readonly #call: Call;
  readonly #selects: Selection;
  /** The revision after which changes are due. It is unknown while the watch may be sending initial events. */
  #after: number | undefined;
  /** The index of the first change that has not been examined. */
  #index = 0;
  #sentRevision = 0;

  constructor(call: Call, selects: Selection) {
    this.#call = call;
    this.#selects = selects;
    const { query } = call.info;
    if (query.get('sendInitialEvents') !== 'true')
      this.#after = Number(query.get('resourceVersion')) || undefined;
  }

  /** Returns what is wrong with the next event, if anything. */
  check({ type, object }: WatchEvent<ApiObject>): string | undefined {
    const revision = revisionOf(object);
    if (this.#after === undefined && type === 'ADDED') return checkObject(this.#call, object, 0);
    this.#after ??= type === 'BOOKMARK' ? revision : revision - 1;
    const reached = Math.max(this.#sentRevision, this.#after);
    if (revision < reached) return `sent ${type} at revision ${revision} after revision ${reached}`;
    this.#sentRevision = revision;
    const due = this.#takeDue(this.#after, revision);
    if (type === 'BOOKMARK') return due && `sent a bookmark for revision ${revision} before ${due.text}`;
    const text = `${type} ${keyOf(object.metadata)}@${revision}`;
    if (text !== due?.text) return `sent ${text} where the store has ${due?.text ?? 'no further change'}`;
    return this.#call.collection.compare(object, due.object, this.#call.apiVersion);
  }

  #takeDue(after: number, until: number): { readonly text: string; readonly object: ApiObject } | undefined {
    const { changes } = this.#call.collection;
    while ((changes[this.#index]?.revision ?? Infinity) <= until) {
      const { key, revision, object, previous } = changes[this.#index++]!;
      if (revision <= after) continue;
      const wasSelected = this.#selects(previous?.object);
      if (this.#selects(object))
        return { text: `${wasSelected ? 'MODIFIED' : 'ADDED'} ${key}@${revision}`, object: object! };
      if (wasSelected) return { text: `DELETED ${key}@${revision}`, object: previous!.object! };
    }
    return undefined;
  }
}
