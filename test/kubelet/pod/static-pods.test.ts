import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { checkStaticPod } from '../../../src/kubelet/pod/static-pod-validation.ts';
import { StaticPods } from '../../../src/kubelet/pod/static-pods.ts';
import { createOsPlatform } from '../../../src/platform/os/os-platform.ts';

const manifestOf = (name: string): string =>
  `{apiVersion: v1, kind: Pod, metadata: {name: ${name}}, spec: {containers: [{name: a, image: a, args: [Zürich]}]}}`;

it('reads a manifest in UTF-16, and reports one with invalid bytes instead of running it', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-static-pods-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'a.yaml'), `\uFEFF${manifestOf('a')}`, 'utf16le');
  writeFileSync(join(directory, 'b.yaml'), manifestOf('b'), 'latin1');
  const problems = [];
  const logger = { warn: (_, { problem }) => problems.push(problem) };
  const pods = new StaticPods(
    { ...createOsPlatform({ hostname: 'node' }), logger },
    { directory, nodeName: 'node', check: async (manifest) => checkStaticPod(manifest) },
  );
  await pods.read();
  expect(pods.list()).toMatchObject([
    { metadata: { name: 'a-node' }, spec: { containers: [{ args: ['Zürich'] }] } },
  ]);
  expect(problems).toEqual([expect.stringContaining('b.yaml: it is not valid UTF-8')]);
});
