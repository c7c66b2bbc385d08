import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { DiskQueue } from '../../../src/etcd/storage/disk-queue.ts';

const turn = () => new Promise((resolve) => setImmediate(resolve));

const step = fc.constantFrom('append', 'commit-only', 'snapshot', 'sync-ends', 'write-when-written');

it('passes writes to the log and reports them in order, and starts none during a snapshot', async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 8, maxLength: 30 }), async (steps) => {
      const [started, written, syncs] = [[], [], []];
      let [count, followUps, isInstalling, overlaps] = [0, 0, false, 0];
      const start = (term, mustSync) => {
        started.push(term);
        if (isInstalling) overlaps++;
        return mustSync ? new Promise((resolve) => syncs.push(resolve)) : Promise.resolve();
      };
      const write = (fields) => queue.write({ entries: [], hardState: { term: count++ }, ...fields }, {});
      const queue = new DiskQueue({
        log: { append: (_entries, { term }, mustSync) => start(term, mustSync) },
        async install(_snapshot, { hardState }) {
          const done = start(hardState.term, true);
          isInstalling = true;
          await done;
          isInstalling = false;
        },
        written({ hardState }) {
          written.push(hardState.term);
          if (followUps === 0) return;
          followUps--;
          write({ mustSync: true });
        },
        failed: expect.unreachable,
      });
      for (const one of steps) {
        if (one === 'sync-ends') syncs.shift()?.();
        else if (one === 'write-when-written') followUps++;
        else write({ mustSync: one !== 'commit-only', snapshot: one === 'snapshot' ? {} : undefined });
        await turn();
      }
      while (syncs.length > 0) {
        syncs.shift()();
        await turn();
      }
      const all = Array.from({ length: count }, (_, term) => term);
      expect({ started, written, overlaps }).toEqual({ started: all, written: all, overlaps: 0 });
    }),
  );
});
