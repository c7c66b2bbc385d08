import type { Plugin } from '../framework.ts';
import type { GpuRequest } from '../state/gpus.ts';
import type { NodeView } from '../state/node-view.ts';
import { scoredBy } from './policy.ts';

const plugin: Plugin = {
  name: 'Random',
  score: () => 0,
  devices: ({ gpu }, node) => (gpu === undefined ? [] : scattered(gpu, node)),
};

/** Any node that suits, and on it any GPUs: what every other policy should beat. */
export const random = { ...scoredBy('random', plugin), tieBreak: 'random' } as const;

/** Plugins draw no numbers; but the node's generation is never the same twice, and its hash is as good as drawn. */
function scattered({ count, milli }: GpuRequest, { gpus, generation }: NodeView): readonly number[] {
  const rank = (device: number): number => hash(generation * 1024 + device);
  return [...gpus.milliLeft.keys()]
    .filter((device) => gpus.milliLeft[device]! >= milli)
    .toSorted((a, b) => rank(a) - rank(b) || a - b)
    .slice(0, count);
}

/** The last steps of murmur3: every bit of the input moves half the bits of the result. */
function hash(value: number): number {
  let bits = value | 0;
  bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return (bits ^ (bits >>> 16)) >>> 0;
}
