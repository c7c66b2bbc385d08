import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { Metrics } from '../../../src/base/metrics.ts';
import { UserError } from '../../../src/base/user-error.ts';
import { SnapshotBucket } from '../../../src/host/backup/snapshot-bucket.ts';
import { requireSpace } from '../../../src/host/backup/snapshot-directory.ts';
import { SnapshotKeeper } from '../../../src/host/backup/snapshot-keeper.ts';
import { formatSnapshotName, parseSnapshotName } from '../../../src/cluster/backup/snapshot-names.ts';
import { runSchedule } from '../../../src/host/backup/snapshot-schedule.ts';
import { ManualClock, testPlatform } from '../../apiserver/test-platform.ts';
import { scratch } from './fixtures.ts';
import { OsDisk } from '../../../src/platform/os/disk/os-disk.ts';

const [minute, hour] = [60_000, 3_600_000];
const startMillis = new ManualClock().wallMillis();
const owner = { server: 'h1', cluster: '0123abcd' };
const intact = Buffer.concat([Buffer.from('data'), createHash('sha256').update('data').digest()]);
const nameAt = (hours, other = {}) =>
  formatSnapshotName({ ...owner, kind: 'scheduled', timeMillis: startMillis + hours * hour, ...other });

/** Runs an hourly schedule with a retention of 3, in a directory that has `files`. */
async function start(files, s3) {
  const directory = scratch();
  for (const [name, content] of Object.entries(files)) writeFileSync(join(directory, name), content);
  const platform = { ...testPlatform(), disk: new OsDisk(), metrics: new Metrics() };
  const sleep = vi.spyOn(platform.clock, 'sleep');
  const state = { isBroken: false };
  async function take(path) {
    writeFileSync(path, intact);
    await state.gate;
    if (state.isBroken) throw new UserError('verification failed');
    return intact.length;
  }
  const keeper = new SnapshotKeeper(platform, {
    schedule: '@every 1h',
    retention: 3,
    directory,
    owner,
    take,
    s3,
  });
  const stop = new AbortController();
  const running = keeper.run(stop.signal);
  onTestFinished(() => (stop.abort(), running));
  // The keeper sleeps whenever it has finished its work on the disk.
  const idle = () =>
    vi.waitFor(() => expect(sleep.mock.settledResults.at(-1)?.type).toBe('incomplete'), {
      interval: 1,
      timeout: 20_000,
    });
  async function advance(millis) {
    for (let left = millis; left > 0; left -= minute / 2) {
      await idle();
      await platform.clock.advance(minute / 2);
    }
    await idle();
  }
  return {
    keeper,
    state,
    clock: platform.clock,
    advance,
    directory,
    metrics: platform.metrics,
    names: () => readdirSync(directory).toSorted(),
  };
}

describe('scheduled snapshots', () => {
  it("delete only this server's oldest scheduled snapshots", async () => {
    const others = [
      nameAt(-9, { server: 'h1-b' }),
      nameAt(-9, { cluster: 'ffffffff' }),
      nameAt(-9, { kind: 'on-demand' }),
      `${nameAt(-9)}.bak`,
      `${nameAt(-9, { server: 'h2' })}.part`,
      'notes.txt',
    ];
    const own = [nameAt(-2), nameAt(-1), nameAt(0), `${nameAt(-3)}.part`];
    const { advance, names, directory } = await start(
      Object.fromEntries([...others, ...own].map((name) => [name, intact])),
    );
    mkdirSync(join(directory, nameAt(-8)));
    await advance(hour);
    expect(names()).toEqual([...others, nameAt(-8), nameAt(-1), nameAt(0), nameAt(1)].toSorted());
  });

  it('are reported as failing while an attempt hangs', async () => {
    const { advance, state, keeper, clock, names } = await start({});
    let release;
    state.gate = new Promise((resolve) => (release = resolve));
    await advance(hour - minute);
    await clock.advance(minute);
    await vi.waitFor(() => expect(names()).toHaveLength(1));
    await clock.advance(14 * minute);
    expect(keeper.status().failures).toEqual([]);
    await clock.advance(minute);
    const { failures } = keeper.status();
    release();
    expect(failures).toMatchObject([{ problem: 'it has not finished within 15 minutes' }]);
    await vi.waitFor(() => expect(keeper.status().failures).toEqual([]));
  });

  it('do not count a damaged snapshot, or one from the future, towards the retention', async () => {
    const { advance, names } = await start({
      [nameAt(-3)]: intact,
      [nameAt(-2)]: intact,
      [nameAt(-1)]: intact,
      [nameAt(0)]: intact.subarray(1),
      [nameAt(9000)]: intact,
    });
    await advance(hour);
    expect(names()).toEqual([-2, -1, 0, 1].map((hours) => nameAt(hours)));
  });

  it('report a failure, delete nothing, and retry it', async () => {
    const existing = [-3, -2, -1, 0].map((hours) => nameAt(hours));
    const { keeper, state, advance, names, metrics } = await start(
      Object.fromEntries(existing.map((name) => [name, intact])),
    );
    state.isBroken = true;
    await advance(hour);
    expect(names()).toEqual(existing);
    expect(keeper.status()).toMatchObject({
      lastSnapshot: new Date(startMillis).toISOString(),
      failures: [{ destination: 'local', problem: 'verification failed' }],
    });
    expect(metrics.text()).toContain('drydock_snapshot_last_attempt_failed{destination="local"} 1');
    state.isBroken = false;
    await advance(minute);
    expect(names()).toEqual([nameAt(-1), nameAt(0), nameAt(1 + 1 / 120)]);
    expect(keeper.status().failures).toEqual([]);
    expect(metrics.text()).toContain('drydock_snapshot_last_attempt_failed{destination="local"} 0');
  });

  it('are not written if the disk would be too full', async () => {
    await expect(requireSpace(scratch(), 2 ** 52)).rejects.toThrow(
      /^not enough space in .*--etcd-snapshot-dir$/,
    );
  });
});

describe('the bucket after a restart', () => {
  const eventually = (read) => expect.poll(read, { timeout: 20_000 });
  const stored = (hours) => ({
    ...parseSnapshotName(nameAt(hours)),
    name: nameAt(hours),
    bytes: intact.length,
  });
  const secondsAt = (hours) => (startMillis + hours * hour) / 1000;

  async function restart(content, list) {
    const uploaded = [];
    const bucket = { list, upload: async ({ name }) => uploaded.push(name), prune: async () => [] };
    const open = vi.spyOn(SnapshotBucket, 'open').mockResolvedValue(bucket);
    onTestFinished(() => open.mockRestore());
    const started = await start({ [nameAt(0)]: content }, {});
    const gauge = (name) =>
      Number(new RegExp(`${name}{destination="s3"} (.+)`).exec(started.metrics.text())?.[1]);
    const gauges = () => [gauge('last_attempt_failed'), gauge('last_success_timestamp_seconds')];
    return { ...started, bucket, uploaded, gauges };
  }

  it('has both series while it fails, and then gets the missing snapshot and later ones', async () => {
    const { bucket, uploaded, gauges, clock } = await restart(intact, () =>
      Promise.reject(new UserError('denied')),
    );
    await eventually(gauges).toEqual([1, 0]);
    bucket.list = async () => [stored(-30)];
    await clock.advance(minute);
    await eventually(gauges).toEqual([0, secondsAt(0)]);
    expect(uploaded).toEqual([nameAt(0)]);
    await clock.advance(hour - minute);
    await eventually(() => uploaded).toEqual([nameAt(0), nameAt(1)]);
  });

  it.each([
    ['that it has', intact, 0, 0],
    ['that is damaged', intact.subarray(1), -30, 1],
  ])('does not get a snapshot %s', async (_, content, hours, failed) => {
    const { uploaded, gauges } = await restart(content, async () => [stored(hours)]);
    await eventually(gauges).toEqual([failed, secondsAt(hours)]);
    expect(uploaded).toEqual([]);
  });

  it('does not delay local snapshots while it hangs', async () => {
    let respond;
    const { advance, names } = await restart(intact, () => new Promise((resolve) => (respond = resolve)));
    await advance(hour);
    expect(names()).toEqual([nameAt(0), nameAt(1)]);
    respond([]);
  });
});

it('on-demand snapshots in the same second get different names, and only a few may wait', async () => {
  const { keeper, names } = await start({});
  const results = await Promise.allSettled(Array.from({ length: 5 }, () => keeper.saveOnDemand()));
  expect(results.map(({ reason }) => reason?.message).filter(Boolean)).toEqual([
    '4 snapshots are in progress: try again later',
  ]);
  expect(names()).toHaveLength(4);
});

describe('the schedule', () => {
  /** Returns the minutes after the start, which is at 08:00 UTC, of each run and retry in 17 hours. */
  async function timesOf(lastMillis, results = []) {
    const clock = new ManualClock();
    const times = [];
    let isSaved = true;
    const record = async () => {
      times.push(`${isSaved ? 'run' : 'retry'} ${(clock.wallMillis() - startMillis) / minute}`);
      isSaved = results.shift() ?? true;
      return isSaved;
    };
    const stop = new AbortController();
    void runSchedule(clock, 'CRON_TZ=UTC 0 */12 * * *', lastMillis, record, stop.signal);
    await clock.advance(17 * hour);
    stop.abort();
    return times;
  }

  it('runs at its times', async () => {
    expect(await timesOf(undefined)).toEqual(['run 240', 'run 960']);
    expect(await timesOf(startMillis - 8 * hour)).toEqual(['run 240', 'run 960']);
  });

  it('makes up once for the times that the server has missed', async () => {
    expect(await timesOf(startMillis - 100 * hour)).toEqual(['run 1', 'run 240', 'run 960']);
  });

  it('retries with backoff', async () => {
    expect(await timesOf(undefined, [false, false])).toEqual([
      'run 240',
      'retry 240.5',
      'retry 241.5',
      'run 960',
    ]);
  });
});
