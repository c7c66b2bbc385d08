import type { ApiObject } from '../../api/types/meta.ts';

/** An index of objects by their owners' uids. */
export class OwnedObjects {
  readonly #byOwner = new Map<string, Map<string, ApiObject>>();

  /** Updates the index. `before` is undefined for a new object, and `after` for a deleted one. */
  update(before: ApiObject | undefined, after: ApiObject | undefined): void {
    for (const { uid } of before?.metadata.ownerReferences ?? []) {
      const owned = this.#byOwner.get(uid);
      owned?.delete(before!.metadata.uid);
      if (owned?.size === 0) this.#byOwner.delete(uid);
    }
    for (const { uid } of after?.metadata.ownerReferences ?? []) {
      const owned = this.#byOwner.get(uid) ?? new Map<string, ApiObject>();
      this.#byOwner.set(uid, owned.set(after!.metadata.uid, after!));
    }
  }

  of(owner: ApiObject): readonly ApiObject[] {
    return [...(this.#byOwner.get(owner.metadata.uid)?.values() ?? [])];
  }
}
