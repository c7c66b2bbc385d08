/** Runs a local cluster as an ordinary user of a Debian system, whose systemd delegates cgroups of version 2. */
import { execSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { addRelease } from './release.ts';
import { imageDirectory, VirtualMachine } from './virtual-machine.ts';

let vm: VirtualMachine;

const run = (script: string) =>
  vm.run(
    `HOME=/var/tmp PATH=/mnt/release/bin:$PATH KUBECONFIG=/var/tmp/.local/share/drydock/clusters/default/kubeconfig\n${script}`,
    'admin',
  );

beforeAll(async () => {
  vm = new VirtualMachine('local', (directory) => {
    addRelease(join(directory, 'release'));
    execSync('tar -xf *.tar.gz --strip-components=1 && rm *.tar.gz', { cwd: join(directory, 'release') });
    cpSync(join(imageDirectory, 'busybox'), join(directory, 'app/busybox'));
  });
  await vm.boot();
  // Each script is a login of its own.
  await vm.run('loginctl enable-linger admin');
});

afterAll(() => vm?.remove());

it('lacks nothing', async () => {
  const cluster = JSON.parse(await run('drydock local create --servers 1 --agents 1 --timeout 400 --json'));
  expect(cluster).toMatchObject({ mode: 'namespaces', missing: [] });
});

it('runs a pod as another user, with its limits', async () => {
  const container = {
    name: 'c',
    image: 'app:1',
    command: [
      '/busybox',
      'sh',
      '-c',
      '/busybox id -u; /busybox cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/cpu.max',
    ],
    resources: { limits: { cpu: '500m', memory: '64Mi' } },
  };
  const spec = { restartPolicy: 'Never', securityContext: { runAsUser: 101 }, containers: [container] };
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'limited' }, spec };
  const log = await run(`drydock image build /mnt/app --tag app:1 >&2
echo '${JSON.stringify(pod)}' | kubectl create --validate=false -f - >&2
kubectl wait pod limited --for jsonpath={.status.phase}=Succeeded --timeout 120s >&2 || kubectl describe pods
kubectl logs limited`);
  expect(log).toBe(`101\n${64 << 20}\n50000 100000\n`);
});

it('leaves no process, cgroup or file', async () => {
  const left = await run(`drydock local delete >&2
pgrep -a 'drydock|slirp|unshare' || :; find /sys/fs/cgroup -name '*drydock*'; ls -d ~/.local/share/drydock/clusters/*/ || :`);
  expect(left).toBe('');
});
