/**
 * Delays packets on a kernel without netem. A VXLAN device wraps each packet in a UDP datagram, and a Node.js process
 * returns the datagram later. That needs neither /dev/net/tun nor another program.
 *
 * Invariants:
 * - The process has a network namespace of its own, which no host can reach except through a line.
 * - It exits when its standard input closes, so it does not outlive this process.
 */

import { spawn, type ChildProcess } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';

import { embedFile } from '../../../src/embed/embed-file.ts';
import { firstOutputOf, release, toolEnvironment } from '../../../src/host/namespaces/commands.ts';
import { inlineNodeCommand } from '../../../src/platform/os/process/signals.ts';
import { queueBytesOf, relayRemote, vxlanPort, type Shape } from './shaping-script.ts';

const [address, port] = ['169.254.0.1', 4790];

export const relayNetworkScript = `ip -batch - <<'END'
link set lo up
link add sink type bridge
address add ${address}/24 dev sink
link set sink mtu 65000 up
END
nft 'table ip relay { chain output { type nat hook output priority 0; ip daddr ${relayRemote} udp dport ${vxlanPort} dnat to ${address}:${port}; }; }'`;

/** Each line of its input has the settings of one line. */
const program = embedFile(import.meta, 'delay-relay-child.cjs');

export class DelayRelay {
  /** The file descriptor of the relay's network namespace. */
  readonly descriptor: number;
  readonly #child: ChildProcess;
  readonly #settings = new Map<number, string>();

  private constructor(child: ChildProcess) {
    this.#child = child;
    this.descriptor = openSync(`/proc/${child.pid}/ns/net`, 'r');
  }

  /** `prefix` enters the user namespace of the hosts. `onExit` is called however the process ends. */
  static async open(prefix: readonly string[], onExit: () => void): Promise<DelayRelay> {
    const node = [...inlineNodeCommand(program), JSON.stringify({ address, port, vxlanPort })];
    const shell = ['sh', '-ec', `${relayNetworkScript}\nexec "$0" "$@"`, ...node];
    const [first, ...args] = [...prefix, 'unshare', '--net', ...shell];
    const child = spawn(first!, args, { detached: true, env: { PATH: toolEnvironment()['PATH'] } });
    await firstOutputOf('start the process that delays packets', child);
    child.once('exit', onExit);
    return new DelayRelay(child);
  }

  /** Sets the shape of a line. It applies to the packets that arrive from now on. */
  configure(id: number, shape: Shape): void {
    const [low, high] = shape.latencyMillis;
    const millisPerByte = 1000 / shape.bytesPerSecond;
    const text = JSON.stringify({ id, low, high, millisPerByte, queueBytes: queueBytesOf(shape) });
    if (this.#settings.get(id) !== text) this.#child.stdin!.write(`${text}\n`);
    this.#settings.set(id, text);
  }

  async close(): Promise<void> {
    closeSync(this.descriptor);
    await release(this.#child);
  }
}
