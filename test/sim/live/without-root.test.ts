import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';

import { runCommand } from '../../../src/host/namespaces/commands.ts';
import { drydock } from '../../e2e/live-cluster.ts';
import { requires } from '../../requirements.ts';

/** This gives drydock a UID other than 0, no capabilities and no subordinate IDs. */
const asUser = ['unshare', '--user', '--map-user=54321', '--map-group=54321'];

function application(name: string, spec: object): readonly object[] {
  const template = { metadata: { labels: { app: name } }, spec };
  const selector = { app: name };
  return [
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name },
      spec: { replicas: 2, selector: { matchLabels: selector }, template },
    },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name },
      spec: { selector, ports: [{ port: 80, targetPort: 3000 }] },
    },
  ];
}

const objects = [
  ...application('together', {
    initContainers: [{ name: 'migrate', image: 'migrate:1', command: ['/migrate'] }],
    containers: [
      { name: 'main', image: 'shop:1', readinessProbe: { httpGet: { port: 9000 }, periodSeconds: 1 } },
    ],
  }),
  ...application('apart', {
    affinity: {
      podAntiAffinity: {
        requiredDuringSchedulingIgnoredDuringExecution: [
          { topologyKey: 'topology.kubernetes.io/zone', labelSelector: { matchLabels: { app: 'apart' } } },
        ],
      },
    },
    containers: [
      { name: 'main', image: 'shop:1', readinessProbe: { tcpSocket: { port: 3000 }, periodSeconds: 1 } },
      { name: 'helper', image: 'helper:1', startupProbe: { grpc: { port: 9001 }, periodSeconds: 1 } },
    ],
  }),
];

describe('sim --real without root', requires('user-namespaces', 'network-tools'), () => {
  let directory: string;
  beforeEach(() => void (directory = mkdtempSync(join(tmpdir(), 'real-'))));
  afterEach(() => rmSync(directory, { recursive: true }));

  const run = (fields: object) => {
    const file = join(directory, 's.yaml');
    const cluster = {
      servers: 1,
      agents: [{ zone: 'a' }, { zone: 'b' }],
      placement: 'worst',
      timing: 'fast',
    };
    writeFileSync(file, JSON.stringify({ name: 's', modes: ['real'], cluster, duration: '1s', ...fields }));
    const command = [process.execPath, drydock, 'sim', file, '--real', '--json'];
    return runCommand([...asUser, 'env', `TMPDIR=${directory}`, `XDG_DATA_HOME=${directory}`, ...command]);
  };

  it('measures and explains the outages of real Services', async () => {
    const { code, stdout, stderr } = await run({
      images: [{ 'stand-in': '*' }],
      objects,
      workload: { service: [{ name: 'together' }, { name: 'apart' }] },
      timeline: [
        { when: { 'pods-running': { count: 4 } }, within: '90s', heal: 'all' },
        { at: '+6s', crash: { pods: { app: 'together' }, count: 1 } },
      ],
      expect: { bounds: { 'longest-outage': '2s' } },
    });
    expect(code, stderr).toBe(1);
    const { violations, services, notes, evidence } = JSON.parse(stdout);
    const cause = expect.stringMatching(/both replicas of together were on agent-\d, which lost power/);
    expect(violations).toMatchObject([{ checker: 'longest-outage', message: cause }]);
    expect(services, JSON.stringify(services.map(({ outages }) => outages))).toMatchObject([
      { service: 'default/together', status: 'measured' },
      { service: 'default/apart', status: 'measured', longestOutageMillis: 0 },
    ]);
    expect(services[0].outages.filter(({ ongoing }) => ongoing)).toEqual([]);
    expect(services[1].outages).toContainEqual(
      expect.objectContaining({ extent: 'partial', reason: 'node-failure' }),
    );
    expect(evidence).toMatchObject([{ action: 'crash', clients: [{ ran: 1 }, { ran: 1 }] }]);
    expect(Math.min(evidence[0].packets, evidence[0].processes)).toBeGreaterThan(0);
    expect(notes).toContainEqual(expect.stringContaining('a crash keeps unsynced writes'));
    expect(readdirSync(directory).filter((name) => name.startsWith('drydock-cluster-'))).toEqual([]);
  }, 240_000);

  it('rejects a fault that needs root before it starts', async () => {
    const timeline = [{ at: '1s', disk: { host: 'agent-1', full: true } }];
    const { code, stderr } = await run({ timeline, expect: { always: ['no-lost-ack'] } });
    expect(stderr).toMatch(/s\.yaml:1: disk cannot fill a directory; .* run this as root/);
    expect(code).toBe(2);
  });
});
