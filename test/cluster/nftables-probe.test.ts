import { expect, it } from 'vitest';

import { openAgentNetwork } from '../../src/cluster/agent/network.ts';
import { probeNftables } from '../../src/cluster/agent/nftables-probe.ts';
import { NetworkCommands } from '../../src/linux/network-commands.ts';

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
  return { processes: { spawn } };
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

it('suggests the userspace proxy if --proxy nftables cannot work', async () => {
  const opened = openAgentNetwork(
    hostWithout(/table ip /),
    { podNetwork: 'cluster' },
    { proxyMode: 'nftables' },
  );
  await expect(opened).rejects.toThrow(/^--proxy nftables: .*CONFIG_NF_TABLES_IPV4.*--proxy userspace/);
});
