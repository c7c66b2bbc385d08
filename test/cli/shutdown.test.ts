import { afterEach, beforeEach, expect, it, vi } from 'vitest';

import { runUntilSignal } from '../../src/host/component.ts';

let exit;
let listenersBefore;
beforeEach(() => {
  vi.useFakeTimers();
  exit = vi.spyOn(process, 'exit').mockImplementation(() => {});
  vi.spyOn(process.stderr, 'write').mockImplementation(() => true);
  listenersBefore = process.listeners('SIGHUP');
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

it.each([0, 30_000])('exits when a shutdown hangs for a minute and %i ms of extension', async (extension) => {
  let release;
  const running = runUntilSignal((_, extendShutdown) => {
    extendShutdown(extension);
    return new Promise((resolve) => (release = resolve));
  });
  process.listeners('SIGHUP').find((listener) => !listenersBefore.includes(listener))();
  vi.advanceTimersByTime(59_999 + extension);
  expect(exit).not.toHaveBeenCalled();
  vi.advanceTimersByTime(1);
  expect(exit).toHaveBeenCalledWith(1);
  // If the exit itself hangs, only the default action of a signal can end the process.
  expect(process.listeners('SIGHUP')).toEqual(listenersBefore);
  release();
  await running;
});
