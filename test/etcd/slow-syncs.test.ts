import { expect, it, vi } from 'vitest';

import { Metrics } from '../../src/base/metrics.ts';
import { measureDisk } from '../../src/etcd/storage/measured-disk.ts';

it('logs a slow fsync, and reports it while it runs and for five minutes after', async () => {
  let now = 0;
  const [synced, metrics, warn] = [Promise.withResolvers(), new Metrics(), vi.fn()];
  const disk = { open: async (path) => ({ path, sync: () => synced.promise }) };
  const platform = { disk, clock: { monotonicMillis: () => now }, logger: { warn } };
  const file = await measureDisk(platform, metrics).open('wal');
  const reportedAt = (millis) => {
    now = millis;
    return Number(/^drydock_store_slow_fsync_seconds (.*)/m.exec(metrics.text())[1]);
  };
  const syncing = file.sync();
  expect([900, 8000].map(reportedAt)).toEqual([0, 8]);
  synced.resolve();
  await syncing;
  await file.sync();
  expect(warn.mock.calls).toEqual([['slow fdatasync', expect.objectContaining({ took: '8s', path: 'wal' })]]);
  expect([307_000, 309_000].map(reportedAt)).toEqual([8, 0]);
});
