import { execFile, execFileSync, spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { existsSync } from 'node:fs';
import { chmod, mkdir, mkdtemp, readFile, readdir, rm, rmdir, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';

import type { TestHost } from '../../../sim/test-hosts/test-host.ts';
import { toolCache } from '../../tools.ts';
import { imageArchive, pauseProgram } from './image-archive.ts';

const run = promisify(execFile);
/** A directory with containerd 2, its shim, ctr and runc 1.2 or later, to test instead of the cached 1.6. */
export const containerd2 = process.env['DRYDOCK_TEST_CONTAINERD_2'];
const tools = containerd2 ?? join(toolCache, 'containerd');
const readyMillisMax = 20_000;
const pauseImage = 'drydock.test/pause:1';

/** The busybox applets that tests use. */
const applets = ['cat', 'cp', 'echo', 'grep', 'id', 'printf', 'sh', 'sleep', 'touch', 'true'];

/**
 * A private containerd with its own root, state and socket. It shares only the kernel with any other on this
 * machine.
 */
export class Containerd {
  readonly directory: string;
  readonly #host: TestHost | undefined;
  #child: ChildProcess | undefined;
  #output = '';

  /** On a test host, the daemon exits with that host and `kill` has no effect. */
  static async start(host?: TestHost): Promise<Containerd> {
    const containerd = new Containerd(await mkdtemp(join(tmpdir(), 'drydock-containerd-')), host);
    // The root of a user namespace must reach its container's files.
    await chmod(containerd.directory, 0o711);
    await mkdir(join(containerd.directory, 'cni'));
    await writeFile(join(containerd.directory, 'config.toml'), configOf(containerd.directory));
    await containerd.launch();
    await containerd.importPause(pauseImage);
    return containerd;
  }

  private constructor(directory: string, host: TestHost | undefined) {
    this.directory = directory;
    this.#host = host;
  }

  get socket(): string {
    return join(this.directory, 'c.sock');
  }

  /** Starts the daemon, for the first time or after `kill`. */
  async launch(): Promise<void> {
    const path = `PATH=${[tools, process.env['PATH']].join(delimiter)}`;
    const args = ['-i', path, 'containerd', '--config', join(this.directory, 'config.toml')];
    const appendOutput = (text: string | Buffer): void => {
      this.#output = (this.#output + text.toString()).slice(-20_000);
    };
    if (this.#host === undefined) {
      this.#child = spawn('env', args, { stdio: ['ignore', 'ignore', 'pipe'] });
      this.#child.stderr?.on('data', appendOutput);
    } else this.#host.start('env', args, appendOutput);
    const endMillis = Date.now() + readyMillisMax;
    while (!(await this.#isResponding())) {
      if (typeof this.#child?.exitCode === 'number' || Date.now() > endMillis) {
        throw new Error(`containerd failed to start: ${this.#output}`);
      }
      await new Promise((resume) => setTimeout(resume, 50));
    }
  }

  /** Imports an image whose program only sleeps. `mark` gives the image a distinct ID. */
  async importPause(name: string, mark = ''): Promise<void> {
    const files = [{ path: 'pause', bytes: pauseProgram() }];
    await this.import(name, imageArchive(name, files, ['/pause', ...(mark === '' ? [] : [mark])]));
  }

  /** Imports the image that test containers run, with a shell and a few tools. */
  async importShell(name: string): Promise<void> {
    const busybox = await readFile(join(toolCache, 'containerd/busybox'));
    const links = applets.map((applet) => ({ path: `bin/${applet}`, link: 'busybox' }));
    const directories = ['bin/', 'proc/', 'sys/', 'dev/', 'etc/', 'tmp/'].map((path) => ({ path }));
    const files = [...directories, { path: 'bin/busybox', bytes: busybox }, ...links];
    await this.import(name, imageArchive(name, files, ['/bin/sh']));
  }

  async import(name: string, archive: Buffer): Promise<void> {
    const path = join(this.directory, `${name.replaceAll(/\W/g, '-')}.tar`);
    await writeFile(path, archive);
    await this.#ctr('images', 'import', path);
    // The CRI plugin sees the image shortly after the import.
    for (let i = 0; i < 100 && !(await this.#ctr('images', 'list', '-q')).includes('sha256:'); i++) {
      await new Promise((resume) => setTimeout(resume, 20));
    }
    if (!(await this.#ctr('images', 'list', '-q')).includes(name))
      throw new Error(`${name} was not imported`);
  }

  listSnapshots(): Promise<string> {
    return this.#ctr('snapshots', 'list');
  }

  async kill(signal: NodeJS.Signals): Promise<void> {
    const child = this.#child;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const ended = new Promise((resume) => child.once('exit', resume));
    child.kill(signal);
    await ended;
  }

  /** Stops the daemon and its containers, and removes all their files and mounts. */
  async stop(): Promise<void> {
    await this.kill('SIGTERM');
    // Containers outlive the daemon, including those left by failed tests.
    for (const pid of await readdir('/proc')) {
      if (!/^\d+$/.test(pid)) continue;
      const command = await readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '');
      if (command.includes(this.directory)) process.kill(Number(pid), 'SIGKILL');
    }
    const mounts = (await readFile('/proc/self/mounts', 'utf8'))
      .split('\n')
      .map((line) => line.split(' ')[1] ?? '');
    for (const mount of mounts.filter((path) => path.startsWith(this.directory)).toReversed()) {
      execFileSync('umount', ['-l', mount]);
    }
    await rm(this.directory, { recursive: true, force: true });
  }

  async #isResponding(): Promise<boolean> {
    return this.#ctr('version').then(
      () => true,
      () => false,
    );
  }

  async #ctr(...args: string[]): Promise<string> {
    return (await run(join(tools, 'ctr'), ['-a', this.socket, '-n', 'k8s.io', ...args])).stdout;
  }
}

/** Removes the pod-level cgroups, which the kubelet would otherwise remove. */
export async function removeCgroups(parent: string): Promise<void> {
  for (const hierarchy of ['', ...(await readdir('/sys/fs/cgroup'))]) {
    const top = join('/sys/fs/cgroup', hierarchy);
    for (
      let path = join(top, parent);
      path.length > top.length && existsSync(path);
      path = join(path, '..')
    ) {
      await rmdir(path).catch(() => {});
    }
  }
}

/**
 * Returns the daemon's config. It restricts oom_score_adj, because root in many virtual machines lacks
 * CAP_SYS_RESOURCE and cannot lower it. On a host that runs systemd, DRYDOCK_TEST_CGROUP_DRIVER=systemd selects
 * that driver.
 */
function configOf(directory: string): string {
  const cri = 'plugins."io.containerd.grpc.v1.cri"';
  return `version = 2
root = "${directory}/root"
state = "${directory}/state"
[grpc]
  address = "${directory}/c.sock"
[plugins."io.containerd.internal.v1.opt"]
  path = "${directory}/opt"
[${cri}]
  restrict_oom_score_adj = true
  sandbox_image = "${pauseImage}"
  [${cri}.registry]
    config_path = "${directory}/certs.d"
  [${cri}.cni]
    bin_dir = "${directory}/cni"
    conf_dir = "${directory}/cni"
  [${cri}.containerd]
    snapshotter = "overlayfs"
    [${cri}.containerd.runtimes.runc]
      runtime_type = "io.containerd.runc.v2"
      [${cri}.containerd.runtimes.runc.options]
        BinaryName = "${join(tools, 'runc')}"
        SystemdCgroup = ${process.env['DRYDOCK_TEST_CGROUP_DRIVER'] === 'systemd'}
`;
}

/**
 * CNI plugins that report an address and configure nothing, so that a pod gets an empty network namespace.
 */
export async function installEmptyNetwork(directory: string): Promise<void> {
  const result = {
    cniVersion: '0.3.1',
    interfaces: [{ name: 'eth0', sandbox: 'pod' }],
    ips: [{ version: '4', address: '192.0.2.2/24', interface: 0 }],
  };
  const plugin = `#!/bin/sh\ncat >/dev/null\necho '${JSON.stringify(result)}'\n`;
  for (const name of ['loopback', 'empty']) await writeFile(join(directory, name), plugin, { mode: 0o755 });
  const config = { cniVersion: '0.3.1', name: 'pods', plugins: [{ type: 'empty' }] };
  await writeFile(join(directory, 'empty.conflist'), JSON.stringify(config));
}
