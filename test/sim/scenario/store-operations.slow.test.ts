import { afterEach, describe, expect, it, vi } from 'vitest';

import { SimulatedDisk } from '../../../sim/engine/disk/simulated-disk.ts';
import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';
import { simulate, simulateTwice } from '../../../sim/scenario/simulation.ts';
import { RpcClient } from '../../../sim/scenario/workloads/requests/rpc-client.ts';
import { generateServerOperations } from '../../../sim/swarm/server-operations.ts';
import { LeaseTracker } from '../../../src/etcd/member/lease-tracker.ts';
import { Member } from '../../../src/etcd/member/member.ts';
import { HealthChecks } from '../../../src/etcd/server/health-checks.ts';
import { DurableLog } from '../../../src/etcd/storage/durable-log.ts';
import { engine } from '../engine/engine.ts';
import { JournalBackend } from '../../../sim/engine/backend/journal-backend.ts';
import { leasePrefix } from '../../../src/mvcc/lease-codec.ts';
import { generateCaRotation } from '../../../sim/swarm/ca-rotation.ts';
import { ServerKeys } from '../../../src/cluster/ca-rotation/server-keys.ts';
import { scenarioText } from '../../../sim/scenario/scenario-text.ts';

afterEach(() => vi.restoreAllMocks());

function parse(text) {
  const parsed = parseScenario(text, 'test.yaml', () => '');
  if (!parsed.ok) throw new Error(parsed.error.join('\n'));
  return parsed.value;
}

const run = (text, how = simulate) => how(parse(`name: test${text}`), { seed: 1, engine });
const messageOf = async (text) => (await run(text)).violations[0]?.message;

describe('backups', () => {
  const scenario = `
cluster: {store: 3, raft: {heartbeat: 20ms, whole-ticks: true}, reorder-directories: true}
workload: {kv: {clients: 2, keys: 9, pause: 100ms}}
timeline:
  - {at: 1s, backup: servers}
  - {at: +200ms, test-restore: {interruptions: 5}}
  - {at: +0ms, test-restore: {host: servers, interruptions: 4}}
  - {at: +0ms, test-recovery: {host: servers, interruptions: 4}}
expect: {}
duration: 2s`;

  it('survive interruptions, deterministically', async () => {
    expect(await run(scenario, simulateTwice)).toMatchObject({
      violations: [],
      steps: { backup: 1, 'test-restore': 2, 'test-recovery': 1 },
    });
  });

  it('fail if their directory is not synced', async () => {
    const { syncDirectory } = SimulatedDisk.prototype;
    vi.spyOn(SimulatedDisk.prototype, 'syncDirectory').mockImplementation(async function (path) {
      if (!path.endsWith('/snapshots')) await syncDirectory.call(this, path);
    });
    expect(await messageOf(scenario)).toContain('would be missing after a power loss');
  });

  it('fail if a start does not complete an interrupted commit', async () => {
    const { list } = SimulatedDisk.prototype;
    vi.spyOn(SimulatedDisk.prototype, 'list').mockImplementation(async function (path) {
      return (await list.call(this, path)).filter((name) => !name.startsWith('restored-'));
    });
    expect(await messageOf(scenario)).toMatch(/copy-\d (is unusable|has returned to its old state)/);
  });
});

describe('the requests workload', () => {
  it('receives the revision of its keys from a range stream that overlaps writes', async () => {
    expect(
      await messageOf(`
cluster: {store: 1, raft: {heartbeat: 20ms, whole-ticks: true}, yield-delay: 1ms, limits: {etcd.slice-units: 4}}
workload: {requests: {clients: 6, keys: 60, pause: 1ms, with: []}}
expect: {}
duration: 2s`),
    ).toBeUndefined();
  });

  it('has its truncated requests rejected by every method', async () => {
    vi.spyOn(RpcClient.prototype, 'check').mockResolvedValue(undefined);
    expect(
      await messageOf(`
cluster: {store: 1, raft: {heartbeat: 20ms, whole-ticks: true}}
workload: {requests: {clients: 20, pause: 1ms, with: [malformed]}}
expect: {}
duration: 3s`),
    ).toBeUndefined();
  });

  it('fails if a member that lags reports itself healthy', async () => {
    vi.spyOn(HealthChecks.prototype, 'health').mockResolvedValue(undefined);
    expect(
      await messageOf(`
cluster: {store: 3, raft: {heartbeat: 20ms, whole-ticks: true}}
workload: {requests: {clients: 8, pause: 20ms, with: [health]}}
timeline: [{at: 1s, network: {from: leader, to: 'follower[0]', latency: 80ms}}]
expect: {}
duration: 8s`),
    ).toContain('which matches none of revisions');
  });

  it('fails if reads are served without a quorum', async () => {
    const scenario = `
cluster: {store: 3, raft: {heartbeat: 20ms, whole-ticks: true}}
workload: {requests: {clients: 4, pause: 20ms}}
timeline: [{at: 1s, network: {from: leader, to: 'follower[0]', latency: 80ms}}]
expect: {}
duration: 4s`;
    expect(await messageOf(scenario)).toBeUndefined();
    vi.spyOn(Member.prototype, 'whenReadable').mockImplementation((done) => done.ok());
    expect(await messageOf(scenario)).toContain('which matches none of revisions');
  });
});

it('fails if a member that could not start keeps its data directory locked', async () => {
  const scenario = `
cluster: {store: 3, raft: {heartbeat: 20ms, whole-ticks: true}, start-conflicts: true}
workload: {requests: {clients: 1}}
timeline: [{at: 1s, restart: servers}]
expect: {}
duration: 2s`;
  expect(await messageOf(scenario)).toBeUndefined();
  vi.spyOn(DurableLog.prototype, 'close').mockResolvedValue();
  expect(await messageOf(scenario)).toContain('is locked by');
});

it('reports a watch that never catches up', async () => {
  const scenario = `
cluster: {store: 1, raft: {heartbeat: 20ms, whole-ticks: true}}
workload: {kv: {clients: 1, keys: 3, pause: 100ms}, watch: {watchers: 8, drain: true}}
expect: {}
duration: 9s`;
  expect(await messageOf(scenario)).toBeUndefined();
  const { watch } = Member.prototype;
  vi.spyOn(Member.prototype, 'watch').mockImplementation(function (request, events) {
    return Object.assign(watch.call(this, request, events), { resume: () => {} });
  });
  expect(await messageOf(scenario)).toContain('has stalled');
});

describe('lease checkpoints', () => {
  const scenario = `
cluster: {store: 3, raft: {heartbeat: 20ms, whole-ticks: true}}
workload: {lease: {holders: 60, irregular: true}}
timeline:
  - {at: 0s, rare-paths: {host: servers, branch: lease.checkpoint, fires: 90%}}
  - {at: 0s, disk: {host: servers, slow-sync: 20ms}}
  - {at: 3s, restart: 'follower[0]'}
  - {at: 4s, restart: 'follower[1]'}
expect: {}
duration: 6s`;

  it('are cleared before any of two overlapping renewals returns', async () => {
    expect(await messageOf(scenario)).toBeUndefined();
  });

  it('fail if a restart loses them', async () => {
    const { setValue } = JournalBackend.prototype;
    vi.spyOn(JournalBackend.prototype, 'setValue').mockImplementation(function (name, value) {
      if (!(name.startsWith(leasePrefix) && value && this.value(name))) setValue.call(this, name, value);
    });
    expect(await messageOf(scenario)).toContain('have different state');
  });
});

it('reports a lease that never expires', async () => {
  const scenario = `
cluster: {store: 1, raft: {heartbeat: 20ms, whole-ticks: true}}
workload: {kv: {clients: 1, keys: 1, mix: {lease: 9}}}
expect: {finally: [leases-expired: true], within: 5s}
duration: 1s`;
  expect(await messageOf(scenario)).toBeUndefined();
  vi.spyOn(LeaseTracker.prototype, 'granted').mockImplementation(() => {});
  expect(await messageOf(scenario)).toContain('has not expired');
});

it('generates valid operations on servers', () => {
  const timelines = Array.from(
    { length: 50 },
    (_, seed) => parse(scenarioText(generateServerOperations(seed))).timeline,
  );
  expect(timelines.flat().map(({ action }) => action.name)).toEqual(
    expect.arrayContaining(['join', 'remove-server', 'secrets-encrypt', 'change-address']),
  );
});

it('completes a key rotation while a server is replaced', async () => {
  const report = await run(`
cluster: {servers: 3, agents: 0, spares: 1, secrets-encryption: true}
workload: {secrets: {clients: 2, count: 20}}
timeline:
  - {at: 4s, secrets-encrypt: rotate-keys}
  - {at: +0ms, remove-server: leader}
  - {at: +0ms, join: server-4}
  - {at: 9s, secrets-encrypt: wait}
expect: {finally: [converged: true]}
duration: 9s`);
  expect(report).toMatchObject({ violations: [], steps: { 'secrets-encrypt': 2, 'remove-server': 1 } });
});

describe('a CA rotation', () => {
  const scenario = `
cluster: {servers: 1, agents: 1, spares: 1, secrets-encryption: true}
timeline:
  - {at: 4s, rotate-ca: start}
  - {at: +500ms, restart: agent-1}
  - {at: +3s, restart: server-1}
  - {at: +0ms, rotate-ca: wait, timeout: 120s}
  - {at: +0ms, join: server-2}
  - {at: +5s, rotate-ca: start}
  - {at: +500ms, restart: agent-1}
  - {at: +0ms, rotate-ca: wait, timeout: 120s}
expect: {finally: [converged: true]}
duration: 20s`;

  it('can be repeated after a power cut and a join', async () => {
    expect(await run(scenario)).toMatchObject({
      violations: [],
      checkers: { 'ca-rotation': 'held' },
      steps: { 'rotate-ca': 4 },
    });
  });

  it('fails if a server presents its new certificate too early', async () => {
    const { install } = ServerKeys.prototype;
    vi.spyOn(ServerKeys.prototype, 'install').mockImplementation(function (keys) {
      return install.call(this, { ...keys, rotation: { ...keys.rotation, stage: 'switch' } });
    });
    expect(await messageOf(scenario)).toContain('agent-1 does not trust the CA of server-1');
  });

  it('is valid in every generated scenario', () => {
    for (let seed = 0; seed < 50; seed++) {
      const { timeline } = parse(scenarioText(generateCaRotation(seed)));
      expect(timeline.map(({ action }) => action.name)).toContain('rotate-ca');
    }
  });
});
