/** Deploys workload.yaml on a virtual machine, and checks that its pod has its files, its limits and its network. */
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';

import { tar } from '../kubelet/runtime/image-archive.ts';
import { storeImage } from '../kubelet/runtime/real-registry.ts';
import { arch, imageDirectory, type VirtualMachine } from './virtual-machine.ts';

const applets = 'awk cat dd head httpd nc nslookup sh sleep sync tee timeout true wget'.split(' ');

const expectedReport = {
  '/secret/password': 'example',
  '/sub-path': 'example',
  '/memory/file': 'written',
  '/disk/file': 'written',
  '/dev/shm/file': 'written',
  '/data/file': 'durable',
  '/sys/fs/cgroup/memory.max': String(64 << 20),
  '/sys/fs/cgroup/memory.swap.max': '0',
  '/sys/fs/cgroup/cpu.max': '50000 100000',
  '/proc/self/attr/current': 'drydock-default (enforce)',
  token: 'eyJ',
  seccomp: '2',
  api: 'connected',
  allowed: 'peer-0',
  denied: '',
};

/** Adds the manifest, and the image that the guest's registry serves. */
export function addWorkloadFiles(directory: string): void {
  cpSync(join(import.meta.dirname, 'workload.yaml'), join(directory, 'workload.yaml'));
  const layer = tar([
    { path: 'tmp/', mode: 0o1777 },
    { path: 'bin/' },
    { path: 'bin/busybox', bytes: readFileSync(join(imageDirectory, 'busybox')) },
    ...applets.map((applet) => ({ path: `bin/${applet}`, link: 'busybox' })),
  ]);
  storeImage(directory, 'busybox', layer, arch === 'x64' ? 'amd64' : arch);
}

export async function deployWorkload(vm: VirtualMachine): Promise<void> {
  await vm.run('kubectl create --validate=false -f /mnt/workload.yaml');
  await waitForWorkload(vm);
  await vm.run(`kubectl exec web-0 -c web -- sh -c 'echo durable >/data/file && sync'`);
}

export async function waitForWorkload(vm: VirtualMachine): Promise<void> {
  await vm.run(`responds() { curl -s -m 10 http://10.0.2.15:30080/cgi-bin/report | grep allowed=peer-0; }
retry responds || { kubectl describe pods; false; }`);
}

/** Requests the pod's report from outside the host, once. Returns an ID that changes when its container restarts. */
export async function checkWorkload(vm: VirtualMachine): Promise<string> {
  const { host, port } = vm.endpointOf('nodePort');
  const response = await fetch(`http://${host}:${port}/cgi-bin/report`);
  const lines = (await response.text()).trim().split('\n');
  const { '/tmp/container': container, ...report } = Object.fromEntries(lines.map((line) => line.split('=')));
  expect(report).toEqual(expectedReport);
  expect(container).toHaveLength(36);
  return container;
}

/** Logs in and out as the user with the pod's UID, and waits until logind has deleted that user's shared memory. */
export async function logInAndOut(vm: VirtualMachine): Promise<void> {
  await vm.run('touch /dev/shm/of-admin', 'admin');
  await vm.run('retry test ! -e /dev/shm/of-admin; sleep 1');
}
