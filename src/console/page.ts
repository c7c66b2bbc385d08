/**
 * src/console/ is the API server's web console. It shows a map of nodes and pods, the pods that need
 * attention, rollouts, store members and events.
 *
 * It is an ordinary read-only API client that runs in the browser on platform/browser, and lists and watches
 * with the user's token. It explains pending pods by running the scheduling cycle in the page.
 *
 * Invariants:
 * - W1: the served page contains no cluster data. Without a token, it shows only the login form.
 * - W2: the token exists only in this tab's sessionStorage and in request headers. There are no cookies.
 * - W3: strings from the cluster become text nodes, never markup.
 * - W4: rendering is bounded. The map is one canvas, lists have at most 100 rows, and changes are batched.
 */

import { createApiClient } from '../client/http-api-client.ts';
import type { ApiClient } from '../client/api-client.ts';
import { createBrowserPlatform } from '../platform/browser/browser-platform.ts';
import type { Logger } from '../platform/logger.ts';
import { App } from './app.ts';
import { login } from './login.ts';

const tokenKey = 'drydock-token';
/** A list of 10,000 pods is about 50 MB, and the connection may be slow. */
const requestTimeoutMillis = 60_000;

const silent: Logger = { debug() {}, info() {}, warn() {}, error() {}, with: () => silent };
const platform = createBrowserPlatform(silent);

function clientOf(token: string): ApiClient {
  // The browser platform ignores this address and always uses the page's origin.
  const servers = [{ host: location.hostname, port: Number(location.port) }];
  return createApiClient(platform, {
    servers,
    tls: 'none',
    userAgent: 'drydock-console',
    token: () => token,
    requestTimeoutMillis,
  });
}

async function main(): Promise<void> {
  const { token, user } = await login(clientOf, sessionStorage.getItem(tokenKey) ?? '');
  sessionStorage.setItem(tokenKey, token);
  const app = new App(platform, clientOf(token), user, () => {
    sessionStorage.removeItem(tokenKey);
    location.reload();
  });
  await app.run(new AbortController().signal);
}

void main();
