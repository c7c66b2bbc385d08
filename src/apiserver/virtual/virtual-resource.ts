import type { JsonMap } from '../../api/formats/json.ts';
import type { View } from '../../api/kinds/define.ts';
import type { ServedResource } from '../../api/meta/resource.ts';
import { resourceFacts } from '../../api/schema/resource-info.ts';
import type { ApiError } from '../../api/meta/status.ts';
import type { ObjectMeta } from '../../api/types/meta.ts';
import type { User } from '../authentication/user.ts';

/**
 * virtual/: resources that keep nothing. Some are asked: who am I, may he do that; a POST is the question, and the answer
 * is the same object with its status. Others are read: their objects tell how something is at that moment.
 *
 * Boundary: sees the request and whoever can answer it; never stored objects.
 */
export type VirtualResource = AskedResource | ReadResource;

export interface ReadResource {
  readonly served: View;
  /** Whether it is there at the moment; absent = always. */
  isServed?(): boolean;
  /** What its objects are about, of a namespace or all, in the order of lists: it is selected by this metadata. */
  subjects(namespace: string | undefined): Promise<readonly Subject[]>;
  /** The objects as they are now, without kind and apiVersion; what nothing is known of is left out. */
  read(subjects: readonly Subject[]): Promise<readonly JsonMap[]>;
  /** What is said when there is none of that name; absent = what is always said. */
  missing?(name: string, namespace: string | undefined): ApiError;
}

export interface Subject {
  readonly metadata: Pick<ObjectMeta, 'name' | 'namespace' | 'labels'>;
}

export interface AskedResource {
  readonly served: ServedResource;
  /** The answer. Rejects with ApiError. */
  create(question: Question): JsonMap | Promise<JsonMap>;
}

export interface Question {
  /** Of the resource's kind, in the namespace of the URL. */
  readonly object: JsonMap;
  readonly user: User;
  readonly nowMillis: number;
}

/** The resource of that place, whose questions `create` answers. */
export function askedResource(
  groupVersion: string,
  resource: string,
  create: AskedResource['create'],
): AskedResource {
  return { served: resourceFacts(groupVersion, resource), create };
}
