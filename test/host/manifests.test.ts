import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { runManifestLoop } from '../../src/host/server/manifests.ts';
import { eventually } from '../e2e/live-cluster.ts';
import { fakeCluster } from '../cluster/fake-cluster.ts';

it('contains an exception for one manifest and applies the next', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-manifests-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  // stat fails with ELOOP.
  symlinkSync('a.yaml', join(directory, 'a.yaml'));
  writeFileSync(join(directory, 'b.yaml'), '{apiVersion: v1, kind: ConfigMap, metadata: {name: b}}');
  const { platform, server, client } = fakeCluster();
  const [contained, patched] = [[], []];
  const containment = { contain: (_site, _error, { path }) => contained.push(path) };
  server.intercept = ({ method, path }) => void (method === 'PATCH' && patched.push(path));
  const stop = new AbortController();
  const running = runManifestLoop(
    { clock: platform.clock, logger: platform.logger, containment },
    client,
    directory,
    stop.signal,
  );
  await eventually('b.yaml is applied', 5000, () => patched.length > 0);
  stop.abort();
  await running;
  expect(contained).toEqual([join(directory, 'a.yaml')]);
  expect(patched[0]).toContain('/configmaps/b');
});
