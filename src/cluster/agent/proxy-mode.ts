/** Decides how a node routes Services and attaches its pods. */

import { UserError } from '../../base/user-error.ts';
import { readIdMaps } from '../../kubelet/runtime/isolation/id-maps.ts';
import { NetworkCommands } from '../../linux/network-commands.ts';
import type { Platform } from '../../platform/platform.ts';
import { hasExternalCni } from '../cluster-network.ts';
import type { AgentSettings } from '../settings.ts';
import { probeBridge, probeNftables } from './nftables-probe.ts';

/**
 * - `nftables`: pods are on a bridge, and nftables routes Services and enforces NetworkPolicies.
 * - `userspace-bridge`: pods are on a bridge, and the agent relays the connections to Services. Nothing
 *   masquerades the pods, so the surrounding network must route their CIDR.
 * - `userspace`: pods share the host's network, and the agent relays the connections to Services.
 */
export const proxyModes = ['nftables', 'userspace-bridge', 'userspace'] as const;
export type ProxyMode = (typeof proxyModes)[number];

/** The values of `--proxy`. */
export const proxyChoices = ['auto', ...proxyModes] as const;
export type ProxyChoice = (typeof proxyChoices)[number];

export interface ProxyRequest extends Pick<AgentSettings, 'podNetwork' | 'network'> {
  readonly choice: ProxyChoice;
  /** The mode that `auto` selects if nftables does not work. */
  readonly weakest: ProxyMode;
}

/** Returns the mode for `request`. It leaves the host unchanged. @throws UserError if that mode cannot work */
export async function chooseProxyMode(
  platform: Platform,
  { choice, weakest, podNetwork, network }: ProxyRequest,
): Promise<ProxyMode> {
  const commands = new NetworkCommands(platform);
  const probe = () => probeNftables(commands, { needsBridge: !hasExternalCni(network) });
  if (hasExternalCni(network) || network?.disableKubeProxy === true) {
    const problem = await probe();
    if (problem === undefined) return 'nftables';
    throw new UserError(
      `the nodes of a cluster with --flannel-backend none or --disable-kube-proxy require nftables (${problem.cause}): ${problem.remedy}`,
    );
  }
  if (choice === 'userspace') return choice;
  if (podNetwork === 'loopback') {
    if (choice === 'auto' && weakest === 'userspace') return weakest;
    const cause = 'it joins or has joined without root';
    throw refusal(cause, 'join as root', 'userspace');
  }
  if (choice !== 'userspace-bridge') {
    const problem = await probe();
    if (problem === undefined) return 'nftables';
    if (choice === 'nftables' || weakest === 'nftables')
      throw refusal(problem.cause, problem.remedy, await strongestWithoutNftables(platform));
    if (weakest === 'userspace') return weakest;
  }
  const problem = await probeBridge(commands);
  if (problem !== undefined) throw refusal(problem.cause, problem.remedy, 'userspace');
  return 'userspace-bridge';
}

/** The creator of a user namespace can route the pod CIDR. Elsewhere, pods need masquerading to leave the cluster. */
export async function strongestWithoutNftables(platform: Platform): Promise<ProxyMode> {
  const { isInitial } = await readIdMaps(platform.disk);
  const hasBridge = !isInitial && (await probeBridge(new NetworkCommands(platform))) === undefined;
  return hasBridge ? 'userspace-bridge' : 'userspace';
}

function refusal(cause: string, remedy: string, weaker: ProxyMode): UserError {
  const cost = weaker === 'userspace' ? "share the host's network" : 'have no host ports or masquerading';
  return new UserError(
    `this node cannot set up the pod network (${cause}): ${remedy}; or pass --proxy ${weaker}, with which pods ${cost}, and those that a NetworkPolicy restricts do not run`,
  );
}
