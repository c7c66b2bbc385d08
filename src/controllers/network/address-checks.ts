/**
 * Makes the load balancer controller probe an address before it grants it, so that no Service shows another
 * machine's.
 *
 * Invariants:
 * - An address that a Service already has is not probed here, and neither is that of the API.
 * - One call probes an address at most once. Only "occupied" is remembered between calls, never "free".
 */

import { grantedIpOf } from '../../api/services/virtual-ips.ts';
import type { Clock } from '../../platform/clock.ts';
import { assignAddresses, type Assignment, type ServiceLbInputs } from './service-lb-decision.ts';

/**
 * An occupied address is probed again after this time, if a Service could use it. Each probe delays the sync
 * of all load balancers, so not every sync repeats it.
 */
const occupiedMillis = 30_000;
/** Once a probe has found a machine, this many of the pool's next addresses are probed at once. */
const lookAheadCount = 32;

export class AddressChecks {
  readonly #clock: Clock;
  readonly #occupiedUntilMillis = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Like `assignAddresses`, but each address that is new to the cluster has just been found free. */
  async assign(inputs: ServiceLbInputs): Promise<readonly Assignment[]> {
    const { virtualIps: hosts, services } = inputs;
    if (hosts === undefined) return assignAddresses(inputs);
    const occupied = this.#occupiedUntilMillis;
    for (const [ip, untilMillis] of occupied)
      if (untilMillis <= this.#clock.monotonicMillis()) occupied.delete(ip);
    const checked = new Set([hosts.apiIp, ...services.map(grantedIpOf)]);
    // Each iteration checks another address of the pool, which bounds the loop.
    for (let [found, iteration] = [hosts.occupiedIps, 0]; ; iteration++) {
      for (const ip of found) occupied.set(ip, this.#clock.monotonicMillis() + occupiedMillis);
      const assignments = assignAddresses({
        ...inputs,
        virtualIps: { ...hosts, occupiedIps: [...occupied.keys()] },
      });
      const unchecked = assignments
        .flatMap(({ virtualIp }) => virtualIp ?? [])
        .filter((ip) => !checked.has(ip));
      if (unchecked.length === 0) return assignments;
      const next = hosts.pool.addresses
        .filter((ip) => !checked.has(ip))
        .slice(0, iteration === 0 ? 0 : lookAheadCount);
      const ips = [...new Set([...unchecked, ...next])];
      for (const ip of ips) checked.add(ip);
      found = await hosts.findOccupied(ips);
    }
  }
}
