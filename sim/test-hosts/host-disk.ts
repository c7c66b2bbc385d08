import { execFile, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

import { assert } from '../../src/base/assert.ts';

/** The kernel releases a file system only after the last mount namespace with it has gone. */
const releaseMillisMax = 30_000;
/** EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH, on standard input. Node.js cannot call ioctl. */
const shutdownSource = 'ioctl(STDIN, 0x8004587d, my $flags = pack("L", 2)) or die "$!\\n"';

/**
 * The disk of a test host: ext4 in a sparse file, mounted through a loop device in the mount namespace of the process
 * `rack`. The kernel frees the loop device when that namespace ends.
 */
export class HostDisk {
  /** The mount point in that namespace. It must have no symbolic links. */
  readonly mountPoint: string;
  /** The same directory, as this process reaches it. */
  readonly path: string;
  readonly #image: string;
  readonly #rack: number;

  constructor(mountPoint: string, rack: number) {
    this.mountPoint = mountPoint;
    this.path = `/proc/${rack}/root${mountPoint}`;
    this.#image = `${mountPoint}.img`;
    this.#rack = rack;
  }

  async create(megabytes: number): Promise<void> {
    fs.mkdirSync(this.mountPoint);
    fs.writeFileSync(this.#image, '', { flag: 'wx' });
    fs.truncateSync(this.#image, megabytes * 1024 * 1024);
    const layout = ['-m', '0', '-O', '^resize_inode', '-E', 'lazy_itable_init,lazy_journal_init,nodiscard'];
    await this.#run('mkfs.ext4', '-q', ...layout, this.#image);
    await this.#mount();
  }

  /** Drops everything that was not synced. The disk then fails all operations until `recover` is called. */
  cutPower(): void {
    const descriptor = fs.openSync(this.path, 'r');
    try {
      // The ioctl stops any ext4 file system, including this machine's. So it goes only to this descriptor, and only
      // if that is on the loop device of this disk's own file.
      const device = this.#findLoopDevice();
      assert(
        device !== undefined && fs.fstatSync(descriptor).dev === fs.statSync(device).rdev,
        `cannot cut the power of ${this.mountPoint}: it is not a mount of ${this.#image}`,
      );
      const { status, stderr } = spawnSync('perl', ['-e', shutdownSource], {
        stdio: [descriptor, 'ignore', 'pipe'],
        encoding: 'utf8',
      });
      assert(status === 0, `failed to cut the power of ${this.mountPoint}: ${stderr}`);
    } finally {
      fs.closeSync(descriptor);
    }
  }

  /** Mounts the disk again, which replays its journal. The host's processes must have exited. */
  async recover(): Promise<void> {
    await this.#run('umount', '--lazy', this.mountPoint);
    const until = performance.now() + releaseMillisMax;
    while (this.#findLoopDevice() !== undefined) {
      assert(performance.now() < until, `failed to unmount ${this.mountPoint}: a file on it is still open`);
      await sleep(10);
    }
    await this.#mount();
  }

  /** Allocates all free space, or frees it again. Either change survives a power cut. */
  async setFull(isFull: boolean): Promise<void> {
    // fallocate keeps the blocks that it got before it failed, and cat takes any that are left.
    const fill = 'fallocate -l "$(stat -c %s "$2")" filler; cat /dev/zero >>filler; sync filler';
    const script = `cd "$1" && mountpoint -q . && { ${isFull ? fill : 'rm -f filler && sync .'}; }`;
    await this.#run('sh', '-c', script, 'fill', this.mountPoint, this.#image);
  }

  #findLoopDevice(): string | undefined {
    const name = fs.readdirSync('/sys/block').find((each) => backingFileOf(each) === this.#image);
    return name && `/dev/${name}`;
  }

  /** With noauto_da_alloc, ext4 does not make up for a missing fsync before a rename, as other file systems do not. */
  async #mount(): Promise<void> {
    const options = 'loop,noinit_itable,noauto_da_alloc';
    await this.#run('mount', '-t', 'ext4', '-o', options, this.#image, this.mountPoint);
  }

  async #run(...command: readonly string[]): Promise<void> {
    await promisify(execFile)('nsenter', ['-t', String(this.#rack), '-m', ...command]);
  }
}

/** Returns the file behind a block device, or undefined if it is not an attached loop device. */
function backingFileOf(device: string): string | undefined {
  try {
    return fs.readFileSync(`/sys/block/${device}/loop/backing_file`, 'utf8').trimEnd();
  } catch {
    return undefined;
  }
}
