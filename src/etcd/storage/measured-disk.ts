import type { Disk, DiskFile } from '../../platform/disk.ts';
import { Counter, exponentialBounds, type Metrics } from '../../base/metrics.ts';
import type { Platform } from '../../platform/platform.ts';
import { SlowSyncs } from './slow-syncs.ts';

const millisPerSecond = 1000;

/** Wraps a disk to record the WAL metrics: the latency of writes and fsyncs, and the bytes written. */
export function measureDisk(platform: Platform, metrics: Metrics): Disk {
  const { disk, clock } = platform;
  const slowSyncs = new SlowSyncs(platform);
  metrics.gauge(
    'drydock_store_slow_fsync_seconds',
    'Duration of the latest fsync of the last five minutes that took over a second, even if unfinished. 0 if none.',
    () => slowSyncs.recentMillis / millisPerSecond,
  );
  const seconds = metrics.histogram(
    'etcd_disk_wal_fsync_duration_seconds',
    'The latency distributions of fsync called by WAL.',
    exponentialBounds(0.001, 2, 14),
  );
  const writeSeconds = metrics.histogram(
    'etcd_disk_wal_write_duration_seconds',
    'The latency distributions of write called by WAL.',
    exponentialBounds(0.001, 2, 14),
  );
  const written = new Counter();
  // Despite its name, this is a gauge in etcd too.
  metrics.gauge(
    'etcd_disk_wal_write_bytes_total',
    'Total number of bytes written in WAL.',
    () => written.value,
  );
  const measure = (file: DiskFile): DiskFile => ({
    path: file.path,
    size: () => file.size(),
    read: (offset, length) => file.read(offset, length),
    write: async (offset, bytes) => {
      written.add(bytes.length);
      const start = clock.monotonicMillis();
      await file.write(offset, bytes);
      writeSeconds.observe((clock.monotonicMillis() - start) / millisPerSecond);
    },
    truncate: (length) => file.truncate(length),
    sync: async () => {
      const finish = slowSyncs.start(file.path);
      try {
        await file.sync();
      } finally {
        seconds.observe(finish() / millisPerSecond);
      }
    },
    close: () => file.close(),
    [Symbol.asyncDispose]: () => file.close(),
  });
  return {
    open: async (path, access, mode) => measure(await disk.open(path, access, mode)),
    list: (directory) => disk.list(directory),
    exists: (path) => disk.exists(path),
    makeDirectory: (directory) => disk.makeDirectory(directory),
    rename: (from, to) => disk.rename(from, to),
    remove: (path) => disk.remove(path),
    removeTree: (directory) => disk.removeTree(directory),
    syncDirectory: (directory) => disk.syncDirectory(directory),
    lock: (directory) => disk.lock(directory),
  };
}
