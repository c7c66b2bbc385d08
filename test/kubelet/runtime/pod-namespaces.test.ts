import { expect, it } from 'vitest';

import { PodNamespaces } from '../../../src/kubelet/runtime/isolation/pod-namespaces.ts';
import { DiskError } from '../../../src/platform/errors.ts';

it('fails as a start error if an agent with root has made the directory of all pods unreadable', async () => {
  const disk = { exists: (path) => Promise.reject(new DiskError('EACCES', path, `cannot stat ${path}`)) };
  const processes = { spawn: async () => ({ exited: Promise.resolve({ exitCode: 32 }) }) };
  const namespaces = new PodNamespaces({ disk, processes }, '/usr/bin', '/home/user/agent');
  const pod = { namespace: '', name: 'probe', uid: 'probe' };
  // The isolation probe treats this error as a reason to try the next level.
  await expect(namespaces.ensure(pod, undefined)).rejects.toMatchObject({ code: 'StartFailed' });
  await expect(namespaces.remove(pod)).resolves.toBeUndefined();
});
