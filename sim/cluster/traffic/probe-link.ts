import type { ProbeLink } from '../../../src/cluster/agent/probes/probe-link.ts';
import type { Clock } from '../../../src/platform/clock.ts';
import type { Host } from '../../engine/host.ts';
import type { World } from '../../engine/world.ts';
import type { FactSink } from '../observations.ts';
import { roundTripMillis } from './reachability.ts';

/** Carries an agent's probes like requests that are never retransmitted. Every host that has power returns them. */
export function simulatedProbeLink(
  world: World,
  host: Host,
  clock: Clock,
  address: string,
  facts: FactSink | undefined,
): ProbeLink {
  const random = world.random.stream(`probes/${host.name}`);
  return {
    address,
    fullSizeBytes: 1402,
    open: (receive) =>
      Promise.resolve({
        send(bytes, to) {
          const target = world.hosts.find(({ addresses }) => addresses.has(to.host));
          const millis = target === undefined ? Infinity : roundTripMillis(world, host, target, random, 0);
          if (millis < Infinity) clock.setTimer(millis, () => receive(bytes, to));
        },
        close: () => Promise.resolve(),
      }),
    resetConnections: (podIp) =>
      Promise.resolve(facts?.emit({ type: 'connections-reset', node: host.name, podIp })),
  };
}
