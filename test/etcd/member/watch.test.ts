import { expect, it } from 'vitest';

import { MemberWatch } from '../../../src/etcd/member/watch.ts';

it('does not deliver later events ahead of a queued progress notification', () => {
  let sink;
  const store = {
    revision: 1,
    watch(_request, given) {
      sink = given;
      return { synced: true };
    },
  };
  const write = () => sink.events([{ modRevision: ++store.revision }]);
  const seen = [];
  const consumer = {
    created() {},
    events: (_events, revision) => seen.push(`events ${revision}`),
    progress: (revision) => seen.push(`progress ${revision}`),
  };
  const watch = new MemberWatch(store, { key: 'k' }, consumer, { startedBatch() {} });
  write();
  watch.requestProgress();
  write();
  watch.flush();
  expect(seen).toEqual(['events 2', 'progress 2', 'events 3']);
});
