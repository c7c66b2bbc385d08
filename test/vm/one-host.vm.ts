/** Follows the one-host tutorial on a whole Debian system, and then does what its administrator would. */
import { once } from 'node:events';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { joinSteps, readSteps } from '../docs/pages.ts';
import { addRelease } from './release.ts';
import { VirtualMachine } from './virtual-machine.ts';
import { addWorkloadFiles, checkWorkload, deployWorkload, logInAndOut, waitForWorkload } from './workload.ts';

const tutorial = readSteps('docs/guides/one-host.md');
let vm: VirtualMachine;
let container: string;

const expectUndisturbed = async () => expect(await checkWorkload(vm)).toBe(container);

async function expectRestarted() {
  await waitForWorkload(vm);
  const previous = container;
  container = await checkWorkload(vm);
  expect(container).not.toBe(previous);
}

/** Runs the commands that `drydock check` prints for a firewall. */
async function openFirewall(name: string) {
  const output = await vm.run('drydock check || :');
  expect(output).toContain(`${name} drops`);
  const commands = [...output.matchAll(/run `((?:ufw|firewall-cmd) [^`]+)`/g)].flatMap(([, line]) =>
    line.split(' && '),
  );
  // Each takes seconds under emulation, so a repeated one runs only in its last place.
  await vm.run(commands.filter((command, i) => i === commands.lastIndexOf(command)).join('\n'));
  expect(await vm.run('drydock check')).not.toContain(`${name} drops`);
  const socket = connect({ ...vm.endpointOf('api'), rejectUnauthorized: false });
  await once(socket, 'secureConnect');
  socket.destroy();
}

beforeAll(async () => {
  vm = new VirtualMachine('one-host', (directory) => {
    addRelease(join(directory, 'release'));
    addWorkloadFiles(directory);
  });
  await vm.boot();
});

afterAll(() => vm?.remove());

it('follows the tutorial', async () => {
  expect(await vm.run(`cd /mnt/release\n${joinSteps(tutorial.slice(0, -1))}`)).toMatch(/^hello$/m);
  await vm.run('kubectl delete deployment hello');
});

it('runs an image from a registry', async () => {
  await deployWorkload(vm);
  container = await checkWorkload(vm);
});

it('kills a container that exceeds its memory limit, although the host has swap', async () => {
  const command = ['dd', 'if=/dev/zero', 'of=/dev/null', 'bs=64M', 'count=1'];
  const resources = { limits: { memory: '24Mi' } };
  const overrides = JSON.stringify({ spec: { containers: [{ name: 'oom', command, resources }] } });
  await vm.run(`grep vdc /proc/swaps
kubectl run oom --image 127.0.0.1:5000/busybox:1 --restart Never --override-type strategic --overrides '${overrides}'
kubectl wait pod/oom --timeout 2m --for 'jsonpath={.status.containerStatuses[0].state.terminated.reason}=OOMKilled'
kubectl delete pod oom`);
  await expectUndisturbed();
});

it('survives a logout', async () => {
  await logInAndOut(vm);
  await expectUndisturbed();
});

it('survives the cleaning of temporary files and caches', async () => {
  await vm.run(`touch /tmp/old
printf 'e %s - - - 0\\n' /tmp /var/tmp /dev/shm /var/cache /root/.cache | systemd-tmpfiles --clean -
[ ! -e /tmp/old ]
kubectl exec web-0 -c web -- true`);
  await expectUndisturbed();
});

it('survives ufw', async () => {
  await vm.run('ufw allow 22/tcp; ufw --force enable');
  await openFirewall('ufw');
  await expectUndisturbed();
  await vm.run('ufw reload');
  await expectUndisturbed();
  await vm.run('ufw disable');
});

// firewalld stays on for the remaining tests.
it('survives firewalld', async () => {
  await vm.run('systemctl enable --now firewalld; retry firewall-cmd --state');
  await openFirewall('firewalld');
  await expectUndisturbed();
  await vm.run('firewall-cmd --reload');
  await expectUndisturbed();
});

it('restores its rules and its kernel settings', async () => {
  await vm.run(`systemctl restart systemd-networkd
nft flush ruleset
sysctl net.ipv4.ip_forward=0
retry grep 1 /proc/sys/net/ipv4/ip_forward
retry sh -c 'nft list tables | grep network-policy'`);
  await waitForWorkload(vm);
  await expectUndisturbed();
});

it('survives a restart of its unit', async () => {
  await vm.run(
    'systemctl daemon-reload; systemctl restart drydock-server; retry kubectl exec web-0 -c web -- true',
  );
  await expectUndisturbed();
});

it('starts a container after its AppArmor profile was unloaded', async () => {
  expect(await vm.run('aa-remove-unknown')).toContain('drydock-default');
  await vm.run('kubectl delete pod web-0');
  await expectRestarted();
});

it('serves DNS to stopping pods in a reboot, and starts them again', async () => {
  await vm.run(`kubectl exec web-0 -c web -- sh -c ': >/data/last-lookup'`);
  await vm.reboot();
  await expectRestarted();
  const lookup = await vm.run('retry kubectl exec web-0 -c web -- cat /data/last-lookup');
  expect(lookup).toMatch(/Name:\s+kubernetes.default.svc.cluster.local\nAddress/);
});

it('survives a power cut', async () => {
  await vm.run('kubectl create configmap acknowledged');
  await vm.cutPower();
  await vm.boot();
  await expectRestarted();
  await vm.run('kubectl get configmap acknowledged; retry drydock status');
});

it('leaves only the data of volumes and backups when it is uninstalled', async () => {
  expect(await vm.run(joinSteps(tutorial.slice(-1)))).toMatch(
    /^kept .*server-token.*\/var\/lib\/drydock\/volumes$/m,
  );
  expect(await vm.run('cd /var/lib/drydock; ls; cat volumes/*/file')).toBe('server\nvolumes\ndurable\n');
  const state = await vm.run(`cat /proc/mounts /sys/kernel/security/apparmor/profiles
ip -brief link; ip netns; nft list tables; ps -eo comm
find /run/drydock* ! -type d; ls -I drydock /var/lib
ls /sys/fs/cgroup /dev/shm /usr/local/lib /usr/local/bin /etc/systemd/system`);
  expect(state.match(/^.*(drydock|kube|network-policy|veth|httpd|runc).*/gm)).toBeNull();
});
