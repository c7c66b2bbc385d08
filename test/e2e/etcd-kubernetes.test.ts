import { afterAll, beforeAll, expect, it } from 'vitest';

import { Side } from '../etcd/differential/side.ts';
import { describeFlavours } from './etcd-flavours.ts';
import { eventually } from './etcd-tools.ts';

/** Tests what kube-apiserver's storage layer needs, and test/etcd/differential cannot compare with etcd. */

const pods = { key: '/registry/pods/', range_end: '/registry/pods0' };
const keys = ['a', 'b', 'c'].map((name) => pods.key + name);

describeFlavours('%s as the store of Kubernetes', {}, (flavour) => {
  let side: Side;

  beforeAll(async () => {
    side = await Side.start({ flavour, flags: ['--experimental-watch-progress-notify-interval=1s'] });
    for (const key of keys) await side.unary({ call: 'KV.Put', request: { key, value: 'v' } });
  });

  afterAll(() => side?.close());

  it('reports progress periodically to a watch that requires a leader', async () => {
    side.open('watch', 'Watch.Watch', undefined, { hasleader: 'true' });
    side.send('watch', { create_request: { ...pods, prev_kv: true, progress_notify: true } });
    const { messages } = side.streams.get('watch')!;
    await eventually('progress', async () => expect(messages.length).toBeGreaterThanOrEqual(3));
    for (const message of messages) {
      expect(message).toMatchObject({ header: { revision: keys.length + 1 } });
      expect(message).not.toHaveProperty('events');
    }
  });

  it('reports a version that supports progress requests', async () => {
    const { ok } = await side.unary({ call: 'Maintenance.Status' });
    const [major, minor, patch] = ok.version.split('.').map(Number);
    expect(major * 1e6 + minor * 1e3 + patch).toBeGreaterThanOrEqual(3_005_013);
  });

  // Kubernetes 1.37 tries RangeStream first and falls back to Range, because etcd 3.5 lacks it.
  if (flavour === 'drydock') {
    it('streams a range', async () => {
      side.open('list', 'KV.RangeStream');
      side.send('list', pods);
      side.halfClose('list');
      const stream = side.streams.get('list')!;
      await eventually('the end of the stream', async () => expect(stream.ended).toMatchObject({ code: 0 }));
      const kvs = stream.messages.flatMap((message) => message.range_response.kvs ?? []);
      expect(kvs.map(({ key }) => key)).toEqual(keys);
    });
  }
});
