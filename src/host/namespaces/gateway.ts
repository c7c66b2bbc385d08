/**
 * Connects a switch to the outside through slirp4netns or pasta. Both turn the packets of a tap device into
 * sockets of the machine, which needs no permission. Neither opens a port, and neither exposes the machine's
 * loopback services, not even its resolver.
 *
 * Invariant: the program stops when this process exits, however it does, because its standard input then
 * closes.
 */

import { spawn, type ChildProcess } from 'node:child_process';

import { UserError } from '../../base/user-error.ts';
import { firstOutputOf, isInstalled, release, toolEnvironment } from './commands.ts';
import type { HostSwitch } from './host-switch.ts';

const device = 'tap0';

/** pasta replies only to the address that it has assigned. */
const masquerade = `table ip gateway {
  chain postrouting { type nat hook postrouting priority 100; oifname "${device}" masquerade; }
}`;

/**
 * Takes the PID of the switch and a command. Prints a line when the program has added the default route, stops it when
 * standard input closes, and exits with it.
 */
const superviseScript = `exec 4<&0; routes=/proc/$1/net/route; shift
"$@" >&2 4<&- & program=$!
{ cat <&4; kill $program; } >/dev/null 2>&1 &
until grep -q '^${device}.00000000' $routes; do kill -0 $program 2>/dev/null || exit 1; sleep 0.01; done
echo ready
wait $program`;

/** `subnet` has the first three octets of a /24. slirp4netns derives its addresses from it, and pasta gets the same. */
type Starter = (hostSwitch: HostSwitch, subnet: string) => Promise<readonly string[]>;

/** Each function prepares the switch, and returns the program's command. */
const programs: Readonly<Record<string, Starter>> = {
  async slirp4netns(hostSwitch, subnet) {
    // slirp4netns takes every source for a neighbor, so the switch responds to ARP for the hosts and their pods.
    const proxyArp = 'echo 1 >/proc/sys/net/ipv4/conf/default/proxy_arp';
    await hostSwitch.run('enable proxy ARP', ['sh', '-c', proxyArp]);
    const flags = ['--configure', `--cidr=${subnet}.0/24`, '--mtu=65520'];
    const noLoopback = ['--disable-host-loopback', '--disable-dns'];
    return ['slirp4netns', ...flags, ...noLoopback, String(hostSwitch.pid), device];
  },
  async pasta(hostSwitch, subnet) {
    await hostSwitch.run('set up masquerading, for which pasta needs nft', ['nft', '-f', '-'], masquerade);
    const addresses = ['--address', `${subnet}.100`, '--netmask', '24', '--gateway', `${subnet}.2`];
    const noPorts = ['-t', 'none', '-u', 'none', '-T', 'none', '-U', 'none', '--no-map-gw'];
    const flags = ['--foreground', '--quiet', '--ipv4-only', '--config-net', '--ns-ifname', device];
    // Started as root, pasta would otherwise switch to an unprivileged user, who cannot enter the namespace.
    const user = process.getuid!() === 0 ? ['--runas', '0'] : [];
    return ['pasta', ...flags, ...addresses, ...noPorts, ...user, String(hostSwitch.pid)];
  },
};

/**
 * Starts the first program that works, and returns the function that stops it. `network` is the first address of a
 * /24 for the program.
 *
 * @throws UserError with the cause, if none is installed or all fail
 */
export async function openGateway(hostSwitch: HostSwitch, network: string): Promise<() => Promise<void>> {
  const subnet = network.replace(/\.0$/, '');
  const failures: string[] = [];
  for (const [name, prepare] of Object.entries(programs)) {
    if (!isInstalled(name)) continue;
    let child: ChildProcess | undefined;
    try {
      const args = [
        '-c',
        superviseScript,
        'sh',
        String(hostSwitch.pid),
        ...(await prepare(hostSwitch, subnet)),
      ];
      const started = (child = spawn('sh', args, { detached: true, env: toolEnvironment() }));
      await firstOutputOf(`start ${name}`, started);
      return () => release(started);
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      child?.stdin?.end();
      failures.push(error.message);
    }
  }
  throw new UserError(failures.join('; ') || 'neither slirp4netns nor pasta is installed');
}
