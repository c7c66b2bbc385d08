import { describe, expect, it } from 'vitest';

import type { Message } from '../../src/raft/messages.ts';
import { TestNetwork, id, type MemberOptions } from './network.ts';

const roundTicksMax = 10;

/**
 * Returns the tick at which leader 1 steps down, if its messages to the `slow` members are delayed by
 * `delayTicks(tick)` in order.
 */
function stepsDownAt(
  options: MemberOptions,
  slow: readonly number[],
  delayTicks: (tick: number) => number,
): number | undefined {
  const network = TestNetwork.of(3, { checkQuorum: true, ...options });
  network.elect(1);
  const held: { readonly due: number; readonly message: Message }[] = [];
  for (let tick = 1; tick <= 300; tick++) {
    network.node(1).tick();
    while (held[0] !== undefined && held[0].due <= tick) network.deliver(held.shift()!.message);
    for (network.collect(); network.inFlight.length > 0; network.collect()) {
      for (const message of network.inFlight.splice(0)) {
        if (slow.map(id).includes(message.to)) held.push({ due: tick + delayTicks(tick), message });
        else network.deliver(message);
      }
    }
    if (network.node(1).role !== 'leader') return tick;
  }
  return undefined;
}

/** Increases the delay slowly, so that responses never pause for an election timeout. */
const growingTo = (ticks: number) => (tick: number) => Math.min(tick, ticks);

describe('thesis §6.2: a leader with slow heartbeat rounds', () => {
  it('stays leader under CheckQuorum alone, because responses keep arriving', () => {
    expect(stepsDownAt({}, [2, 3], growingTo(25))).toBeUndefined();
  });

  it('steps down after three consecutive late rounds', () => {
    expect(stepsDownAt({ roundTicksMax }, [2, 3], growingTo(25))).toBe(40);
  });

  it('stays leader while a majority responds in time', () => {
    expect(stepsDownAt({ roundTicksMax }, [3], growingTo(25))).toBeUndefined();
    expect(stepsDownAt({ roundTicksMax }, [2, 3], growingTo(9))).toBeUndefined();
  });

  it('stays leader if rounds are only occasionally late', () => {
    const waves = (tick: number): number => (tick % 40 === 20 ? 12 : 1);
    expect(stepsDownAt({ roundTicksMax, checkQuorum: false }, [2, 3], waves)).toBeUndefined();
  });

  it('never steps down if it is the only voter', () => {
    const network = TestNetwork.of(1, { roundTicksMax });
    network.elect(1);
    network.tickAll(100);
    expect(network.node(1).status()).toMatchObject({ role: 'leader', term: 1 });
  });
});
