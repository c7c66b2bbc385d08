import { expect, it } from 'vitest';
import { stringify } from 'yaml';

import { parseScenario } from '../../../../sim/scenario/parse-scenario.ts';
import { simulate } from '../../../../sim/scenario/simulation.ts';
import { engine } from '../../engine/engine.ts';

const probed = { readinessProbe: { tcpSocket: { port: 80 } } };

const cases = [
  { behaviour: { start: '1s' } },
  { behaviour: { start: '1s' }, spec: { nodeSelector: { disk: 'none' } }, reason: 'has started' },
  { behaviour: { exit: { after: '1s', times: 1 } } },
  { behaviour: { exit: { at: '10h' } }, reason: '`exit`' },
  { behaviour: { exit: { at: '1ms' } }, reason: '`exit`' },
  { behaviour: { fail: { readiness: { after: '1s', for: '1s' } } }, container: probed },
  { behaviour: { fail: { readiness: { at: '10h' } } }, container: probed, reason: '`fail.readiness`' },
  { behaviour: { fail: { liveness: 'always' } }, reason: '`fail.liveness`' },
  { behaviour: { fail: { pull: { times: 1 } } } },
  { behaviour: { fail: { pull: { at: '4s' } } }, reason: '`fail.pull`' },
  { behaviour: { memory: [{ use: '1Mi' }, { after: '1s', use: '2Mi' }] } },
  { behaviour: { memory: [{ use: '1Mi' }, { at: '10h', use: '2Mi' }] }, reason: '`memory[1]`' },
  {
    behaviour: { memory: [{ use: '20Mi' }, { after: '1s', use: '2Mi' }] },
    container: { resources: { limits: { memory: '10Mi' } } },
  },
];

it('reports the behaviours and CEL assertions that have tested nothing', async () => {
  const text = stringify(
    {
      name: 'behaviours',
      cluster: { servers: 1, agents: 1, 'control-plane': 'lean', timing: 'fast-failover' },
      objects: cases.map(({ spec, container }, i) => ({
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { name: `app-${i}` },
        spec: { ...spec, containers: [{ name: 'main', image: `app-${i}:1`, ...container }] },
      })),
      behaviours: cases.map(({ behaviour }, i) => ({ image: `app-${i}`, ...behaviour })),
      expect: { always: [{ cel: 'pods.all(p, !has(p.status.reson))' }] },
      duration: '6s',
    },
    { aliasDuplicateObjects: false },
  );
  const report = await simulate(parseScenario(text, 'behaviours.yaml', () => '').value, { seed: 1, engine });
  const reasons = (kind) => report.effects.filter((one) => one.kind === kind).map(({ reason }) => reason);
  expect(report.violations).toEqual([]);
  expect(reasons('behaviour')).toEqual(cases.map(({ reason }) => reason && expect.stringContaining(reason)));
  expect(reasons('expectation')).toEqual([expect.stringContaining('has no field reson')]);
});
