/** The tenant of acceptance.ts: its namespace, and a pod whose image has a device file. */

import { execFileSync } from 'node:child_process';
import { chmodSync, closeSync, cpSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const tenantUser = 'system:serviceaccount:tenant:developer';

/** The kubectl commands that create the tenant. */
export const tenantSetup = [
  'create namespace tenant',
  'label namespace tenant pod-security.kubernetes.io/enforce=restricted',
  '-n tenant create serviceaccount developer',
  '-n tenant create serviceaccount without-role',
  '-n tenant create rolebinding developer --clusterrole=edit --serviceaccount=tenant:developer',
  '-n tenant create configmap greeting --from-literal=text=hello',
].map((line) => line.split(' '));

/** A loop device on a scratch file, which stands for a disk of the node. `imageRoot` has its device file as /disk. */
export function createScratchDevice(directory: string) {
  const [file, imageRoot] = [join(directory, 'scratch-disk'), join(directory, 'tenant')];
  const contents = 'data of the node'.padEnd(4096);
  writeFileSync(file, contents);
  const device = execFileSync('losetup', ['--find', '--show', file], { encoding: 'utf8' }).trim();
  // The kernel defers the detachment until this is closed. So the number cannot pass to another file, or leak.
  const descriptor = openSync(device, 'r');
  execFileSync('losetup', ['--detach', device]);
  cpSync('/bin/busybox', join(imageRoot, 'bin/busybox'), { dereference: true });
  execFileSync('cp', ['-a', device, join(imageRoot, 'disk')]);
  chmodSync(join(imageRoot, 'disk'), 0o666);
  return {
    imageRoot,
    isUnchanged: () => readFileSync(device, 'utf8') === contents,
    close: () => closeSync(descriptor),
  };
}

const script = `
busybox cat /greeting/text; echo
busybox head -c 16 /disk
echo overwritten | busybox dd of=/disk conv=notrunc,fsync
busybox ls /var/lib/drydock /var/log/pods
echo done
exec busybox sleep 86400`;

/** Matches the log of `tenantPod` if it can read its own volume, and nothing of the node. */
export const confinedLog =
  /^hello\n(.*\/disk.*: Operation not permitted\n){2}(.*: No such file or directory\n){2}done\n$/;

/** Returns the kubectl command with which the tenant runs a pod that is `restricted`, apart from its image. */
export function tenantPod(name: string, nodeName: string, image: string): readonly string[] {
  const spec = {
    nodeName,
    serviceAccountName: 'developer',
    securityContext: {
      runAsNonRoot: true,
      runAsUser: 1000,
      runAsGroup: 0,
      seccompProfile: { type: 'RuntimeDefault' },
    },
    volumes: [{ name: 'greeting', configMap: { name: 'greeting' } }],
    containers: [
      {
        name,
        image,
        command: ['busybox', 'sh', '-c', `exec 2>&1${script}`],
        securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
        volumeMounts: [{ name: 'greeting', mountPath: '/greeting' }],
      },
    ],
  };
  return [
    '-n',
    'tenant',
    '--as',
    tenantUser,
    'run',
    name,
    '--image',
    image,
    '--overrides',
    JSON.stringify({ spec }),
  ];
}
