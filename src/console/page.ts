/**
 * src/console/ is the API server's web console. It shows a map of nodes and pods, the pods that need
 * attention, rollouts, store members and events; lists of pods, nodes, Services and volumes; and logs.
 *
 * It is an ordinary read-only API client that runs in the browser on platform/browser, and lists and watches
 * with the user's token. It explains pending pods by running the scheduling cycle in the page.
 *
 * Invariants:
 * - W1: the served page contains no cluster data. Without a token, it shows only the login form.
 * - W2: the token exists only in this tab's sessionStorage and in request headers. There are no cookies.
 * - W3: strings from the cluster become text nodes, never markup.
 * - W4: rendering is bounded. The map is one canvas, lists have at most 100 rows, a log has at most 2,000
 *   lines, and changes are batched.
 */

import { emptyBytes } from '../base/bytes.ts';
import { createApiClient } from '../client/http-api-client.ts';
import type { ApiClient } from '../client/api-client.ts';
import { createBrowserPlatform } from '../platform/browser/browser-platform.ts';
import type { Logger } from '../platform/logger.ts';
import { App } from './app.ts';
import { login } from './login.ts';
import { chooseNamespace } from './namespace-scope.ts';

const tokenKey = 'drydock-token';
/** A list of 10,000 pods is about 50 MB, and the connection may be slow. */
const requestTimeoutMillis = 60_000;

const silent: Logger = { debug() {}, info() {}, warn() {}, error() {}, with: () => silent };
const platform = createBrowserPlatform(silent);

/** The browser platform ignores this address and always uses the page's origin. */
const server = { host: location.hostname, port: Number(location.port) };

function clientOf(token: string): ApiClient {
  return createApiClient(platform, {
    servers: [server],
    tls: 'none',
    userAgent: 'drydock-console',
    token: () => token,
    requestTimeoutMillis,
  });
}

async function main(): Promise<void> {
  const { token, user } = await login(clientOf, sessionStorage.getItem(tokenKey) ?? '');
  sessionStorage.setItem(tokenKey, token);
  const client = clientOf(token);
  const app = new App(platform, {
    user,
    client,
    namespace: await chooseNamespace(client, user),
    openStream(path, signal) {
      const request = {
        method: 'GET',
        path,
        headers: { authorization: `Bearer ${token}` },
        body: emptyBytes,
      };
      return platform.network.http.request(server, request, { tls: 'none', signal });
    },
    logout() {
      sessionStorage.removeItem(tokenKey);
      location.reload();
    },
  });
  await app.run(new AbortController().signal);
}

void main();
