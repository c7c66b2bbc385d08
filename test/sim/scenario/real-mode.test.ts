import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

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
    'servers: 3, agents: 0',
    's.yaml:8: network delays packets, but the switch between test hosts can only drop them; set only loss, or remove `real` from `modes`',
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

  it('accepts zones and Services, but not what only a model has', () => {
    const service = {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'web' },
      spec: { ports: [{ port: 80 }] },
    };
    const errorsWith = (group: object, target: object) =>
      errorsOf(
        JSON.stringify({
          name: 's',
          modes: ['real'],
          cluster: { servers: 1, agents: [{ zone: 'a', ...group }], placement: 'worst' },
          objects: [service],
          workload: { service: [{ name: 'web', ...target }] },
          timeline: [{ at: '1s', crash: { zone: 'a' } }],
          expect: { bounds: { availability: '99%' } },
          duration: '2s',
        }),
      );
    expect(errorsWith({}, { via: 'proxy' })).toEqual([]);
    expect(errorsWith({ capacity: { cpu: 1 } }, { via: 'ingress' })).toEqual([
      expect.stringContaining('cluster.agents[0].capacity is only available in simulation'),
      expect.stringContaining('workload.service[0].via is only available in simulation'),
    ]);
  });

  for (const [from, to, message] of rows) {
    it(`${from} → ${to}`, () => expect(errorsOf(base.replace(from, to))).toEqual([message]));
  }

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
