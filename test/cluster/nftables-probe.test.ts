import { expect, it } from 'vitest';

import { probeNftables } from '../../src/cluster/agent/nftables-probe.ts';
import { chooseProxyMode } from '../../src/cluster/agent/proxy-mode.ts';
import { NetworkCommands } from '../../src/linux/network-commands.ts';
import { DiskError } from '../../src/platform/errors.ts';

/** Returns a platform on which a program fails if its command line or its input matches `unsupported`. */
function hostWithout(unsupported: RegExp) {
  const spawn = async ({ command, output }) => {
    let text = `${command.join(' ')}\n`;
    const exited = { exitCode: 0 };
    const end = () => {
      if (!unsupported.test(text)) return;
      output('stderr', Buffer.from(`Error: Operation not supported\n${text}`));
      exited.exitCode = 1;
    };
    return { exited, pipes: { write: (bytes) => (text += Buffer.from(bytes).toString()), end } };
  };
  const open = () => Promise.reject(new DiskError('ENOENT', '/proc', 'missing'));
  return { processes: { spawn }, disk: { open } };
}

it.each([
  [/^nft/, 'the kernel lacks CONFIG_NF_TABLES'],
  [/table ip /, 'the kernel lacks CONFIG_NF_TABLES_IPV4'],
  [/numgen|masquerade/, 'the kernel lacks CONFIG_NFT_MASQ, CONFIG_NFT_NUMGEN'],
  [/type veth/, 'the kernel lacks CONFIG_VETH'],
  [/fully-random/, expect.stringMatching(/^drydock's rules are rejected: .* Operation not supported$/)],
  [/^unshare/, undefined],
  [/^unshare|reject/, 'the kernel lacks CONFIG_NFT_REJECT'],
  [/socket transparent|dup to/, undefined],
])('explains a host that rejects %s', async (unsupported, cause) => {
  const problem = await probeNftables(new NetworkCommands(hostWithout(unsupported)), { needsBridge: true });
  expect(problem?.cause).toEqual(cause);
});

const refusal = expect.stringMatching(/CONFIG_NF_TABLES_IPV4.*--proxy userspace,/);

it.each([
  [{}, /^$/, 'nftables'],
  [{}, /table ip /, refusal],
  [{}, /^ip | ip -batch/, expect.stringMatching(/install iproute2.*--proxy userspace,/)],
  [{ choice: 'nftables', weakest: 'userspace' }, /table ip /, refusal],
  [{ choice: 'userspace' }, /^$/, 'userspace'],
  [{ choice: 'userspace-bridge' }, /table ip /, 'userspace-bridge'],
  [{ weakest: 'userspace' }, /table ip /, 'userspace'],
  [{ weakest: 'userspace' }, /^$/, 'nftables'],
  [{ weakest: 'userspace-bridge' }, /table ip /, 'userspace-bridge'],
  [{ weakest: 'userspace-bridge' }, /type veth/, expect.stringMatching(/CONFIG_VETH.*--proxy userspace,/)],
  [{ podNetwork: 'loopback' }, /^$/, expect.stringMatching(/without root.*--proxy userspace,/)],
  [{ podNetwork: 'loopback', weakest: 'userspace' }, /^$/, 'userspace'],
])('chooses the proxy for %j on a host that rejects %s', async (given, unsupported, expected) => {
  const request = { choice: 'auto', weakest: 'nftables', podNetwork: 'cluster', ...given };
  const outcome = await chooseProxyMode(hostWithout(unsupported), request).catch(({ message }) => message);
  expect(outcome).toEqual(expected);
});
