import { typedProblemOf } from '../../api/managed/typed-validation.ts';
import { unclassified } from '../../api/meta/errors.ts';
import { splitGroupVersion } from '../../api/meta/resource.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import type { InVersion, Versioned } from '../../api/managed/versions.ts';
import type { Resource } from '../../api/meta/resource.ts';
import { canonicalize } from '../../api/schema/canonical.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { DeferredLookups } from '../deferred-lookups.ts';

/** Finds served resources and converts objects between their versions. */
export interface Kinds {
  find(group: string, version: string, resource: string): Resource | undefined;
  /** Rejects with ApiError if a conversion webhook fails. */
  convert(object: ApiObject, from: Resource, to: Resource): Promise<ApiObject>;
}

interface ConversionRequest {
  readonly object: JsonMap;
  readonly from: string;
  readonly to: string;
}

/** Converts an object to other versions of its kind during one write. Some conversions call a webhook. */
export class Conversions {
  readonly #kinds: Kinds;
  readonly #resource: Resource;
  readonly #lookups: DeferredLookups<ConversionRequest, JsonMap>;

  constructor(kinds: Kinds, resource: Resource) {
    this.#kinds = kinds;
    this.#resource = resource;
    this.#lookups = new DeferredLookups(async ({ object, from, to }) => {
      const [seen, wanted] = [this.#find(from) ?? resource, this.#find(to) ?? resource];
      return inner(await kinds.convert(outer(object), seen, wanted));
    });
  }

  /**
   * Call it only within `settled`. Like apimachinery's `versionConverter`, it fails for a custom resource if the
   * version has been removed, or if the object does not fit that version's schema.
   */
  readonly inVersion: InVersion = (versioned, apiVersion) => {
    if (versioned.apiVersion === apiVersion) return versioned;
    const [from, to] = [this.#find(versioned.apiVersion), this.#find(apiVersion)];
    if (from?.isCustom === true && to === undefined)
      throw unclassified(`request to convert CR to an invalid group/version: ${apiVersion}`);
    if (from === undefined || to === undefined) return undefined;
    const object = this.#converted(versioned, from, to, apiVersion);
    const problem = object && to.isCustom === true ? typedProblemOf(object, to.schema) : undefined;
    if (problem !== undefined) throw unclassified(problem);
    return object && { object, struct: to.schema, apiVersion };
  };

  /**
   * Returns the result of `evaluate` once all of its conversions are done. Also rejects with a webhook's
   * ApiError.
   */
  settled<T>(evaluate: () => T | Promise<T>): Promise<T> {
    return this.#lookups.settled(evaluate);
  }

  #converted(
    { object: given, apiVersion: version }: Versioned,
    from: Resource,
    to: Resource,
    apiVersion: string,
  ): JsonMap | undefined {
    const object = { ...given, apiVersion: version, kind: from.kind };
    if (to.conversion !== undefined) return this.#lookups.lookUp({ object, from: version, to: apiVersion });
    // Without a webhook, versions differ only in name. Do not prune, because a field may exist only in
    // another version.
    if (to.isCustom === true) return { ...object, apiVersion };
    // The merged object may not match its schema. It is then rejected later.
    const canonical = canonicalize(object, from.schema);
    return canonical.ok ? inner(convertedByRule(outer(canonical.value.value), from, to)) : undefined;
  }

  #find(apiVersion: string): Resource | undefined {
    const { group, version } = splitGroupVersion(apiVersion);
    const found =
      this.#kinds.find(group, version, this.#resource.resource) ??
      this.#resource.findUnservedVersion?.(apiVersion);
    return found?.storagePrefix === this.#resource.storagePrefix ? found : undefined;
  }
}

/** Converts an object to another version without a webhook. */
export function convertedByRule(object: ApiObject, from: Resource, to: Resource): ApiObject {
  const stored = from.storedAs?.toStored(object) ?? object;
  return to.storedAs?.fromStored(stored) ?? stored;
}

function inner(object: ApiObject): JsonMap {
  return object as unknown as JsonMap;
}

function outer(object: JsonMap): ApiObject {
  return object as unknown as ApiObject;
}
