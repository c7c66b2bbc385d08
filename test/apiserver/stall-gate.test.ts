import { expect, it, onTestFinished, vi } from 'vitest';

import { StallGate } from '../../src/apiserver/stall-gate.ts';
import { ServerChoice } from '../../src/host/kubeconfig/server-choice.ts';
import { pollStalls } from '../../src/host/store/stall-poller.ts';
import { Harness, pods } from './harness.ts';

it('rejects even cached reads while the member is stalled, and commands choose another server', async () => {
  const servers = [await Harness.start(), await Harness.start()];
  const [first] = servers;
  first.server.stall.set(true);
  expect((await first.get(`${pods}?resourceVersion=0`)).status).toBe(503);
  expect((await first.get('/metrics')).status).toBe(200);
  const http = { request: ({ port }, { path }) => servers[port].respond('GET', path) };
  const choice = new ServerChoice(http, [{ port: 0 }, { port: 1 }]);
  expect((await choice.request(undefined, { path: pods })).status).toBe(200);
  first.server.stall.set(false);
  expect((await first.get(pods)).status).toBe(200);
});

it('disconnects clients at a stall, and again when one has returned', () => {
  const timers = [];
  const disconnect = vi.fn<() => void>();
  const gate = new StallGate({ setTimer: (_, run) => timers.push(run) }, disconnect);
  gate.set(true);
  timers.pop()();
  expect(() => gate.check({ acceptsValues: true }, true, {})).toThrow('stalled');
  expect(timers).toEqual([]);
  expect(() => gate.check({}, true, {})).toThrow('stalled');
  timers.pop()();
  expect(disconnect).toHaveBeenCalledTimes(2);
});

it.each([
  [['b', 'c'], [true]],
  [[], []],
])('reports a blocked store thread with the peers %j as %j', async (peers, expected) => {
  vi.useFakeTimers();
  onTestFinished(() => vi.useRealTimers());
  const [never, responses, seen] = [new Promise(() => {}), [{ peers }], []];
  pollStalls({ contacts: () => responses.pop() ?? never }, never, (isStalled) => seen.push(isStalled));
  await vi.advanceTimersByTimeAsync(10_000);
  expect(seen).toEqual(expected);
});
