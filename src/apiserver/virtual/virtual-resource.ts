import type { JsonMap } from '../../api/formats/json.ts';
import type { View } from '../../api/kinds/define.ts';
import type { ServedResource } from '../../api/meta/resource.ts';
import { resourceInfo } from '../../api/schema/resource-info.ts';
import type { ApiError } from '../../api/meta/status.ts';
import type { ObjectMeta } from '../../api/types/meta.ts';
import type { User } from '../authentication/user.ts';

/**
 * A resource without storage. For a review, the client POSTs an object and receives it back with a status.
 * For a read-only resource, the objects are computed on each request.
 *
 * Virtual resources never write to the store.
 */
export type VirtualResource = ReviewResource | ReadOnlyResource;

export interface ReadOnlyResource {
  readonly served: View;
  /** Reports whether the resource is currently served. If unset, it always is. */
  isServed?(): boolean;
  /**
   * Returns the things that the objects describe, in list order, for one namespace or all. Selectors match
   * this metadata.
   */
  subjects(namespace: string | undefined): Promise<readonly Subject[]>;
  /** Computes the objects, without kind and apiVersion. Subjects without data are omitted. */
  read(subjects: readonly Subject[]): Promise<readonly JsonMap[]>;
  /** Returns the error for a missing object. Defaults to the standard NotFound. */
  missing?(name: string, namespace: string | undefined): ApiError;
}

export interface Subject {
  readonly metadata: Pick<ObjectMeta, 'name' | 'namespace' | 'labels'>;
}

export interface ReviewResource {
  readonly served: ServedResource;
  /** Returns the response object. Rejects with ApiError. */
  create(review: ReviewRequest): JsonMap | Promise<JsonMap>;
}

export interface ReviewRequest {
  /** The submitted object. It has the resource's kind and the namespace of the URL. */
  readonly object: JsonMap;
  readonly user: User;
  readonly nowMillis: number;
}

/** Defines a review resource whose requests `create` handles. */
export function reviewResource(
  groupVersion: string,
  resource: string,
  create: ReviewResource['create'],
): ReviewResource {
  return { served: resourceInfo(groupVersion, resource), create };
}
