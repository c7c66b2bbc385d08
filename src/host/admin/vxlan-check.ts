import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';

import { vxlanPort } from '../../kubelet/network/vxlan.ts';
import { searchPath } from '../../linux/network-commands.ts';
import { NetworkError } from '../../platform/errors.ts';
import { OsDatagrams } from '../../platform/os/net/os-datagrams.ts';

/** Returns why this host cannot use VXLAN, with a remedy, or undefined if it can. */
export async function findVxlanProblem(): Promise<
  { readonly found: string; readonly remedy: string } | undefined
> {
  // The running agent's own device holds the port.
  if (existsSync('/sys/class/net/drydock0-vx')) return undefined;
  if (process.getuid?.() !== 0) return { found: 'not usable', remedy: 'run the agent as root' };
  // The device disappears with its network namespace, so the host's network does not change.
  const create = ['ip', 'link', 'add', 'probe', 'type', 'vxlan', 'id', '1', 'dstport', String(vxlanPort)];
  const { status, stderr, error } = spawnSync('unshare', ['--net', ...create], {
    env: { PATH: searchPath },
    encoding: 'utf8',
  });
  if (status !== 0) {
    const found = `not available (${error?.message ?? stderr.trim()})`;
    return { found, remedy: 'install iproute2 and util-linux, and run `modprobe vxlan`' };
  }
  try {
    const socket = await new OsDatagrams().open({ host: '0.0.0.0', port: vxlanPort }, () => {});
    await socket.close();
    return undefined;
  } catch (problem) {
    if (!(problem instanceof NetworkError)) throw problem;
    return {
      found: `UDP port ${vxlanPort} is in use`,
      remedy: 'stop its user, such as a leftover flannel.1 device',
    };
  }
}
