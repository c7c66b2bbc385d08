/**
 * A machine with one ordinary user, for tests that run as root. It has its own mounts, processes and network, so
 * nothing that a test does there reaches this machine, and closing it kills whatever is left.
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';

import { root } from '../ci/projects.ts';
import { findOnPath, findTool, toolCache } from '../tools.ts';

const uid = 4321;
/** The machine's address on its LAN, on which nothing else exists. */
export const lanAddress = '192.0.2.10';

/** The checkout may be below a directory that the user cannot enter, so everything is mounted below `$top`. */
const bootScript = `top=$1 root=$2 workloads=$3 node=$4 kubectl=$5 helm=$6; shift 6
cd "$top"; mkdir bin chroot home drydock workloads; chown ${uid}:${uid} home
mount --rbind "$root" drydock; mount --bind "$workloads" workloads
own() { touch "$1"; mount --bind "$2" "$1"; }
own bin/node "$node"; own bin/kubectl "$kubectl"; own bin/helm "$helm"
printf '#!/bin/sh\\nexec node %s/drydock/dist/program/cli/drydock.js "$@"\\n' "$top" >bin/drydock; chmod 755 bin/drydock
{ cat /etc/passwd; echo "user:x:${uid}:${uid}::$top/home:/bin/sh"; } >passwd; mount --bind passwd /etc/passwd
echo user:200000:65536 >subids; mount --bind subids /etc/subuid; mount --bind subids /etc/subgid
mount -t tmpfs -o mode=755 tmpfs /dev/net; mknod -m 666 /dev/net/tun c 10 200
printf 'link set lo up\\nlink add lan type bridge\\naddress add ${lanAddress}/24 dev lan\\nlink set lan up\\n' | ip -batch -
ip route add default dev lan
for program; do mount --bind /dev/null "$program"; done
mount --rbind / chroot
echo ready; cat; exit`;

/**
 * Returns a function that runs a bash script in the user's home directory. The programs in `without` are missing. If it
 * has `user namespaces`, the script runs in a chroot, in which the kernel denies them. Its `asRoot` runs a
 * script as the machine's administrator.
 */
export async function bootUserMachine(without: readonly string[] = []) {
  const top = mkdtempSync('/tmp/drydock-user-');
  chmodSync(top, 0o755);
  const programs = [process.execPath, findTool('kubectl'), findTool('helm')].map((path) =>
    realpathSync(path),
  );
  const hidden = without.flatMap((name) => findOnPath(name) ?? []);
  const flags = ['--mount', '--net', '--pid', '--fork', '--kill-child', '--mount-proc'];
  const args = [top, root, join(toolCache, 'workloads'), ...programs, ...hidden];
  const init = spawn('unshare', [...flags, 'sh', '-ec', `umask 022\n${bootScript}`, 'sh', ...args], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const exited = once(init, 'exit');
  onTestFinished(async () => {
    init.stdin.end();
    await exited;
    rmSync(top, { recursive: true, force: true });
  });
  await Promise.race([once(init.stdout, 'data'), exited.then(() => Promise.reject(new Error('no boot')))]);
  const enter = ['mnt', 'net'].map(
    (name) => `--${name.replace('mnt', 'mount')}=/proc/${init.pid}/ns/${name}`,
  );
  enter.push(`--pid=/proc/${init.pid}/ns/pid_for_children`);
  if (without.includes('user namespaces')) enter.push(findOnPath('chroot'), `${top}/chroot`);
  const user = ['setpriv', `--reuid=${uid}`, `--regid=${uid}`, '--clear-groups'];
  const env = { HOME: `${top}/home`, PATH: `${top}/bin:/usr/bin:/bin`, DRYDOCK_FAIL_ON_EXCEPTION: '1' };
  const runAs = (account: readonly string[]) => (script: string) =>
    new Promise<string>((resolve, reject) => {
      const command = [...enter, ...account, 'bash', '-c', `cd; set -ex -o pipefail\n${script}`];
      execFile('nsenter', command, { env }, (error, stdout) =>
        error === null ? resolve(stdout) : reject(new Error(`${stdout}\n${error.message.slice(-6000)}`)),
      );
    });
  return Object.assign(runAs(user), { asRoot: runAs([]) });
}
