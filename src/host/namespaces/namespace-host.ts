/**
 * One host in namespaces. To its programs, it is a machine with its own network, PIDs, mounts, cgroups and
 * host name. It shares the kernel and the clock, and most files unless it has a private root.
 *
 * When its init process exits, the kernel kills all of its processes, and its mounts and interfaces go with
 * them.
 */

import { spawn, type ChildProcess } from 'node:child_process';

import { assert, must } from '../../base/assert.ts';
import { embedFile } from '../../embed/embed-file.ts';
import { lastChildOf, signalIfRunning } from '../managed-process.ts';
import { createCgroups, removeCgroups } from './cgroups.ts';
import { firstOutputOf, requireSuccess, runCommand, toolEnvironment, type Output } from './commands.ts';
import { bootCommand, enterCgroups, idleInitScript, setupScript, type HostLayout } from './host-script.ts';
import { bridgeName, type HostSwitch } from './host-switch.ts';

/** It spares the init process and its first child, which keep the host up, and the script's own parent. */
const terminateScript = embedFile(import.meta, 'terminate-processes.sh');

export interface NamespaceHostOptions extends HostLayout {
  /** An IPv4 address in a /24 subnet. */
  readonly address: string;
  /** The default gateway, if the network has a router. */
  readonly gateway?: string | undefined;
  /** The bridge of the switch that the host is connected to. Defaults to its first one. */
  readonly bridge?: string;
  /** Replaces the idle init process. It must print a line once the network may be connected. */
  readonly initScript?: string | undefined;
}

export class NamespaceHost {
  readonly name: string;
  readonly #switch: HostSwitch;
  readonly #options: NamespaceHostOptions;
  /** `exited` resolves when all processes of this boot are gone. `init` is its PID 1, as seen from outside. */
  #power: { readonly init: number; readonly exited: Promise<unknown> } | undefined;
  #isConnected = true;
  #address: string;

  constructor(hostSwitch: HostSwitch, options: NamespaceHostOptions) {
    this.name = options.name;
    this.#address = options.address;
    this.#switch = hostSwitch;
    this.#options = options;
  }

  get address(): string {
    return this.#address;
  }

  get isUp(): boolean {
    return this.#power !== undefined;
  }

  /** The PID of the host's init process on the machine. The host must be up. */
  get initPid(): number {
    return must(this.#power, `${this.name} is down`).init;
  }

  /** Whether the switch forwards the host's packets. Each boot connects the host. */
  get isConnected(): boolean {
    return this.isUp && this.#isConnected;
  }

  /** The words that make a command run as root on the host. They fork, so the command is a child of that process. */
  get prefix(): readonly string[] {
    const { init } = must(this.#power, `${this.name} is down`);
    const { cgroups } = this.#options;
    const namespaces = [
      '--mount',
      '--uts',
      '--ipc',
      '--net',
      '--pid',
      ...(cgroups.length > 0 ? ['--cgroup'] : []),
    ];
    const nsenter = ['nsenter', '--target', String(init), ...this.#switch.userFlags, ...namespaces, '--'];
    return [...enterCgroups(cgroups), ...nsenter];
  }

  /** The words that make a command of the machine use only the host's network. */
  get networkPrefix(): readonly string[] {
    const { init } = must(this.#power, `${this.name} is down`);
    return ['nsenter', '--target', String(init), ...this.#switch.userFlags, '--net', '--'];
  }

  /** Boots the host. Resolves with the PID of its init process when its network works. @throws UserError */
  async boot(): Promise<number> {
    assert(!this.isUp, `${this.name} is already up`);
    createCgroups(this.#options.cgroups);
    const script = `${setupScript(this.#options)}\n${this.#options.initScript ?? idleInitScript}`;
    const [program, ...args] = [...this.#switch.prefix, ...bootCommand(this.#options, script)];
    const holder: ChildProcess = spawn(program!, args, { detached: true, env: toolEnvironment() });
    const exited = new Promise((resolve) => holder.once('exit', resolve));
    await firstOutputOf(`boot ${this.name}`, holder);
    const init = must(lastChildOf(holder.pid!));
    this.#power = { init, exited };
    await this.#plugIn(init);
    return init;
  }

  async #plugIn(init: number): Promise<void> {
    const { name, address, bridge = bridgeName } = this.#options;
    // The hardware address survives a reboot, so that the neighbors' caches stay right.
    const octets = address.split('.').map((octet) => Number(octet).toString(16).padStart(2, '0'));
    await this.#switch.configure(`connect ${name}`, [
      `link add ${name} type veth peer name eth0 address 02:00:${octets.join(':')} netns ${init}`,
      `link set ${name} master ${bridge} up`,
    ]);
    this.#isConnected = true;
    await this.#addAddress('link set lo up');
  }

  /** Gives the host another address of its subnet. A host that is down boots with it. @throws UserError */
  async setAddress(address: string): Promise<void> {
    const previous = this.#address;
    this.#address = address;
    if (this.isUp) await this.#addAddress(`address delete ${previous}/24 dev eth0`);
  }

  async #addAddress(firstLine: string): Promise<void> {
    const { name, gateway } = this.#options;
    const lines = [firstLine, `address add ${this.#address}/24 dev eth0`, 'link set eth0 up'];
    if (gateway !== undefined) lines.push(`route add default via ${gateway}`);
    const configured = await runCommand(
      [...this.networkPrefix, 'ip', '-batch', '-'],
      `${lines.join('\n')}\n`,
    );
    requireSuccess(`configure the network of ${name}`, configured);
  }

  /** Runs a command on the host to completion. */
  run(command: readonly string[], input?: string): Promise<Output> {
    return runCommand([...this.prefix, ...command], input);
  }

  /** Makes the switch forward or drop all packets of the host. Its link stays up. @throws UserError */
  async setConnected(isConnected: boolean): Promise<void> {
    const change = isConnected ? `master ${this.#options.bridge ?? bridgeName}` : 'nomaster';
    await this.#switch.configure(`change the link of ${this.name}`, [`link set ${this.name} ${change}`]);
    this.#isConnected = isConnected;
  }

  /** Sends SIGTERM to all processes, as the end of a shutdown does, and waits for them for at most `graceMillis`. */
  async terminateProcesses(graceMillis: number): Promise<void> {
    await this.run(['timeout', '--signal=KILL', String(graceMillis / 1000), 'sh', '-c', terminateScript]);
  }

  /** Kills all processes of the host at once. Does nothing if it is down. */
  async powerOff(): Promise<void> {
    if (this.#power === undefined) return;
    const { init, exited } = this.#power;
    this.#power = undefined;
    signalIfRunning(init, 'SIGKILL');
    await exited;
    // The kernel removes the link of a dead network namespace only after a delay, so it may or may not exist.
    await runCommand([...this.#switch.prefix, 'ip', 'link', 'delete', this.name]);
    await removeCgroups(this.#options.cgroups.map(({ directory }) => directory));
  }
}
