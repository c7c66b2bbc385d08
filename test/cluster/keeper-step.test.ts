import { expect, it } from 'vitest';

import { ranks } from '../../src/cluster/virtual-ip/fitness.ts';
import { initialKeeperState, stepKeeper } from '../../src/cluster/virtual-ip/keeper-step.ts';

const leaseOf = (more) => ({
  isOwn: false,
  overdueMillis: -1,
  holderRank: ranks.fit,
  workingMillis: 60_000,
  ...more,
});
const [own, ofOther] = [leaseOf({ isOwn: true }), leaseOf({})];
const probed = (result, more) => (nowMillis) => ({ probe: { startedAtMillis: nowMillis, result }, ...more });

/** Steps every 500 ms for five minutes, and returns the first step after which the address has come or gone. */
function millisUntilChange(isAssigned, observe) {
  let state = initialKeeperState(0);
  for (let nowMillis = 0; nowMillis < 300_000; nowMillis += 500) {
    const host = { nowMillis, isAssigned, rank: ranks.fit, mac: 'm', position: 0, serverCount: 3 };
    ({ state } = stepKeeper(state, { ...host, ...observe(nowMillis) }));
    if (state.isHeld !== isAssigned) return nowMillis;
  }
  return Infinity;
}

it.each([
  ['the store is lost', (at) => ({ lease: at === 0 ? own : undefined }), Infinity],
  ['the Lease names an earlier holder', () => ({ lease: ofOther }), Infinity],
  ['the Lease passes to a successor', (at) => ({ lease: at < 2000 ? own : ofOther }), 2000],
  ['it has the Lease and a rival', () => ({ lease: own, rivalMac: 'a' }), Infinity],
  ['a rival has a lower hardware address', () => ({ rivalMac: 'a' }), 0],
  ['a rival has a higher one, and stays', () => ({ rivalMac: 'z' }), 1000],
  ['a rival has a higher one, and yields', (at) => (at % 10_000 < 1000 ? { rivalMac: 'z' } : {}), Infinity],
  ['its link is lost', () => ({ lease: own, rank: ranks.unable }), 0],
])('decides when a holder yields if %s', (_name, observe, millis) => {
  expect(millisUntilChange(true, observe)).toBe(millis);
});

it.each([
  ['it has the Lease, and the address is silent', probed('silent', { lease: own }), 0],
  ['it has the Lease, but a stranger responds', probed('stranger', { lease: own }), Infinity],
  ['it has the Lease, but a working keeper responds', probed('keeper', { lease: own }), Infinity],
  ['it has the Lease, and a lost keeper responds', probed('lost-keeper', { lease: own }), 0],
  ['another host has the Lease', probed('silent', { lease: ofOther }), Infinity],
  ['it has no store, and is the first server', probed('silent'), 3500],
  ['it has no store, and is the third server', probed('silent', { position: 2 }), 5000],
  ['it has no store, and is not a candidate', probed('silent', { rank: ranks.noCandidate }), Infinity],
  ['it has no store, and a keeper responds', probed('lost-keeper'), Infinity],
  [
    'it has no store, and some probes are lost',
    (at) => probed(at % 3000 ? 'silent' : 'lost-keeper')(at),
    Infinity,
  ],
])('decides when a host takes the address if %s', (_name, observe, millis) => {
  expect(millisUntilChange(false, observe)).toBe(millis);
});
