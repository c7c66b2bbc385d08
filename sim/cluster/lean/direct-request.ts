import { fencingTokenHeader } from '../../../src/api/meta/fencing-token.ts';
import { ApiError } from '../../../src/api/meta/status.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import { userOf } from '../../../src/apiserver/authentication/user.ts';
import type { Registry } from '../../../src/apiserver/registry/registry.ts';
import { ownWrites, type WriteOptions } from '../../../src/apiserver/requests/write-options.ts';
import { fromEtcdError } from '../../../src/apiserver/storage/etcd-failure.ts';
import { fenceOf } from '../../../src/apiserver/storage/fence.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { memoized } from '../../../src/base/memo.ts';
import type { ResourceRef } from '../../../src/client/api-client.ts';
import { EtcdError } from '../../../src/etcd/errors.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import type { HttpRequest } from '../../../src/platform/http.ts';
import type { Identity } from '../../../src/platform/network.ts';
import type { HttpListener } from '../../engine/network/http-tap.ts';
import { claimedUser } from '../api-request.ts';
import type { Credentials } from '../containers/override-resource.ts';
import type { DirectRoute } from './direct-watch.ts';

/** A built-in component that sends direct requests. */
export interface Caller {
  readonly hostName: string;
  readonly serverName: string;
  readonly identity: Identity;
  readonly fieldManager: string;
  /** Undefined if no checker observes requests. */
  readonly listener: HttpListener | undefined;
  /** Returns undefined if the request must take the whole path. */
  routeTo(
    ref: ResourceRef<ApiObject>,
    method: DirectRequest<unknown>['method'] | 'WATCH',
  ): DirectRoute | undefined;
}

export interface DirectRequest<T> {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH';
  readonly namespace: string | undefined;
  readonly name?: string;
  readonly subresource?: string | undefined;
  readonly body?: unknown;
  readonly run: (registry: Registry, options: WriteOptions) => Promise<T>;
}

const accountOf = memoized({ textsMax: 64, lengthMax: 2048 }, (token) => ({
  user: claimedUser({ headers: { authorization: `Bearer ${token}` } }, undefined),
  groups: ['system:serviceaccounts'],
}));

/** Runs a request on the server, and settles in the client after a round trip. Returns undefined without a route. */
export function sendDirectly<T>(
  caller: Caller,
  { token, fencingToken }: Credentials,
  ref: ResourceRef<ApiObject>,
  request: DirectRequest<T>,
): Promise<T> | undefined {
  const route = caller.routeTo(ref, request.method);
  if (route === undefined) return undefined;
  const { registry, client, server } = route;
  const { listener, fieldManager } = caller;
  const identity = token === undefined ? caller.identity : accountOf(token());
  const http = listener && asHttp(ref, request, fencingToken);
  const onReceived = http && listener?.sent(caller.hostName, identity, http);
  const onServed = http && listener?.received(caller.serverName, http);
  const user = userOf(identity.user, identity.groups);
  const fence = fencingToken === undefined ? undefined : fenceOf(fencingToken);
  return new Promise((resolve, reject) => {
    const respond = (status: number | undefined, settle: () => void): void => {
      server.detach(connection);
      onServed?.(status);
      client.after(2 * route.delayMillis(), 'direct response', () => {
        onReceived?.(status);
        settle();
      });
    };
    const connection = {
      incarnationEnded: () =>
        respond(undefined, () => reject(new NetworkError('ECONNRESET', 'the API server stopped'))),
    };
    server.attach(connection);
    const served = request
      .run(registry, { ...ownWrites, user, fieldManager, fence, pathName: request.name })
      .then(
        (result) => respond(request.method === 'POST' ? 201 : 200, () => resolve(result)),
        (thrown: unknown) => {
          const error =
            thrown instanceof EtcdError ? fromEtcdError(thrown, request.method !== 'GET') : thrown;
          if (!(error instanceof ApiError)) throw error;
          respond(error.status.code, () => reject(error));
        },
      );
    server.guard(served);
  });
}

/** Returns the equivalent HTTP request, to which the checkers attribute the changes. */
function asHttp(
  { group, version, resource, namespaced }: ResourceRef<ApiObject>,
  { method, namespace, name, subresource, body }: DirectRequest<unknown>,
  fencingToken: string | undefined,
): HttpRequest {
  const scope = namespaced && namespace !== undefined && `namespaces/${namespace}`;
  const parts = [group === '' ? '/api' : `/apis/${group}`, version, scope, resource, name, subresource];
  const headers = fencingToken === undefined ? {} : { [fencingTokenHeader]: fencingToken };
  return {
    method,
    path: parts.filter(Boolean).join('/'),
    headers,
    body: encodeUtf8(JSON.stringify(body) ?? ''),
  };
}
