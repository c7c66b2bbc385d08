import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

import { findProblem } from '../../../sim/live/stand-in/orders.ts';
import { loadScenario } from '../../../sim/runner/source.ts';
import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';

const base = `name: real
modes: [sim, real]
cluster: {store: 3}
workload: {kv: {clients: 1, keys: 1}}
timeline:
  - {at: 1s, kill: leader, as: dead}
  - {at: +1s, restart: dead}
  - {at: +1s, network: {host: leader, latency: 5ms..20ms, loss: 5%}}
expect: {always: [linearizable]}
duration: 5s
`;

function errorsOf(text: string): readonly string[] {
  const parsed = parseScenario(text, 's.yaml', () => '');
  return parsed.ok ? [] : parsed.error;
}

/** Each row is [text to replace, replacement, expected error]. */
const rows: readonly (readonly [string, string, string])[] = [
  [
    'kill: leader',
    'disk: {host: leader, full: true}',
    's.yaml:6: disk requires servers and agents; set `servers: 3` and `agents: 2` in cluster, or remove `real` from `modes`',
  ],
  [
    'kill: leader',
    'clock: {host: leader, jump: 1s}',
    's.yaml:6: clock is only available in simulation; remove it, or remove `real` from `modes`',
  ],
  [
    'kill: leader',
    'crash: {host: leader, after-events: 1..20}',
    's.yaml:6: crash sets after-events, which is not supported on real processes; use `kill`, or remove `real` from `modes`',
  ],
  [
    'kill: leader',
    'crash: {host: leader, silently: true}',
    's.yaml:6: crash sets silently, but the kernel resets the connections of a killed process; remove silently, or remove `real` from `modes`',
  ],
  [
    'store: 3',
    'store: 3, spares: 1',
    's.yaml:3: cluster.spares is not supported on real processes; remove it, or remove `real` from `modes`',
  ],
  [
    'expect: {always: [linearizable]}',
    'expect: {always: [linearizable], finally: [{release: newer}]}',
    's.yaml:9: expect.finally[0].release is only available in simulation; remove it, or remove `real` from `modes`',
  ],
  [
    '[sim, real]',
    '[sim, reel]',
    's.yaml:2: modes[1] is "reel"; expected one of sim, real; did you mean real?',
  ],
];

describe('validation of real mode', () => {
  it('accepts a valid scenario, and skips scenarios that run only in simulation', () => {
    expect(errorsOf(base)).toEqual([]);
    const forSim = base.replace('modes: [sim, real]\n', '');
    expect(errorsOf(forSim.replace('kill: leader', 'disk: {host: leader, full: true}'))).toEqual([]);
  });

  describe('with Services', () => {
    const metadata = { name: 'web', labels: { app: 'web' } };
    const objects = [
      { apiVersion: 'v1', kind: 'Pod', metadata, spec: { containers: [{ name: 'web', image: 'web' }] } },
      {
        apiVersion: 'v1',
        kind: 'Service',
        metadata,
        spec: { selector: metadata.labels, ports: [{ port: 80 }] },
      },
    ];
    const errorsWith = ({ group = {}, target = {}, behaviour = {}, bounds = {} }) =>
      errorsOf(
        JSON.stringify({
          name: 's',
          modes: ['real'],
          cluster: { servers: 1, agents: [{ zone: 'a', ...group }], placement: 'worst' },
          images: [{ 'stand-in': 'web' }],
          objects,
          behaviours: [{ image: 'web', start: '1s', ...behaviour }],
          workload: { service: [{ name: 'web', ...target }] },
          timeline: [{ at: '1s', crash: { zone: 'a' } }],
          expect: { bounds: { availability: '99%', ...bounds } },
          duration: '2s',
        }),
      );

    it('accepts zones, load and a CPU capacity', () => {
      const target = { via: 'proxy', rate: 5, retries: 1, backoff: '1s' };
      const behaviour = { serve: { cpu: '5ms', abandoned: 'drop' }, cpu: [{ after: '1s', use: '10m' }] };
      expect(errorsWith({ group: { capacity: { cpu: 1 } }, target, behaviour })).toEqual([]);
    });

    it.each([
      [{ group: { capacity: { 'example.com/gpu': 1 } } }, 'example.com/gpu is only available in simulation'],
      [{ target: { delay: '1s' } }, 'service[0].delay is only available in simulation'],
      [{ target: { via: 'ingress' } }, 'service[0].via needs Traefik behind a load balancer'],
      [{ target: { via: 'load-balancer' } }, 'service[0].via needs a real load balancer'],
      [{ behaviour: { memory: '1Mi' } }, 'behaviours[0].memory is only available in simulation'],
      [{ behaviour: { cpu: [{ use: 1, shared: true }] } }, 'cpu[0].shared is only available in simulation'],
      [{ behaviour: { 'depends-on': [{ dns: true }] } }, 'depends-on[0].dns is only available in simulation'],
    ])('rejects %j', (parts, message) => {
      expect(errorsWith(parts)).toEqual([expect.stringContaining(message)]);
    });
  });

  it.each([
    [{ serve: { cpu: '5ms' } }, {}, undefined, 'more than one CPU'],
    [{ cpu: [{ use: '1500m' }] }, {}, 2000, 'more than one CPU'],
    [{ serve: { cpu: '5ms', workers: 1 } }, {}, undefined, undefined],
    [{ serve: { cpu: '5ms' } }, { resources: { limits: { cpu: '1' } } }, undefined, undefined],
    [{ serve: { cpu: '5ms' } }, {}, 500, undefined],
    [undefined, { resources: { limits: { cpu: '1' } } }, 500, "exceed its node's capacity"],
    [{ start: '1s' }, { livenessProbe: { exec: { command: ['true'] } } }, undefined, 'would always pass'],
    [{ stop: '1s' }, {}, undefined, 'cannot follow `stop`'],
  ])(
    'decides whether a stand-in can follow %j in %j on a node of %s',
    (behaviour, fields, millis, problem) => {
      const container = { name: 'web', image: 'web', ...fields };
      expect(findProblem({ spec: { containers: [container] } }, container, behaviour, millis)).toEqual(
        problem && expect.stringContaining(problem),
      );
    },
  );

  for (const [from, to, message] of rows) {
    it(`${from} → ${to}`, () => expect(errorsOf(base.replace(from, to))).toEqual([message]));
  }

  it.each(readdirSync('test/sim/live/path').filter((name) => name.endsWith('.yaml')))(
    'accepts %s',
    (name) => {
      const { remedy } = loadScenario({ type: 'file', file: `test/sim/live/path/${name}` }, 1);
      expect(remedy.scenario.modes).toEqual(['sim', 'real']);
    },
  );

  it('accepts the shipped scenarios that enable it', () => {
    const files = readdirSync('scenarios').filter((name) => name.endsWith('.yaml'));
    const real = files.filter((name) =>
      readFileSync(`scenarios/${name}`, 'utf8').includes('modes: [sim, real]'),
    );
    expect(real).toContain('brief-outages.yaml');
    for (const name of real) {
      const parsed = parseScenario(readFileSync(`scenarios/${name}`, 'utf8'), name, (file) =>
        readFileSync(`scenarios/${file}`, 'utf8'),
      );
      expect(parsed.ok ? [] : parsed.error).toEqual([]);
    }
  });
});
