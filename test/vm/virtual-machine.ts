/** A disposable Debian host under QEMU, from the disk that .ci/build-vm builds. It has no outside network. */
import { execFileSync, spawn } from 'node:child_process';
import {
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';

import { HostProcess } from '../../sim/test-hosts/host-process.ts';
import { runCommand } from '../e2e/live-cluster.ts';
import { toolCache } from '../tools.ts';

export const arch = process.env['DRYDOCK_VM_ARCH'] ?? 'x64';
export const imageDirectory = join(toolCache, `vm-${arch}`);

/** The emulated processors are simple ones, which QEMU runs fastest. The ARM one is that of a Raspberry Pi 4. */
const model = {
  x64: { program: 'qemu-system-x86_64', machine: 'pc', cpu: 'Nehalem', console: 'ttyS0' },
  arm64: {
    program: 'qemu-system-aarch64',
    machine: 'virt,gic-version=max',
    cpu: 'cortex-a72',
    console: 'ttyAMA0',
  },
}[arch];

const guestPorts = { ssh: 22, api: 6443, nodePort: 30080 };
const scriptSecondsMax = 600;

/**
 * `retry COMMAND...` repeats a command for up to three minutes. The checksums of an installation avoid vector
 * instructions, which QEMU emulates slowly.
 */
const prelude = `export KUBECONFIG=/var/lib/drydock/server/kubeconfig OPENSSL_ia32cap=0
retry() { local end=$((SECONDS + 180)); until "$@"; do [ $SECONDS -lt $end ] || return 1; sleep 2; done; }
set -e -o pipefail
`;

function hasKvm(): boolean {
  if (arch !== process.arch) return false;
  // PVM provides /dev/kvm without hardware support, and only boots kernels that were built for it.
  if (existsSync('/sys/module/kvm_pvm')) return false;
  try {
    closeSync(openSync('/dev/kvm', 'r+'));
    return true;
  } catch {
    return false;
  }
}

export class VirtualMachine {
  readonly #directory = mkdtempSync(join(tmpdir(), 'drydock-vm-'));
  readonly #logs: string;
  /** A loopback address of this process's own, so that several machines can forward the same ports. */
  readonly #address = `127.${64 + (process.pid >> 16)}.${(process.pid >> 8) & 255}.${process.pid & 255}`;
  #qemu: HostProcess | undefined;

  /** `addFiles` fills a directory, which the guest has at /mnt. */
  constructor(name: string, addFiles: (directory: string) => void) {
    this.#logs = join(toolCache, '../host-logs', `vm-${arch}-${name}`);
    rmSync(this.#logs, { recursive: true, force: true });
    const files = join(this.#directory, 'files');
    for (const path of [this.#logs, files]) mkdirSync(path, { recursive: true });
    addFiles(files);
    const create = (program, ...args) => execFileSync(program, args, { cwd: this.#directory });
    create('mke2fs', '-q', '-t', 'ext4', '-d', files, 'files.img', '1G');
    create(
      'qemu-img',
      'create',
      '-f',
      'qcow2',
      '-b',
      join(imageDirectory, 'disk.img'),
      '-F',
      'raw',
      'disk.qcow2',
    );
    create('qemu-img', 'create', '-f', 'raw', 'swap.img', '512M');
  }

  /** Returns where this machine reaches a port of the guest, through the guest's firewall. */
  endpointOf(name: keyof typeof guestPorts) {
    return { host: this.#address, port: 20_000 + (guestPorts[name] % 10_000) };
  }

  /** Resolves once systemd has started all units. */
  async boot(): Promise<void> {
    const forwards = Object.entries(guestPorts).map(
      ([name, port]) => `hostfwd=tcp:${this.#address}:${this.endpointOf(name).port}-:${port}`,
    );
    const args = [
      [
        '-nodefaults',
        '-display',
        'none',
        '-no-reboot',
        '-pidfile',
        'pid',
        '-m',
        '2048',
        '-machine',
        model.machine,
      ],
      // With -icount, a busy guest's clock counts instructions, so a loaded machine causes no timeouts in it.
      hasKvm() ? ['-accel', 'kvm', '-cpu', 'host'] : ['-cpu', model.cpu, '-icount', 'shift=0'],
      ['-kernel', join(imageDirectory, 'kernel'), '-initrd', join(imageDirectory, 'initrd')],
      // Without address randomization, QEMU reuses its translation of a program.
      ['-append', `console=${model.console} panic=-1 quiet mitigations=off norandmaps cryptomgr.notests`],
      ['-drive', 'if=virtio,format=qcow2,file=disk.qcow2'],
      ['-drive', 'if=virtio,format=raw,file=files.img,readonly=on'],
      ['-drive', 'if=virtio,format=raw,file=swap.img'],
      [
        '-netdev',
        `user,id=lan,restrict=on,${forwards.join()}`,
        '-device',
        'virtio-net-pci,netdev=lan,romfile=',
      ],
      ['-device', 'virtio-rng-pci'],
      ['-chardev', `file,id=console,append=on,path=${this.#logs}/console.log`, '-serial', 'chardev:console'],
    ].flat();
    const qemu = new HostProcess(
      spawn('setpriv', ['--pdeathsig', 'KILL', model.program, ...args], { cwd: this.#directory }),
    );
    this.#qemu = qemu;
    while ((await this.#ssh('root', 'true', 'ConnectTimeout=20')).code !== 0) {
      // After an error of KVM, QEMU pauses the guest and keeps running.
      if (qemu.hasEnded || qemu.output.includes('KVM internal error'))
        throw new Error(`QEMU stopped, see ${this.#logs}: ${qemu.output}`);
      await setTimeout(1000);
    }
    await this.run('systemctl is-system-running --wait || { systemctl --failed; false; }');
  }

  /** Runs a bash script in a new SSH session, and returns its output. Rejects if a command fails. */
  async run(script: string, user = 'root'): Promise<string> {
    const quoted = `'${(prelude + script).replaceAll("'", `'\\''`)}'`;
    const { code, stdout, stderr } = await this.#ssh(
      user,
      `timeout ${scriptSecondsMax} bash -c ${quoted} </dev/null`,
    );
    const transcript = `$ ${script}\n${stdout}${stderr}`;
    writeFileSync(join(this.#logs, 'commands.log'), transcript, { flag: 'a' });
    if (code !== 0) throw new Error(`a script exited with ${code}, see ${this.#logs}:\n${transcript}`);
    return stdout;
  }

  async reboot(): Promise<void> {
    // The shutdown may end the session before the command returns.
    await this.#ssh('root', 'systemctl reboot');
    await this.#qemu.exited;
    await this.boot();
  }

  /** The guest loses what it has not written to its disk. */
  async cutPower(): Promise<void> {
    process.kill(Number(readFileSync(join(this.#directory, 'pid'), 'utf8')), 'SIGKILL');
    await this.#qemu.exited;
  }

  /** Saves the guest's journal, and deletes the machine. */
  async remove(): Promise<void> {
    if (this.#qemu?.hasEnded === false) {
      const { stdout } = await this.#ssh('root', 'journalctl --no-pager', 'ConnectTimeout=60');
      writeFileSync(join(this.#logs, 'journal.log'), stdout);
      await this.cutPower();
    }
    rmSync(this.#directory, { recursive: true });
  }

  #ssh(user: string, command: string, ...more: string[]) {
    const options = [
      'BatchMode=yes',
      'LogLevel=error',
      'StrictHostKeyChecking=no',
      'UserKnownHostsFile=/dev/null',
      // The default exchange is slow under emulation.
      'KexAlgorithms=curve25519-sha256',
      // A login is slow too, so root keeps its connection. Another user logs out after each script.
      ...(user === 'root' ? ['ControlMaster=auto', 'ControlPath=ssh.socket', 'ControlPersist=yes'] : []),
      ...more,
    ].flatMap((option) => ['-o', option]);
    const { host, port } = this.endpointOf('ssh');
    const args = ['-F', 'none', '-i', join(imageDirectory, 'key'), ...options, '-p', String(port)];
    return runCommand('ssh', [...args, `${user}@${host}`, command], this.#directory);
  }
}
