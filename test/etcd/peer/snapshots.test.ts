import { expect, it, vi } from 'vitest';

import { emptyBytes } from '../../../src/base/bytes.ts';
import { Snapshots } from '../../../src/etcd/peer/snapshots.ts';
import { MemoryBackend } from '../../../src/mvcc/memory-backend.ts';
import { noFaultPoints } from '../../../src/platform/fault-points.ts';
import { emptySnapshot } from '../../../src/raft/storage.ts';

const writes = { started: 0, finished: 0 };

it.each([
  [5, 0],
  [6, 0],
  [7, 1],
])('at applied index 6, confirms a snapshot at %i and opens %i backends', async (index, opened) => {
  const open = vi.fn(async () => new MemoryBackend());
  const [received, send] = [vi.fn(), vi.fn()];
  const platform = { faults: noFaultPoints };
  const options = { platform, appliedIndex: () => 6, installing: () => false, open, received, writes };
  const events = new Snapshots(options as never).receive({ send } as never);
  const snapshot = { metadata: { ...emptySnapshot.metadata, index, term: 1 }, data: emptyBytes };
  const message = { type: 'MsgSnap', from: 'a', to: 'b', term: 1, snapshot };
  events.message({ type: 'begin', message });
  events.message({ type: 'end', count: 0, crc: 0 });
  await vi.waitFor(() => expect(received).toHaveBeenCalledExactlyOnceWith(message));
  expect(send).toHaveBeenCalledExactlyOnceWith({ type: 'received' });
  expect(open).toHaveBeenCalledTimes(opened);
});

it.each([
  [1, false],
  [2, false],
  [3, true],
])('during a stalled transfer of term 2, accepts a retried one of term %i: %s', async (term, accepted) => {
  const open = vi.fn(async () => new MemoryBackend());
  const platform = { faults: noFaultPoints, logger: { warn() {} } };
  const snapshots = new Snapshots({
    platform,
    appliedIndex: () => 0,
    installing: () => false,
    open,
    writes,
  } as never);
  const snapshot = { metadata: { ...emptySnapshot.metadata, index: 7, term: 1 }, data: emptyBytes };
  for (const each of [2, term, term]) {
    const events = snapshots.receive({ send() {}, close: () => events.closed('closed') } as never);
    events.message({ type: 'begin', message: { type: 'MsgSnap', from: 'a', to: 'b', term: each, snapshot } });
    await new Promise(setImmediate);
  }
  expect(open).toHaveBeenCalledTimes(accepted ? 2 : 1);
});

it('opens no backend for a snapshot while an earlier one waits to be installed', async () => {
  const open = vi.fn(async () => new MemoryBackend());
  const send = vi.fn();
  const platform = { faults: noFaultPoints, logger: { warn() {} } };
  const snapshots = new Snapshots({
    platform,
    appliedIndex: () => 0,
    installing: () => true,
    open,
    writes,
  } as never);
  const snapshot = { metadata: { ...emptySnapshot.metadata, index: 7, term: 1 }, data: emptyBytes };
  const events = snapshots.receive({ send } as never);
  events.message({ type: 'begin', message: { type: 'MsgSnap', from: 'a', to: 'b', term: 1, snapshot } });
  await new Promise(setImmediate);
  expect(open).not.toHaveBeenCalled();
  expect(send).toHaveBeenCalledExactlyOnceWith(expect.objectContaining({ type: 'refused' }));
});
