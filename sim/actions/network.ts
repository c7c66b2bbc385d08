import type { GroundAction } from './action.ts';
import {
  bandwidthRangeSchema,
  drawBytesPerSecond,
  drawNumber,
  drawsOf,
  drawShare,
  durationRangeSchema,
  millisBounds,
  rangeProblem,
  shareRangeSchema,
} from './ranges.ts';
import { wayProblem, wayProperties, wayRoles, waysOf, type Way } from './path-selector.ts';

interface NetworkFault extends Way {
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
export const network: GroundAction = {
  name: 'network',
  schema: {
    type: 'object',
    description: '{host: leader, loss: 10%}, or latency: 5ms..2s, bandwidth: 1Mbit, slow: 10',
    properties: {
      ...wayProperties,
      loss: shareRangeSchema,
      latency: durationRangeSchema,
      bandwidth: bandwidthRangeSchema,
      slow: { type: 'number', minimum: 1, maximum: 1000 },
    },
    additionalProperties: false,
  },
  roles: (value) => wayRoles(value as Way),
  check(value) {
    const fault = value as NetworkFault;
    const problem = wayProblem(fault) ?? rangeProblem(fault.latency, millisBounds);
    if (problem !== undefined) return problem;
    const { loss, latency, bandwidth, slow } = fault;
    return [loss, latency, bandwidth, slow].every((one) => one === undefined)
      ? 'has no effect; set loss, latency, bandwidth or slow'
      : undefined;
  },
  real: {
    problem(value, place) {
      const { latency, bandwidth, slow } = value as NetworkFault;
      if (place === 'relays' || [latency, bandwidth, slow].every((one) => one === undefined))
        return undefined;
      return 'delays packets, but the switch between test hosts can only drop them; set only loss';
    },
  },
  perform(value, stage) {
    const fault = value as NetworkFault;
    const random = drawsOf('network', value, stage);
    const { hosts, paths } = waysOf(fault, stage);
    for (const { faults } of paths) {
      if (fault.loss !== undefined) faults.lossProbability = drawShare(fault.loss, random);
      if (fault.latency !== undefined) faults.latencyMillis = millisBounds(fault.latency);
      if (fault.bandwidth !== undefined) faults.bytesPerSecond = drawBytesPerSecond(fault.bandwidth, random);
      if (fault.slow !== undefined) faults.slowness = drawNumber(fault.slow, random);
    }
    return hosts;
  },
};
