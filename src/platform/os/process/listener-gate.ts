/**
 * The gate keeps other machines from reaching a program that shares the host's network, without any privilege. It is
 * a Perl process that runs the program's shim under a seccomp filter, which pauses each `bind` and `listen`. The gate
 * then binds that socket to the device `lo`, unless its port is exposed, and lets the call continue. The socket keeps
 * its address, so every loopback address still reaches it.
 *
 * The gate is the shim's parent, because Yama lets a process take the descriptors only of its descendants. It is no
 * security boundary: a program can leave the device again, or hide its descriptors.
 */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

import { embedFile } from '../../../embed/embed-file.ts';
import type { ExposedPort } from '../../processes.ts';

/** The numbers of prctl(2), seccomp(2), bind(2) and listen(2). */
const callNumbers: Partial<Record<NodeJS.Architecture, string>> = {
  x64: '157 317 49 50',
  arm64: '167 277 200 201',
};
const probeMillisMax = 30_000;

/**
 * The numbers are Linux's: PR_SET_CHILD_SUBREAPER is 36, PR_SET_NO_NEW_PRIVS 38, SECCOMP_RET_USER_NOTIF 0x7fc00000,
 * pidfd_open(2) 434, pidfd_getfd(2) 438, SO_TYPE 3 and SO_BINDTODEVICE 25. The two ioctls receive a notification and
 * continue its call. A TCP socket has its port by `listen`. A UDP socket is reachable from `bind` on, and counts as a
 * client's if its port is ephemeral.
 */
const gateProgram = embedFile(import.meta, 'listener-gate.pl');

/** Returns `command` under the gate. */
export function underGate(
  command: readonly string[],
  exposed: readonly ExposedPort[],
): [string, ...string[]] {
  const ports = exposed.map(({ protocol, port }) => `${protocol}${port}`).join(',');
  return ['perl', '-e', gateProgram, '--', callNumbers[process.arch] ?? '', ports, ...command];
}

/** Reports whether the gate works, which needs perl and Linux 5.7. Container runtimes often forbid pidfd_getfd(2). */
export async function canGate(): Promise<boolean> {
  if (callNumbers[process.arch] === undefined) return false;
  const check =
    'socket S, 2, 1, 0; bind S, pack "S x2 C4 x8", 2, 127, 0, 0, 1; listen S, 1; print getsockopt S, 1, 25';
  const [program, ...args] = underGate(['perl', '-e', check], []);
  const options = {
    env: { PATH: process.env['PATH'] },
    timeout: probeMillisMax,
    killSignal: 'SIGKILL',
  } as const;
  return await promisify(execFile)(program, args, options).then(
    ({ stdout }) => stdout.startsWith('lo'),
    () => false,
  );
}
