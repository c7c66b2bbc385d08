import type { ApiObject } from '../../../api/types/meta.ts';
import type { CachedObjects, GroupVersionResource } from '../../admission/cached-objects.ts';

/** Reads the objects that one token depends on, such as its ServiceAccount, and detects their later changes. */
export class TokenSources {
  readonly #objects: CachedObjects;
  readonly #checks: (() => boolean)[] = [];

  constructor(objects: CachedObjects) {
    this.#objects = objects;
  }

  async find(
    kind: GroupVersionResource,
    namespace: string | undefined,
    name: string,
  ): Promise<ApiObject | undefined> {
    const object = await this.#objects.find(kind, namespace, name);
    const version = object?.metadata.resourceVersion;
    this.#checks.push(() => this.#objects.peek(kind, namespace, name)?.metadata.resourceVersion === version);
    return object;
  }

  /** Reports whether the watch caches have the versions that `find` returned. */
  areUnchanged(): boolean {
    return this.#checks.every((check) => check());
  }
}
