import { expect, it, onTestFinished, vi } from 'vitest';

import { StoreHosts } from '../../../sim/cluster/store-hosts.ts';
import { World } from '../../../sim/engine/world.ts';
import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { engine } from '../engine/engine.ts';

it('a spare has the newer release, so that it can join an upgraded cluster', () => {
  const hosts = new StoreHosts(new World({ seed: 1, engine }), { servers: 1, spares: 1, release: 'older' });
  expect(hosts.all.map(({ release }) => release)).toEqual(['older', 'newer']);
});

it('the membership workload never replaces the last peer that a member knows', async () => {
  onTestFinished(() => vi.restoreAllMocks());
  const known = ['server-1', 'server-2'];
  vi.spyOn(StoreHosts.prototype, 'peersKnownTo').mockImplementation((host) =>
    known.filter((peer) => peer !== host),
  );
  const retire = vi.spyOn(StoreHosts.prototype, 'retire');
  const text = `
    name: replacements
    cluster: {store: 3, spares: 2, strict-reconfig-check: false}
    workload: {membership: {every: 100ms}}
    expect: {always: [election-safety]}
    duration: 20s`;
  await simulate(parseScenario(text, 'replacements.yaml', () => '').value, { seed: 1, engine });
  const retired = retire.mock.calls.flat();
  expect(retired.length).toBeGreaterThan(5);
  expect(retired.filter((host) => known.includes(host))).toEqual([]);
});
