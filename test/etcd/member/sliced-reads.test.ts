import { expect, it } from 'vitest';

import { awaitRead, SlicedReads } from '../../../src/etcd/member/sliced-reads.ts';
import { noFaultPoints } from '../../../src/platform/fault-points.ts';
import { OsClock } from '../../../src/platform/os/os-clock.ts';

it('postpones only the large reads of a congested call', async () => {
  const reads = new SlicedReads({ clock: new OsClock(), faults: noFaultPoints }, () => undefined);
  const ended: string[] = [];
  const read = (name: string, slices: number, call?: object) =>
    awaitRead(
      { read: reads.run.bind(reads) },
      function* () {
        for (let i = 1; i < slices; i++) yield;
        ended.push(name);
      },
      call,
    );
  const call = { isCongested: true };
  const postponed = read('postponed', 2, call);
  const stopped = read('stopped', 2, { isCongested: true });
  await Promise.all([read('small', 1, call), read('other', 10)]);
  expect(ended).toEqual(['small', 'other']);
  call.isCongested = false;
  await postponed;
  reads.stop();
  await expect(stopped).rejects.toThrow('server stopped');
  expect(ended).toEqual(['small', 'other', 'postponed']);
});
