import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it, onTestFinished } from 'vitest';

import { putLoad, putRequests } from '../../bench/performance/etcd/put-load.ts';
import { requires } from '../requirements.ts';
import { EtcdProcess, freePorts } from './etcd-process.ts';

const slowly = { timeout: 60_000, interval: 200 };
const base64 = (text: string) => Buffer.from(text).toString('base64');

async function call(member: EtcdProcess, path: string, body = {}) {
  const response = await fetch(`${member.clientUrl}/v3/${path}`, {
    method: 'POST',
    body: JSON.stringify(body),
  });
  return await response.json();
}

const put = (member: EtcdProcess, key: string, bytes = 1) =>
  call(member, 'kv/put', { key: base64(key), value: base64('v'.repeat(bytes)) });
const status = (member: EtcdProcess) => call(member, 'maintenance/status');

async function metric(member: EtcdProcess, name: string): Promise<number> {
  const lines = (await (await fetch(`${member.clientUrl}/metrics`)).text()).split('\n');
  const own = lines.filter((line) => line.startsWith(name));
  expect(own).not.toEqual([]);
  return own.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
}

/** Forwards connections to a member's peer port. With `isSlow`, each delivers at most 64 KiB every 100 ms. */
function startRelay(port: number, target: number) {
  const relay = { isSlow: false };
  const server = createServer({ noDelay: true }, (inbound) => {
    const outbound = connect({ host: '127.0.0.1', port: target, noDelay: true });
    outbound.on('error', () => {}).on('close', () => inbound.destroy());
    inbound.on('error', () => {}).on('close', () => outbound.destroy());
    outbound.pipe(inbound);
    inbound.on('data', (bytes) => {
      outbound.write(bytes);
      if (!relay.isSlow) return;
      inbound.pause();
      setTimeout(() => inbound.resume(), (100 * bytes.length) / 65_536);
    });
  }).listen(port, '127.0.0.1');
  onTestFinished(() => void server.close());
  return relay;
}

/** Starts three members, each behind a relay and with a disk that can hang. Returns the leader first. */
async function start(flags: readonly string[] = []) {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-recovery-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const library = join(directory, 'hung-sync.so');
  execFileSync('cc', ['-shared', '-fPIC', '-o', library, join(import.meta.dirname, 'hung-sync.c'), '-ldl']);
  const relayPorts = [await freePorts(), await freePorts(), await freePorts()].map(({ peer }) => peer);
  const urls = relayPorts.map((port) => `http://127.0.0.1:${port}`);
  const members = await Promise.all(
    urls.map(async (url, i) => {
      const flag = join(directory, `hang-${i}`);
      const member = await EtcdProcess.create({
        flavour: 'drydock',
        name: `m${i}`,
        initialCluster: urls.map((each, j) => `m${j}=${each}`).join(','),
        flags: ['--initial-advertise-peer-urls', url, ...flags],
        env: { LD_PRELOAD: library, DRYDOCK_TEST_HANG: flag },
      });
      onTestFinished(() => member.close());
      return Object.assign(member, {
        relay: startRelay(relayPorts[i], member.ports.peer),
        hang: () => writeFileSync(flag, ''),
        resume: () => rmSync(flag),
      });
    }),
  );
  await Promise.all(members.map((member) => member.start()));
  for (const member of members)
    await expect.poll(() => put(member, 'ready'), slowly).toHaveProperty('header');
  const statuses = await Promise.all(members.map(status));
  const leader = members[statuses.findIndex(({ header, leader: id }) => header.member_id === id)];
  return [leader, ...members.filter((member) => member !== leader)];
}

/** Puts keys until the test ends. `keys` are those that were acknowledged. */
function keepWriting(member: EtcdProcess, clients: number) {
  const load = { keys: [] as string[], isOver: false };
  let next = 0;
  const loops = Array.from({ length: clients }, async () => {
    while (!load.isOver) {
      const key = `load/${next++}`;
      if ((await put(member, key)).header === undefined) await sleep(50);
      else load.keys.push(key);
    }
  });
  const stop = async () => {
    load.isOver = true;
    await Promise.all(loops);
  };
  onTestFinished(stop);
  return { keys: load.keys, stop };
}

async function expectToCatchUp(member: EtcdProcess, leader: EtcdProcess) {
  const { raftAppliedIndex } = await status(leader);
  const applied = async () => Number((await status(member)).raftAppliedIndex);
  await expect.poll(applied, slowly).toBeGreaterThan(Number(raftAppliedIndex));
}

describe('three members under load', requires('c-compiler'), () => {
  it("hand over when the leader's disk hangs, and lose no acknowledged write", async () => {
    const [leader, follower] = await start();
    const { leader: id } = await status(leader);
    const { keys, stop } = keepWriting(follower, 2);
    leader.hang();
    await expect.poll(async () => (await status(follower)).leader ?? id, slowly).not.toBe(id);
    expect((await status(leader)).errors).toContainEqual(expect.stringContaining('stalled'));
    const count = keys.length;
    await expect.poll(() => keys.length, slowly).toBeGreaterThan(count + 20);
    leader.resume();
    await expect.poll(async () => (await status(leader)).errors, slowly).toBeUndefined();
    await stop();
    const { kvs } = await call(leader, 'kv/range', { key: base64('load/'), range_end: base64('load0') });
    const stored = new Set(kvs.map(({ key }) => key));
    expect(keys.filter((key) => !stored.has(base64(key)))).toEqual([]);
  }, 180_000);

  it('send one snapshot to a member that returns over a slow link, with the default length of the log', async () => {
    const [leader, , absent] = await start();
    await absent.stop('SIGKILL');
    for (let i = 0; i < 80; i++) await put(leader, `data/${i}`, 1_000_000);
    keepWriting(leader, 1);
    const load = {
      port: leader.ports.client,
      requests: putRequests('small/', 100),
      connections: 2,
      inFlight: 200,
    };
    const writeWholeLog = () => putLoad({ ...load, count: 16_000 });
    await writeWholeLog();
    absent.relay.isSlow = true;
    const started = absent.start().catch(() => {});
    await expect.poll(() => metric(leader, 'etcd_mvcc_db_open_read_transactions'), slowly).toBe(1);
    await writeWholeLog();
    absent.relay.isSlow = false;
    await started;
    await expectToCatchUp(absent, leader);
    expect(await metric(absent, 'etcd_network_snapshot_receive_success')).toBe(1);
  }, 400_000);

  it("return the space that a transfer to a hung follower took in the leader's file", async () => {
    const [leader, healthy, hung] = await start([
      '--snapshot-count',
      '20',
      '--snapshot-catchup-entries',
      '5',
    ]);
    await hung.stop('SIGKILL');
    // The store must be larger than the buffers of a transfer, which otherwise ends its view at once.
    for (let i = 0; i < 40; i++) await put(leader, `data/${i}`, 1_000_000);
    hung.relay.isSlow = true;
    const started = hung.start().catch(() => {});
    const openViews = () => metric(leader, 'etcd_mvcc_db_open_read_transactions');
    await expect.poll(openViews, slowly).toBe(1);
    hung.hang();
    hung.relay.isSlow = false;
    for (let i = 0; i < 100; i++) {
      const { header } = await put(leader, 'overwritten', 1_000_000);
      if (i % 5 === 0) await call(leader, 'kv/compaction', { revision: header.revision, physical: true });
    }
    await expect.poll(openViews, slowly).toBe(0);
    const ratio = async () => Number((await status(leader)).dbSize) / Number((await status(healthy)).dbSize);
    await expect.poll(ratio, slowly).toBeLessThan(2);
    expect(await call(leader, 'maintenance/defragment')).not.toHaveProperty('code');
    keepWriting(leader, 1);
    hung.resume();
    await started;
    await expectToCatchUp(hung, leader);
  }, 300_000);
});
