/**
 * src/host/namespaces runs several hosts on one machine, for local clusters, `sim --real` and tests. This file is
 * their switch: a bridge in a network namespace of its own, from which every host's namespaces descend.
 *
 * Invariants:
 * - Nothing is created in the machine's own network or mount namespace.
 * - Every namespace is held by a process that exits when its standard input closes. So all of them disappear with
 *   the process that created them, however it exits.
 */

import { spawn, type ChildProcess } from 'node:child_process';

import { firstOutputOf, release, requireSuccess, runCommand, toolEnvironment } from './commands.ts';
import { spawnInUserNamespace, type IdMapping } from './user-namespace.ts';

export const bridgeName = 'br0';

const holderScript = `set -e
printf 'link set lo up\\nlink add ${bridgeName} type bridge\\nlink set ${bridgeName} up\\n' | ip -batch -
echo ready
read -r _`;

export class HostSwitch {
  /** The process that holds the switch's namespaces. */
  readonly pid: number;
  /** The flags with which nsenter also enters the user namespace, if there is one. */
  readonly userFlags: readonly string[];
  readonly #holder: ChildProcess;

  private constructor(holder: ChildProcess, hasUserNamespace: boolean) {
    this.#holder = holder;
    this.pid = holder.pid!;
    this.userFlags = hasUserNamespace ? ['--user', '--preserve-credentials'] : [];
  }

  /** Without `ids`, it creates no user namespace, and so needs root. @throws UserError, IdMappingError */
  static async open(ids: IdMapping | undefined): Promise<HostSwitch> {
    const flags = ['--net', '--mount', '--propagation', 'private', 'sh', '-c', holderScript];
    // A process group of its own keeps Ctrl-C from removing the network before the hosts have stopped.
    const holder =
      ids === undefined
        ? spawn('unshare', flags, { detached: true, env: toolEnvironment() })
        : await spawnInUserNamespace(ids, ['unshare', ...flags], { detached: true });
    await firstOutputOf('create a network namespace with a bridge', holder);
    return new HostSwitch(holder, ids !== undefined);
  }

  /** The words that make a command run as root in the switch's namespaces. */
  get prefix(): readonly string[] {
    return ['nsenter', '--target', String(this.pid), ...this.userFlags, '--net', '--mount', '--'];
  }

  /** Runs a command on the switch. @throws UserError that names `operation` */
  async run(operation: string, command: readonly string[], input?: string): Promise<void> {
    requireSuccess(operation, await runCommand([...this.prefix, ...command], input));
  }

  /** Runs commands of ip(8) on the switch. @throws UserError that names `operation` */
  configure(operation: string, lines: readonly string[]): Promise<void> {
    return this.run(operation, ['ip', '-batch', '-'], `${lines.join('\n')}\n`);
  }

  close(): Promise<void> {
    return release(this.#holder);
  }
}
