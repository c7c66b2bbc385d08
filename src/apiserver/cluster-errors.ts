/** Collects the lasting errors of all hosts for the console, which can reach only its own server. */

import {
  kubeletErrorsPath,
  parseErrors,
  serverErrorsPath,
  type HostErrors,
} from '../api/meta/host-errors.ts';
import { ApiError } from '../api/meta/status.ts';
import type { MemberStatusResponse } from '../api/meta/store-members.ts';
import type { Node } from '../api/types/node.ts';
import { defineLimit } from '../base/limits.ts';
import { decodeUtf8, emptyBytes, readAllBytes } from '../base/bytes.ts';
import { compareStrings } from '../base/order.ts';
import { inParallel } from '../base/parallel.ts';
import { NetworkError } from '../platform/errors.ts';
import type { HttpRequest, HttpResponse } from '../platform/http.ts';
import type { Address } from '../platform/network.ts';
import type { Platform } from '../platform/platform.ts';
import type { KubeletClient } from './kubelets/kubelet-client.ts';

const hostMillisMax = 3000;
const concurrentNodesMax = defineLimit('apiserver.concurrent-error-queries', 64, [1, 2]);
const responseBytesMax = 1024 * 1024;

interface Hosts {
  readonly self: Address;
  readonly servers: readonly MemberStatusResponse[];
  readonly nodes: readonly Node[];
}

export async function collectClusterErrors(
  platform: Platform,
  kubelets: KubeletClient,
  { self, servers, nodes }: Hosts,
): Promise<readonly HostErrors[]> {
  const hosts = await Promise.all(
    servers.map(async ({ name: host, address }): Promise<HostErrors> => {
      const server = splitAddress(address);
      if (server.host === self.host && server.port === self.port)
        return { role: 'server', host, errors: platform.lastingErrors?.list() ?? [] };
      const result = await query(platform, serverErrorsPath, (request, signal) =>
        platform.network.http.request(server, request, { tls: 'mutual', signal }),
      );
      return { role: 'server', host, ...result };
    }),
  );
  await inParallel(nodes, concurrentNodesMax.value, async (node) => {
    const result = await query(platform, kubeletErrorsPath, (request, signal) =>
      kubelets.request(node, request, { signal }),
    );
    hosts.push({ role: 'node', host: node.metadata.name, ...result });
  });
  return hosts.toSorted((a, b) => compareStrings(a.host, b.host));
}

function splitAddress(address: string): Address {
  const colon = address.lastIndexOf(':');
  return { host: address.slice(0, colon).replace(/^\[|\]$/g, ''), port: Number(address.slice(colon + 1)) };
}

async function query(
  { clock }: Platform,
  path: string,
  send: (request: HttpRequest, signal: AbortSignal) => Promise<HttpResponse>,
): Promise<Pick<HostErrors, 'errors' | 'notAsked'>> {
  const deadline = new AbortController();
  const timer = clock.setTimer(hostMillisMax, () => deadline.abort());
  try {
    const { status, body } = await send(
      { method: 'GET', path, headers: {}, body: emptyBytes },
      deadline.signal,
    );
    const text = decodeUtf8(await readAllBytes(body, responseBytesMax));
    return parseErrors(status, status === 200 ? text : `status ${status}`);
  } catch (error) {
    if (!(error instanceof NetworkError || error instanceof ApiError)) throw error;
    return { errors: [], notAsked: deadline.signal.aborted ? 'no response in time' : error.message };
  } finally {
    timer.cancel();
  }
}
