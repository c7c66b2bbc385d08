import { expect, it } from 'vitest';

import { readScenario } from '../../sim/runner/source.ts';
import { simulate } from '../../sim/scenario/simulation.ts';
import { createInformer } from '../../src/client/shared-informer.ts';
import { nodes } from '../../src/client/resources.ts';
import { withEventsOf } from '../../src/cluster/agent/own-node.ts';
import { createFakePlatform } from '../client/fake-platform.ts';
import { FakeApiClient } from '../kubelet/fake-api-client.ts';
import { engine } from '../sim/engine/engine.ts';

it("an agent's components share one informer of each kind", async () => {
  const watched = [];
  const recorder = {
    name: 'informers',
    factTypes: ['cache-created'],
    observe({ type, host, cache }) {
      if (type === 'cache-created' && host === 'agent-1') watched.push(cache.ref.resource);
    },
    finish() {},
  };
  const scenario = readScenario(
    '{name: idle, cluster: {servers: 1, agents: 1}, duration: 1s, expect: {always: [caches-match]}}',
    'idle.yaml',
    '.',
  );
  const report = await simulate(scenario, { seed: 1, engine, recorders: [recorder] });
  expect(report.violations).toEqual([]);
  expect(watched.toSorted()).toEqual(['configmaps', 'endpointslices', 'nodes', 'pods', 'services']);
});

it('the kubelet receives only the events of its own node from the informer of all nodes', async () => {
  const [api, platform, stop] = [new FakeApiClient(), createFakePlatform(), new AbortController()];
  const own = withEventsOf('a', createInformer(api, platform, nodes));
  const seen = [];
  const record = ({ metadata }) => seen.push(metadata.name);
  own.addHandler({ added: record, updated: record, deleted: record });
  const running = own.run(stop.signal);
  await own.waitForSync();
  for (const name of ['a', 'b']) {
    for (const zone of ['1', '2'])
      api.put('nodes', { kind: 'Node', metadata: { name, uid: name, labels: { zone } } });
    api.delete('nodes', name);
  }
  await platform.clock.advance(1000);
  stop.abort();
  await running;
  expect(seen).toEqual(['a', 'a', 'a']);
});
