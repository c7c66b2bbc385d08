/** Faults that leave a host running, but unable to serve its virtual IPs. */

import { assert } from '../../src/base/assert.ts';
import type { TestHost } from './test-host.ts';
import type { TestHosts } from './test-hosts.ts';

/** Injects a fault, and returns the function that clears it. */
type HolderFault = (hosts: TestHosts, host: TestHost) => Promise<() => Promise<unknown>>;

export const holderFaults = {
  async cable(hosts, host) {
    await hosts.setCable(host, 'down');
    return () => hosts.setCable(host, 'up');
  },
  async forwarding(_hosts, host) {
    await runNft(
      host,
      'table inet fault { chain forward { type filter hook forward priority 0; policy drop; }; }',
    );
    return () => runNft(host, 'delete table inet fault');
  },
  async 'large packets'(hosts, host) {
    await hosts.dropLargePackets(host, 1400);
    return () => hosts.heal();
  },
} satisfies Record<string, HolderFault>;

export async function runNft(host: TestHost, script: string): Promise<string> {
  const { code, stdout, stderr } = await host.run('nft', [script]);
  assert(code === 0, stderr);
  return stdout;
}

/** Returns the hosts whose interface has `address`. */
export async function findHolders(hosts: readonly TestHost[], address: string): Promise<readonly TestHost[]> {
  const outputs = await Promise.all(hosts.map((host) => host.run('ip', ['address', 'show', 'to', address])));
  return hosts.filter((_, i) => outputs[i]!.stdout !== '');
}

/** A proxy forwards without having the address, so a client's ARP entry can hide that no host has it. */
export async function flushArpCache(client: TestHost): Promise<void> {
  const { code, stderr } = await client.run('ip', ['neighbor', 'flush', 'all']);
  assert(code === 0, stderr);
}
