import { supportedEverywhere, type PortableAction } from './action.ts';
import {
  bandwidthRangeSchema,
  sampleBytesPerSecond,
  sampleNumber,
  stepRandom,
  sampleFraction,
  durationRangeSchema,
  millisBounds,
  validateRange,
  percentRangeSchema,
} from '../../cluster/input/ranges.ts';
import {
  validateSelector,
  selectorProperties,
  selectorRoles,
  selectPaths,
  type PathSelector,
} from './path-selector.ts';
import { isDegraded, trafficEffect } from './link-effects.ts';
import { linkFault } from './footprint.ts';
import { onLinks } from './fault.ts';

interface NetworkFault extends PathSelector {
  readonly loss?: string;
  readonly latency?: string;
  readonly bandwidth?: string;
  readonly slow?: number;
}

/**
 * `network: {from: leader, to: follower[0], loss: 10%, latency: 5ms..2s, bandwidth: 1Mbit, slow: 10}`
 * degrades paths. Lost packets are retransmitted, each packet's latency is sampled from the range, packets
 * queue behind the bandwidth limit, and `slow` multiplies all delays. Packets are never duplicated or
 * reordered, because all of drydock's traffic uses streams.
 */
export const network: PortableAction<NetworkFault> = {
  name: 'network',
  ...linkFault,
  schema: {
    type: 'object',
    description: '{host: leader, loss: 10%}, or latency: 5ms..2s, bandwidth: 1Mbit, slow: 10',
    properties: {
      ...selectorProperties,
      loss: percentRangeSchema,
      latency: durationRangeSchema,
      bandwidth: bandwidthRangeSchema,
      slow: { type: 'number', minimum: 1, maximum: 1000 },
    },
    additionalProperties: false,
  },
  roles: (value) => selectorRoles(value),
  check(fault) {
    const problem = validateSelector(fault) ?? validateRange(fault.latency, millisBounds);
    if (problem !== undefined) return problem;
    const { loss, latency, bandwidth, slow } = fault;
    return [loss, latency, bandwidth, slow].every((one) => one === undefined)
      ? 'has no effect; set loss, latency, bandwidth or slow'
      : undefined;
  },
  real: {
    ...supportedEverywhere,
    needs: ({ latency, bandwidth, slow }) =>
      (latency ?? bandwidth ?? slow) === undefined ? ['nftables'] : ['nftables', 'shaping'],
  },
  perform(value, context) {
    const fault = value;
    const random = stepRandom('network', value, context);
    const { hosts, paths } = selectPaths(fault, context);
    const wasDegraded = paths.some(isDegraded);
    for (const { faults } of paths) {
      if (fault.loss !== undefined) faults.lossProbability = sampleFraction(fault.loss, random);
      if (fault.latency !== undefined) faults.latencyMillis = millisBounds(fault.latency);
      if (fault.bandwidth !== undefined)
        faults.bytesPerSecond = sampleBytesPerSecond(fault.bandwidth, random);
      if (fault.slow !== undefined) faults.slowness = sampleNumber(fault.slow, random);
    }
    if (paths.some(isDegraded))
      return {
        hosts,
        effect: trafficEffect(paths, context.world.now),
        faults: [onLinks(context.world, paths)],
      };
    return { hosts, effect: wasDegraded || 'its values degrade no link', isHarmless: true };
  },
};
