import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';

import type { ApiServerProcess } from './apiserver-process.ts';

export interface FakeKubelet {
  readonly port: number;
  /** The open responses of followed logs, to which a test writes more lines. */
  readonly followers: Set<ServerResponse>;
  close(): void;
}

/**
 * Serves logs and resource usage on loopback. `logOf` receives `POD/CONTAINER`. The node uses half a core and
 * 2 GiB, and the container `main` of each of `pods` uses a quarter of a core and 96 MiB.
 */
export async function startFakeKubelet(
  server: ApiServerProcess,
  pods: readonly string[],
  logOf: (container: string, isPrevious: boolean) => string,
): Promise<FakeKubelet> {
  const followers = new Set<ServerResponse>();
  const [cert, key] = ['server.crt', 'server.key'].map((name) => readFileSync(server.path(name)));
  const listener = createServer({ cert, key }, (request, response) => {
    const { pathname, searchParams } = new URL(request.url!, 'https://kubelet');
    if (pathname === '/metrics/resource') {
      const now = Date.now();
      const usage = (kind: string, labels: string, cores: number, mebibytes: number) =>
        `${kind}_cpu_usage_seconds_total${labels} ${(cores * (now - 1e12)) / 1000} ${now}\n` +
        `${kind}_memory_working_set_bytes${labels} ${mebibytes * 2 ** 20} ${now}\n`;
      const containers = pods.map((pod) =>
        usage('container', `{container="main",namespace="default",pod="${pod}"}`, 0.25, 96),
      );
      return void response.end(usage('node', '', 0.5, 2048) + containers.join(''));
    }
    response.write(logOf(pathname.split('/').slice(-2).join('/'), searchParams.has('previous')));
    if (!searchParams.has('follow')) return void response.end();
    followers.add(response);
    response.once('close', () => followers.delete(response));
  }).listen(0, '127.0.0.1');
  await once(listener, 'listening');
  return {
    port: (listener.address() as AddressInfo).port,
    followers,
    close() {
      listener.close();
      listener.closeAllConnections();
    },
  };
}
