import { execFileSync, spawn, spawnSync } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';

import { NetworkCommands } from '../../src/linux/network-commands.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { silent } from '../kubelet/worlds.ts';

/**
 * Test hosts as network namespaces on one bridge, with the addresses 10.77.0.11, .12 and so on. All names
 * have a random prefix, and the machine's own network is not changed.
 */
export class TestHosts implements Disposable {
  /** The six-character prefix of all names. */
  readonly prefix = `t${randomBytes(3).toString('hex').slice(0, 5)}`;
  readonly platform = createOsPlatform({ hostname: 'test', logger: silent });
  readonly hosts: readonly NetworkCommands[];
  readonly #servers: ChildProcess[] = [];

  constructor(count: number) {
    const fabric = `${this.prefix}-fabric`;
    const names = Array.from({ length: count }, (_, i) => `${this.prefix}-h${i + 1}`);
    run('ip', '-batch', '-', {
      input: [`netns add ${fabric}`, ...names.map((name) => `netns add ${name}`), ''].join('\n'),
    });
    run('ip', '-n', fabric, '-batch', '-', {
      input: [
        'link add br0 type bridge',
        'link set br0 up',
        ...names.flatMap((name, i) => [
          `link add p${i + 1} type veth peer name eth0 netns ${name}`,
          `link set p${i + 1} master br0 up`,
        ]),
        '',
      ].join('\n'),
    });
    for (const [i, name] of names.entries()) {
      run('ip', '-n', name, '-batch', '-', {
        input: `link set lo up\naddress add ${this.addressOf(i)}/24 dev eth0\nlink set eth0 up\nroute add default via 10.77.0.1\n`,
      });
    }
    this.hosts = names.map(
      (name) => new NetworkCommands(this.platform, { namespacePath: `/run/netns/${name}` }),
    );
  }

  addressOf(host: number): string {
    return `10.77.0.${11 + host}`;
  }

  /** Starts a server in a namespace that responds to each connection with `NAME CLIENT_ADDRESS`. */
  async serve(namespacePath: string, port: number, name: string): Promise<void> {
    await this.runNode(
      namespacePath,
      `require('node:net').createServer((socket) => {
        socket.on('error', () => {});
        socket.end('${name} ' + socket.remoteAddress.replace('::ffff:', ''));
      }).listen(${port}, () => console.log('listens'))`,
    );
  }

  /** Runs a Node.js program in a namespace until the hosts are disposed. Resolves on its first output. */
  async runNode(namespacePath: string, ...program: readonly string[]): Promise<void> {
    const args = program.length === 1 ? ['-e', ...program] : program;
    const child = spawn('nsenter', [`--net=${namespacePath}`, process.execPath, ...args], {
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    this.#servers.push(child);
    await new Promise<void>((resolve, reject) => {
      child.stdout.once('data', () => resolve());
      child.once('exit', (code) => reject(new Error(`${args.join(' ')} exited with ${code}`)));
    });
  }

  [Symbol.dispose](): void {
    for (const server of this.#servers) server.kill('SIGKILL');
    const names = execFileSync('ip', ['netns', 'list'], { encoding: 'utf8' }).match(/^\S+/gm) ?? [];
    const own = names.filter((name) => name.startsWith(this.prefix));
    for (const name of own) {
      const pids = spawnSync('ip', ['netns', 'pids', name], { encoding: 'utf8' }).stdout.match(/\d+/g) ?? [];
      for (const pid of pids) process.kill(Number(pid), 'SIGKILL');
    }
    if (own.length > 0) {
      run('ip', '-force', '-batch', '-', { input: own.map((name) => `netns delete ${name}\n`).join('') });
    }
  }
}

function run(program: string, ...rest: readonly (string | { readonly input: string })[]): string {
  const args = rest.filter((word) => typeof word === 'string');
  const { input } = rest.find((word) => typeof word !== 'string') ?? { input: '' };
  return execFileSync(program, args, { encoding: 'utf8', input });
}
