import { expect, it, vi } from 'vitest';

import { OpenViews } from '../../../src/etcd/member/open-views.ts';
import { MemoryBackend } from '../../../src/mvcc/memory-backend.ts';

const mebibyte = 1024 * 1024;

function open() {
  const data = new MemoryBackend();
  for (const name of ['a', 'b']) data.setValue(name, Uint8Array.of(1));
  data.commit();
  const rewrite = vi.fn(async () => {});
  const backend = { fileBytes: mebibyte, liveBytes: mebibyte, view: () => data.view(), rewrite };
  const views = new OpenViews({
    metrics: { countView: (view) => view },
    options: { tickMillis: 1000 },
    platform: { logger: { warn() {} } },
  } as never);
  const wait = (seconds: number) => {
    for (let i = 0; i < seconds; i++) views.tick();
  };
  return { backend, views, view: views.open(backend as never), wait };
}

it('keeps a view that is read, and fails every read once it was idle too long', () => {
  const { backend, views, view, wait } = open();
  const values = view.values('')[Symbol.iterator]();
  wait(30);
  values.next();
  wait(30);
  expect(views.size).toBe(1);
  wait(1);
  expect(views.size).toBe(0);
  for (const read of [() => values.next(), () => view.value('a'), () => view.scan(0, 9, () => true)])
    expect(read).toThrow('it was not read for 30 s');
  expect(backend.rewrite).not.toHaveBeenCalled();
});

it('revokes a view that makes the file grow, and returns the space', () => {
  const { backend, views, view, wait } = open();
  backend.fileBytes = backend.liveBytes = 300 * mebibyte;
  wait(1);
  expect(views.size).toBe(1);
  backend.fileBytes = 600 * mebibyte;
  wait(1);
  expect(() => view.value('a')).toThrow('too slowly');
  expect(backend.rewrite).toHaveBeenCalledOnce();
});
