import { spawnSync } from 'node:child_process';

import { expect, it } from 'vitest';

import { scriptHelpers } from '../../../src/kubelet/runtime/isolation/container-script.ts';
import { PodNamespaces } from '../../../src/kubelet/runtime/isolation/pod-namespaces.ts';
import { DiskError } from '../../../src/platform/errors.ts';
import { isRoot } from '../../requirements.ts';

it('fails as a start error if an agent with root has made the directory of all pods unreadable', async () => {
  const disk = { exists: (path) => Promise.reject(new DiskError('EACCES', path, `cannot stat ${path}`)) };
  const namespaces = new PodNamespaces({ disk }, '/usr/bin', '/home/user/agent');
  const pod = { namespace: '', name: 'probe', uid: 'probe' };
  const { setUpScript } = await namespaces.prepare(pod, undefined);
  const { stdout } = spawnSync('sh', ['-c', `exec 3>&1\n${scriptHelpers}\n${setUpScript}`], {
    encoding: 'utf8',
    ...(isRoot && { uid: 65_534, gid: 65_534 }),
  });
  // The isolation probe treats this report as a reason to try the next level.
  expect(stdout).toMatch(/^failed .*\/run\/drydock/);
  await expect(namespaces.remove(pod)).resolves.toBeUndefined();
});
