import { embedFile } from '../../../embed/embed-file.ts';
import type { ProcessSpec } from '../../../platform/processes.ts';
import type { ExecOptions } from '../runtime.ts';
import { inTerminal, quote } from '../../../base/shell.ts';
import type { ContainerHandle } from './isolation.ts';
import { encodeEnvironment, finalSteps, tool } from './privileges.ts';
import type { Privileges } from './privileges.ts';

/** The running container in which `exec` starts a process. */
export interface ExecTarget {
  readonly handle: ContainerHandle;
  /** The host's PID of its first process. */
  readonly pid: number;
  /** The content of its `identityFile`. */
  readonly identity: string;
  readonly cgroupDirectories: readonly string[];
  readonly privileges: Privileges;
}

/**
 * Runs `enter` with pipes as its standard streams. Node.js gives a child sockets, which cannot be opened
 * through /dev/stdout. Each `: |` creates a pipe, and a `dd` relays it. The shell does not wait for the
 * relays, because a background process of the command may keep a pipe open. Its own messages, such as
 * "Killed", are discarded.
 *
 * The `cat` of the Rust coreutils cannot be a relay. It waits for the socket in splice(2), which locks the pipe, so
 * the command would hang when it closes its end.
 */
export const withPipes = embedFile(import.meta, 'with-pipes.sh');

/** Returns the host command that runs a program in a container, with the privileges of its first process. */
export function buildExecCommand(
  { handle, pid, identity, cgroupDirectories, privileges }: ExecTarget,
  { command, terminal }: Pick<ExecOptions, 'command' | 'terminal'>,
): Pick<ProcessSpec, 'command' | 'environment'> {
  const [ids = '', home = ''] = identity.split('\n');
  const [uid = '', gid = '', groups = ''] = ids.split(' ');
  const variables = Object.entries({
    ...(home !== '' && { HOME: home }),
    ...(terminal && { TERM: 'xterm' }),
    ...handle.environment,
  });
  // nsenter is not given --root, because the container could have moved its first process to tools of its own
  // with chroot. It is not given --wdns either, which util-linux has only from 2.38.
  const script = `uid=${quote(uid)} gid=${quote(gid)} groups=${quote(groups)}
enter() {
  umask 022
  namespaces=
  for name in user uts ipc net pid cgroup; do
    [ /proc/self/ns/$name -ef /proc/${pid}/ns/$name ] || namespaces="$namespaces --$name"
  done
  [ "$uid" = 0 ] || chown "+$uid" /proc/self/fd/0 /proc/self/fd/1 /proc/self/fd/2 || exit 125
  { read -r score </proc/${pid}/oom_score_adj && echo "$score" >/proc/self/oom_score_adj; } 2>/dev/null
${cgroupDirectories.map((directory) => `  echo 0 >${quote(`${directory}/cgroup.procs`)} || exit 125\n`).join('')}\
  exec nsenter --target=${pid} --preserve-credentials --mount $namespaces \\
    ${tool('env')} -C ${quote(handle.workingDirectory)} \\
    ${finalSteps(privileges, variables.length, command[0])} "$@"
}
${terminal ? 'enter "$@"' : withPipes}`;
  const shell = ['/bin/sh', '-c', script, 'drydock-exec', ...command] as const;
  return { command: terminal ? inTerminal(shell) : shell, environment: encodeEnvironment(variables) };
}
