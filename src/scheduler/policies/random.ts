import type { Plugin } from '../framework.ts';
import type { GpuRequest } from '../state/gpus.ts';
import type { NodeView } from '../state/node-view.ts';
import { scoredBy } from './policy.ts';

const plugin: Plugin = {
  name: 'Random',
  score: () => 0,
  devices: ({ gpu }, node) => (gpu === undefined ? [] : pickRandomDevices(gpu, node)),
};

/**
 * Selects a random feasible node and random GPUs on it. It is the baseline that other policies should beat.
 */
export const random = { ...scoredBy('random', plugin), tieBreak: 'random' } as const;

/**
 * Selects pseudo-random devices. Plugins have no random source, so this hashes the node's unique generation.
 */
function pickRandomDevices({ count, milli }: GpuRequest, { gpus, generation }: NodeView): readonly number[] {
  const rank = (device: number): number => hash(generation * 1024 + device);
  return [...gpus.milliLeft.keys()]
    .filter((device) => gpus.milliLeft[device]! >= milli)
    .toSorted((a, b) => rank(a) - rank(b) || a - b)
    .slice(0, count);
}

/** The Murmur3 finalizer. Each input bit affects about half of the output bits. */
function hash(value: number): number {
  let bits = value | 0;
  bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return (bits ^ (bits >>> 16)) >>> 0;
}
