import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import type { ApiObject } from '../../../src/api/types/meta.ts';
import { CacheEvent } from '../../../src/apiserver/watch/cache-event.ts';
import { CacheListeners } from '../../../src/apiserver/watch/cache-listeners.ts';
import { EncodedObject } from '../../../src/apiserver/serialization/encoded-object.ts';
import { ValueCodec } from '../../../src/apiserver/storage/stored-value.ts';

const read = (object: ApiObject): string => object.metadata.labels?.['node'] ?? '';

const codec = new ValueCodec({}, 'application/json');

function podOn(node: string): EncodedObject {
  const value = codec.encode({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'pod', uid: 'u', resourceVersion: '1', creationTimestamp: '', labels: { node } },
  } as ApiObject);
  return new EncodedObject(codec, '/registry/pods/default/p', value, 1);
}

const node = fc.constantFrom('', 'a', 'b', 'c');
const state = fc.option(node.map(podOn), { nil: undefined });
const change = fc
  .tuple(state, state)
  .filter(([current, previous]) => current !== undefined || previous !== undefined);

describe('watch cache listeners', () => {
  it('with a pin receive exactly the changes that their selector would show', async () => {
    await fc.assert(
      fc.property(fc.array(change, { maxLength: 20 }), node, (changes, value) => {
        const listeners = new CacheListeners();
        const events = changes.map(([current, previous], i) => new CacheEvent(i + 1, current, previous));
        const seenBy = (received: readonly CacheEvent[]): unknown[] =>
          received.flatMap((event) => event.seenThrough((object) => read(object) === value) ?? []);
        const received: CacheEvent[] = [];
        const pinned = { changed: (event: CacheEvent) => void received.push(event), ended: () => {} };
        listeners.add(pinned, { field: 'node', value, read });
        for (const event of events) listeners.notify(event);
        expect(seenBy(received)).toEqual(seenBy(events));
        expect(received).toHaveLength(seenBy(received).length);
      }),
    );
  });

  it('receive nothing after removal, and are ended only once', () => {
    const listeners = new CacheListeners();
    const received: string[] = [];
    const named = (name: string) => ({
      changed: () => void received.push(`${name} changed`),
      ended: (why: string) => void received.push(`${name} ${why}`),
    });
    const removeA = listeners.add(named('a'), { field: 'node', value: 'a', read });
    listeners.add(named('second a'), { field: 'node', value: 'a', read });
    const removeAll = listeners.add(named('all'));
    removeA();
    listeners.notify(new CacheEvent(1, podOn('a'), podOn('b')));
    expect(received).toEqual(['all changed', 'second a changed']);
    removeAll();
    listeners.end('expired');
    listeners.end('stopped');
    listeners.notify(new CacheEvent(2, podOn('a'), undefined));
    expect(received).toEqual(['all changed', 'second a changed', 'second a expired']);
  });
});
