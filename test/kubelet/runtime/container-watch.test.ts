import { expect, it, vi } from 'vitest';

import { ContainerWatch } from '../../../src/kubelet/runtime/cri/container-watch.ts';
import { createOsPlatform } from '../../../src/platform/os/os-platform.ts';
import { silent } from '../worlds.ts';

it('continues to list containers and follow events after unexpected exceptions', async () => {
  const [listBug, eventsBug] = [new TypeError('list'), new TypeError('events')];
  const contain = vi.fn();
  const platform = { ...createOsPlatform({ hostname: 'local', logger: silent }), containment: { contain } };
  const client = { watch: vi.fn().mockRejectedValueOnce(eventsBug).mockResolvedValue(false) };
  const table = { refresh: vi.fn().mockRejectedValueOnce(listBug).mockResolvedValue(undefined) };
  const logs = { run: vi.fn() };
  const stop = new AbortController();
  const running = new ContainerWatch(platform, client, table, logs).run(stop.signal);
  await vi
    .waitUntil(() => logs.run.mock.calls.length > 0 && client.watch.mock.calls.length === 2, 20_000)
    .finally(() => stop.abort());
  await running;
  expect(contain.mock.calls.map(([site, error]) => [site, error])).toEqual([
    ['background-task', eventsBug],
    ['background-task', listBug],
  ]);
});
