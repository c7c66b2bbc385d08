/** The faults of a test host from which its agent must recover. */

import { requestBytes } from '../../src/api/certificates/request.ts';
import { assert, must } from '../../src/base/assert.ts';
import { proxyComponent } from '../../src/cluster/settings.ts';
import { saveNodeCertificate } from '../../src/host/pki/node-certificate-files.ts';
import type { NetworkPart } from '../engine/fault-target.ts';
import type { TestHost } from './test-host.ts';

/** The nftables table with the network faults that a real run injects. */
export const faultTable = 'drydock-faults';

const dayMillis = 24 * 60 * 60 * 1000;
const pollMillis = 100;

const flushScripts: Readonly<Record<NetworkPart, string>> = {
  // The injected delays stand for the network, so they stay.
  nftables: `nft list tables | sed '/ ${faultTable}$/d; s/^/delete /' | nft -f -`,
  routes: 'ip route flush proto 220 && ip route flush dev drydock0',
  // The host's network manager would restore the default route.
  link: 'route=$(ip route show default) && ip link set eth0 down && ip link set eth0 up && ${route:+ip route replace $route}',
  forwarding: 'echo 0 >/proc/sys/net/ipv4/ip_forward',
};

/** Prints the state that `flushScripts` remove, without what changes with pods and Services. */
const stateScript = `nft list tables | grep -v ${faultTable} | sort; { ip route show proto 220; ip route show dev drydock0; } | cut -d' ' -f1; cat /proc/sys/net/ipv4/ip_forward`;

/** Removes a part of the host's network state. Rejects unless it is back within `millisMax`. */
export async function flushAndAwaitRepair(
  host: TestHost,
  what: NetworkPart,
  millisMax: number,
): Promise<void> {
  const readState = async (): Promise<readonly string[]> =>
    (await host.run('sh', ['-c', stateScript])).stdout.split('\n');
  const before = await readState();
  const { code, stderr } = await host.run('sh', ['-c', flushScripts[what]]);
  assert(code === 0, stderr);
  const until = performance.now() + millisMax;
  for (;;) {
    const state = new Set(await readState());
    const missing = before.filter((line) => !state.has(line));
    if (missing.length === 0) return;
    if (performance.now() > until)
      throw new Error(`still missing after ${millisMax} ms: ${missing.join(', ')}`);
    await new Promise((resume) => setTimeout(resume, pollMillis));
  }
}

/**
 * Replaces the client certificates of the stopped agent on `host` with ones that began `ageDays` ago and last a year,
 * signed with the CA key of `server`. Test hosts share one clock, so they cannot wait for that.
 */
export async function expireAgentCertificates(
  host: TestHost,
  server: TestHost,
  ageDays = 366,
  directoryOf = (one: TestHost): string => `/var/lib/drydock/${one === host ? 'agent' : 'server'}`,
): Promise<void> {
  const { loadAuthority, requestCertificate } = await import('../../src/platform/os/crypto/pki.ts');
  const { certificateSignerOf } = await import('../../src/platform/os/crypto/certificate-signer.ts');
  const sign = certificateSignerOf(await loadAuthority(server.pathOf(`${directoryOf(server)}/pki`)));
  for (const [kind, commonName, organizations] of [
    ['client', `system:node:${host.name}`, ['system:nodes']],
    ['proxy', `system:${proxyComponent}`, []],
  ] as const) {
    const { request, key } = await requestCertificate({ commonName, organizations, hosts: [] });
    const cert = await sign(must(requestBytes(Buffer.from(request).toString('base64'))), {
      signerName: 'kubernetes.io/kube-apiserver-client',
      usages: ['digital signature', 'client auth'],
      notBeforeMillis: Date.now() - ageDays * dayMillis,
      notAfterMillis: Date.now() + (365 - ageDays) * dayMillis,
    });
    saveNodeCertificate(host.pathOf(`${directoryOf(host)}/pki`), kind, { cert, key });
  }
}
