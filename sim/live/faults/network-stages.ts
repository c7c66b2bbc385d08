/** Translates the faults of paths and of pods into the stages of each network namespace. */

import type { Pod } from '../../../src/api/types/pod.ts';
import { bridge } from '../../../src/host/firewall/traffic.ts';
import type { PodNetworkFault } from '../../cluster/chaos/pod-network-faults.ts';
import { defaultNetworkOptions, type PathFaults } from '../../engine/network/path.ts';
import { slotsMax, type Shape, type Stage } from './shaping-script.ts';

/** A stage in the network of a host, or of one of its pods. */
export interface PlacedStage extends Stage {
  readonly host: string;
  readonly pod?: Pod;
}

/** The paths of a host lead to different hosts, so they share this slot. */
const pathSlot = 0;
/** This many experiments can affect the pods of a cluster at once. One with `direction: both` counts twice. */
export const podFaultsMax = slotsMax - 1;

/** Returns undefined if the faults delay no packet. The switch between the hosts applies their loss. */
export function pathShape({ latencyMillis, slowness, bytesPerSecond }: PathFaults): Shape | undefined {
  const { latencyMillisMin, latencyMillisMax } = defaultNetworkOptions;
  const [low, high] = latencyMillis ?? (slowness > 1 ? [latencyMillisMin, latencyMillisMax] : [0, 0]);
  if (high === 0 && bytesPerSecond === undefined) return undefined;
  return {
    latencyMillis: [low * slowness, high * slowness],
    bytesPerSecond: bytesPerSecond ?? Infinity,
    loss: 0,
  };
}

/** The hardware address selects the packets for the other host and for its pods. */
export function pathStage(from: string, hardwareAddress: string, shape: Shape): PlacedStage {
  const atDevice = `ether daddr ${hardwareAddress}`;
  return { host: from, key: hardwareAddress, device: 'eth0', slot: pathSlot, atDevice, shape };
}

/** `index` is below `podFaultsMax`, and `pods` are all that have an address of their own. */
export function podStages(
  fault: PodNetworkFault,
  index: number,
  pods: readonly Pod[],
): readonly PlacedStage[] {
  const { latencyMillis: mean, jitterMillis, bytesPerSecond, loss } = fault;
  const shape: Shape = {
    latencyMillis: [Math.max(0, mean - jitterMillis), mean + jitterMillis],
    bytesPerSecond,
    loss,
  };
  const slot = pathSlot + 1 + index;
  const stage = (host: string, device: string): PlacedStage => ({
    host,
    device,
    slot,
    shape,
    key: `${device} ${slot}`,
  });
  const [from, to] = [fault.from, fault.to].map(
    (uids) => uids && pods.filter(({ metadata }) => uids.has(metadata.uid)),
  );
  // Only a stage in the pod itself also sees the packets for its node, such as the responses to probes.
  if (to === undefined) return (from ?? []).map((pod) => ({ ...stage(nodeOf(pod), 'eth0'), pod }));
  if (to.length === 0) return [];
  if (from === undefined)
    return [...Map.groupBy(to, nodeOf)].map(([host, own]) => ({
      ...stage(host, bridge),
      beforeNat: `ip daddr ${addressesOf(own)}`,
    }));
  return [...Map.groupBy(from, nodeOf)].flatMap(([host, own]) => {
    const beforeNat = `ip saddr ${addressesOf(own)} ip daddr ${addressesOf(to)}`;
    return ['eth0', bridge].map((device) => ({ ...stage(host, device), beforeNat }));
  });
}

function nodeOf({ spec }: Pod): string {
  return spec.nodeName ?? '';
}

function addressesOf(pods: readonly Pod[]): string {
  return `{ ${[...new Set(pods.map(({ status }) => status?.podIP))].join(', ')} }`;
}
