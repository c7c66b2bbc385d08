import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';

import { readClusterFile } from '../../src/cli/settings/cluster-file.ts';
import { isSaved, loadOrPlan, savePlan } from '../../src/host/supervisor/cluster-files.ts';
import { choosePlan } from '../../src/host/supervisor/choose-plan.ts';
import { nodesOf } from '../../src/host/supervisor/cluster-plan.ts';

const ids = [{ inside: 0, outside: 1000, count: 1 }];
const namespaces = { ids: { uids: ids, gids: ids }, publish: [] };
let root;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'drydock-cluster-file-'));
  return () => rmSync(root, { recursive: true });
});

function read(text) {
  writeFileSync(join(root, 'cluster.yaml'), text);
  return readClusterFile(join(root, 'cluster.yaml'));
}

async function plan(text, options = { namespaces }) {
  const file = await read(text);
  const flags = { servers: String(file.servers ?? 1), agents: '2', basePort: '20000', loopbackBlock: '9' };
  return loadOrPlan(join(root, 'data'), { ...flags, ...options, file });
}

async function apply(text) {
  const planned = await plan(text);
  savePlan(join(root, 'data'), planned);
  return planned;
}

const settingsOf = (host) => JSON.parse(readFileSync(join(root, 'data', host, 'settings.json'), 'utf8'));
const zonesOf = ({ settings }) =>
  nodesOf(settings)
    .map(({ number, labels }) => `${number}${labels['topology.kubernetes.io/zone'] ?? ''}`)
    .join(' ');

describe('the file of a local cluster', () => {
  it('gives each host its settings, with paths from the directory of the file', async () => {
    writeFileSync(
      join(root, 'audit.yaml'),
      '{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: None}]}',
    );
    const { servers, agents } = await apply(`
cluster:
  agents: [{zone: a, capacity: {cpu: 1}, taints: [{key: db, effect: NoSchedule}]}]
server: {audit-policy-file: audit.yaml, audit-log-path: audit.log, cluster-cidr: 10.60.0.0/16, failover: default}
agent: {kubelet-arg: [max-pods=50]}
host-cidr: 10.78.0.0/16
mirrors: {docker.io: {endpoint: [http://localhost:5000]}}`);
    expect(settingsOf('server-1')).toMatchObject({ 'audit-policy-file': join(root, 'audit.yaml') });
    expect(settingsOf('agent-1')).toEqual({
      'max-pods': '50',
      'node-label': 'topology.kubernetes.io/zone=a',
      'node-taint': 'db:NoSchedule',
      'private-registry': join(root, 'data/agent-1/registries.yaml'),
    });
    expect(servers).toMatchObject([{ apiListen: { host: '10.78.0.11' }, failover: 'default' }]);
    expect(agents).toMatchObject([{ podCidr: '10.60.1.0/24', capacity: { cpu: '1' }, failover: 'default' }]);
  });

  it('keeps each node in its zone when other zones grow or shrink', async () => {
    const withCounts = (a, b) => apply(`cluster: {agents: [{zone: a, count: ${a}}, {zone: b, count: ${b}}]}`);
    expect(zonesOf(await withCounts(1, 1))).toBe('1a 2b');
    expect(zonesOf(await withCounts(2, 1))).toBe('1a 2b 3a');
    expect(zonesOf(await withCounts(2, 0))).toBe('1a 3a');
    expect(zonesOf(await withCounts(1, 2))).toBe('1a 2b 4b');
  });

  it('gives the disk of a removed node only to that node', async () => {
    const withZones = async (zones) =>
      zonesOf(await apply(`cluster: {agents: [${[...zones].map((zone) => `{zone: ${zone}}`)}]}`));
    expect(await withZones('ab')).toBe('1a 2b');
    expect(await withZones('a')).toBe('1a');
    expect(await withZones('acb')).toBe('1a 2b 3c');
    expect(await withZones('ad')).toBe('1a 4d');
    expect(await withZones('cb')).toBe('2b 3c');
  });

  it('recognizes a node that 0.7.0 removed without a record', async () => {
    await apply('cluster: {agents: [{zone: a}, {zone: b}]}');
    const { settings } = await apply('cluster: {agents: [{zone: a}]}');
    writeFileSync(join(root, 'data/cluster.json'), JSON.stringify({ ...settings, removedNodes: undefined }));
    expect(zonesOf(await apply('cluster: {agents: [{zone: a}, {zone: c}, {zone: b}]}'))).toBe('1a 2b 3c');
  });

  it('keeps a node whose group is edited within its zone', async () => {
    await apply('cluster: {agents: 2}');
    expect(zonesOf(await apply('cluster: {agents: [{zone: a}, {zone: b}]}'))).toBe('1a 2b');
    const edited =
      '[{zone: b, labels: {db: ""}}, {zone: a, taints: [{key: k, value: "", effect: NoSchedule}]}]';
    expect(zonesOf(await apply(`cluster: {agents: ${edited}}`))).toBe('1a 2b');
  });

  it('is rejected if a new node could only get the number of a removed one', async () => {
    await apply('cluster: {agents: [{zone: a, count: 16}]}');
    const text = 'cluster: {agents: [{zone: a}, {zone: b}]}';
    await apply('cluster: {agents: [{zone: a}]}');
    await expect(plan(text)).rejects.toThrow('including the removed ones');
    rmSync(join(root, 'data/agent-7'), { recursive: true });
    expect(zonesOf(await plan(text))).toBe('1a 7b');
  });

  it('is a change if a file that it names was edited, but not if a log has grown', async () => {
    const text = 'server: {audit-policy-file: audit.yaml, audit-log-path: audit.log}';
    const writePolicy = (level) =>
      writeFileSync(
        join(root, 'audit.yaml'),
        `{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: ${level}}]}`,
      );
    writePolicy('None');
    await apply(text);
    writeFileSync(join(root, 'audit.log'), '{}');
    expect(isSaved(join(root, 'data'), await plan(text))).toBe(true);
    writePolicy('Metadata');
    expect(isSaved(join(root, 'data'), await plan(text))).toBe(false);
  });

  it.each([
    ['clutser: {}', ':1: unknown key "clutser"'],
    ['cluster:\n  timing: fast', ':2: '],
    ['cluster:\n  agents:\n    - {zoen: a}', ':3: '],
    ['cluster: {servers: 2}', 'expected one of 1, 3, 5'],
    ['cluster: {servers: "1"}', 'expected one of 1, 3, 5'],
    ['cluster: {servers: [{count: 2}]}', 'use 1, 3 or 5'],
    ['cluster: {agents: 17}', 'from 1 to 16'],
    ['cluster: {agents: "2"}', 'from 1 to 16'],
    ['cluster: {agents: [{count: 9}, {count: 8}]}', 'use 1 to 16'],
    ['mounts:\n  - source: .\n    read-only:', ':3: invalid read-only: it is empty'],
    ['mounts: [{source: ., read-only: ""}]', 'invalid read-only: it is empty'],
    ['mounts: [{source: ""}]', 'invalid source: it is empty'],
    ['mounts: [{source: ., target: ~}]', 'invalid target: it is empty'],
    ['host-cidr:', 'invalid host-cidr: it is empty'],
    ['publish:\n  -', 'invalid publish: it is empty'],
    ['server: {enable: }', 'invalid enable: it is empty'],
    ['cluster: {agents: [{joined: false}]}', 'only a scenario supports'],
    ['cluster: {agents: [{capacity: {cpus: 1}}]}', 'unknown resource cpus'],
    ['server:\n  enabel: traefik', ':2: unknown key "enabel"'],
    ['server: {max-pods: 5}', 'move max-pods below `agent`'],
    ['server: {data-dir: /tmp}', 'a local cluster sets data-dir'],
    ['server: {tls-san: a.test}', 'a local cluster sets tls-san'],
    ['agent: {kubelet-arg: [port=1]}', 'a local cluster sets kubelet-port'],
    ['agent:\n  max-pods: many', ':2: invalid max-pods'],
    ['server: {cluster-cidr: 10.60.0.0/24}', '/19 or larger'],
    ['server: {service-cidr: 10.77.0.0/20}', 'overlaps host-cidr'],
    ['host-cidr: 10.0.0.0/8', 'expected a /16'],
    ['mirrors: {docker.io: {endpoints: []}}', 'unknown key "endpoints"'],
    ['publish:\n  - 8081:80\n  - 8081:443', ':3: '],
    ['machine-ports: [http]', 'expected ports'],
    ['mounts: [{source: missing}]', 'does not exist'],
    ['mounts: [{source: ., target: src}]', 'expected an absolute path'],
  ])('is rejected for %j', async (text, message) => {
    await expect(plan(text)).rejects.toMatchObject({
      exitCode: 2,
      message: expect.stringContaining(message),
    });
  });

  it.each([
    ['cluster: {servers: 3}', 'cluster.servers, which is 1'],
    ['host-cidr: 10.78.0.0/16', 'host-cidr, which is 10.77.0.0/16'],
    ['server: {service-cidr: 10.50.0.0/16}', 'server.service-cidr'],
    ['server: {cluster-domain: dev.test}', 'server.cluster-domain, which is cluster.local'],
  ])('cannot give an existing cluster %j', async (text, message) => {
    await apply('server: {service-cidr: 10.96.0.0/16}');
    await expect(plan(text)).rejects.toThrow(`cannot change ${message}`);
  });

  it('is rejected with keys that the loopback mode cannot honour', async () => {
    await expect(plan('mounts: [{source: .}]', {})).rejects.toThrow('mounts needs user namespaces');
  });

  it('is rejected with a flag that a later start would undo', async () => {
    const flags = { file: await read('cluster: {agents: 1}'), agents: '3', prefersNamespaces: false };
    await expect(choosePlan(join(root, 'data'), flags)).rejects.toThrow(
      '--agents 3 conflicts with cluster.agents',
    );
  });

  it('reports the zones of servers as unused', async () => {
    expect((await read('cluster: {servers: [{zone: a}]}')).notices).toEqual([
      expect.stringContaining('no effect'),
    ]);
  });
});
