import type { JsonMap } from '../../../../src/api/formats/json.ts';

/** The namespace of all topics. Nothing else runs in it, so their quotas and policies disturb no application. */
export const namespace = 'tenant';
export const core = `/api/v1/namespaces/${namespace}`;
/** A user who has only the permissions that the `access` topic grants. */
export const tenantUser = 'api-tenant';
/** The host of the clients, which also serves their conversion webhook. */
export const topicsHost = 'api-topics';
export const webhookPort = 8443;

/** Returns one of its arguments at random. */
export type Choose = <const T extends readonly unknown[]>(...choices: T) => T[number];

/** A few objects of one kind, on which clients perform every verb. */
export interface Subject {
  /** The API version and the kind. */
  readonly type: `${string} ${string}`;
  readonly isClusterScoped?: true;
  /** Defaults to `a` and `b`. */
  readonly names?: readonly string[];
  readonly generate: (choose: Choose) => JsonMap;
  /** Whether the objects are deleted at the end, because checkers would have to allow for their effects. */
  readonly isTemporary?: true;
}

export type Request = readonly [
  method: string,
  path: string,
  body?: unknown,
  headers?: Readonly<Record<string, string>>,
];

/** Values from earlier responses, which may be stale. */
export interface Learned {
  token: string;
  /** The name of a pod of the applications. */
  pod: string;
  /** Continues a list of those pods. */
  continueToken: string;
}

/** Objects that affect each other, and further requests that depend on them. */
export interface Topic {
  readonly subjects: readonly Subject[];
  readonly request?: (choose: Choose, learned: Learned) => Request;
}

export function collectionOf({ type, isClusterScoped }: Subject): string {
  const [apiVersion, kind] = type.split(' ') as [string, string];
  const plural = kind === 'Endpoints' ? kind : `${kind.replace(/s$/, 'se').replace(/y$/, 'ie')}s`;
  const scope = isClusterScoped ? '' : `/namespaces/${namespace}`;
  return `/${apiVersion === 'v1' ? 'api' : 'apis'}/${apiVersion}${scope}/${plural.toLowerCase()}`;
}

export function namesOf({ names = ['a', 'b'] }: Subject): readonly string[] {
  return names;
}
