import { access, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { shortageCodeOf, shortageRemedyOf } from '../platform/errors.ts';
import type { Platform } from '../platform/platform.ts';
import type { HostRole } from './data-directory.ts';

const tickMillis = 1000;
const probeIntervalTicks = 10;
/** A failed write is repeated at each tick, and reported after this many. */
const failuresMin = 3;
const hangingTicksMin = 10;
/** A busy disk can delay an fsync for many seconds, which must not cost a node its pods. */
const unusableTicksMin = 120;
/** Eviction frees a full disk, and the other shortages are not the disk's. */
const shortages: ReadonlySet<string | undefined> = new Set(['ENOSPC', 'EMFILE', 'ENFILE', 'ENOMEM']);

/** Finds a disk that rejects writes or hangs, by writing a small file in a data directory. */
export class DiskProbe {
  readonly #platform: Pick<Platform, 'clock' | 'logger' | 'lastingErrors'>;
  readonly #role: HostRole;
  readonly #directory: string;
  /** Time is counted in ticks, so that a suspended process does not blame its disk. */
  #ticks = 0;
  #isWriting = false;
  #failures = 0;
  /** Why the directory is unusable. */
  problem: string | undefined;

  constructor(
    platform: Pick<Platform, 'clock' | 'logger' | 'lastingErrors'>,
    role: HostRole,
    directory: string,
  ) {
    this.#role = role;
    this.#platform = platform;
    this.#directory = directory;
  }

  async run(signal: AbortSignal): Promise<void> {
    while (await this.#platform.clock.sleep(tickMillis, signal)) {
      this.#ticks++;
      if (!this.#isWriting) {
        if (this.#failures > 0 || this.#ticks >= probeIntervalTicks) void this.#write();
      } else if (this.#ticks >= hangingTicksMin) {
        this.#report('the disk hangs: a write does not finish', this.#ticks >= unusableTicksMin);
      }
    }
  }

  async #write(): Promise<void> {
    this.#isWriting = true;
    this.#ticks = 0;
    try {
      // The mount point of a disk that was unmounted is writable, but has no data.
      await access(join(this.#directory, `${this.#role}.json`));
      await writeFile(join(this.#directory, 'write-probe'), 'written\n', { mode: 0o600, flush: true });
      this.#failures = 0;
      this.problem = undefined;
      this.#platform.lastingErrors?.clear('disk', this.#directory);
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      const cause = `${code === 'ENOENT' ? 'its data is missing' : 'writes fail'}: ${message}`;
      if (++this.#failures >= failuresMin)
        this.#report(cause, !shortages.has(code), shortageRemedyOf(shortageCodeOf(error)));
    }
    this.#isWriting = false;
  }

  #report(
    cause: string,
    isUnusable: boolean,
    remedy = 'check the disk with `dmesg`, and mount it writable',
  ): void {
    const { lastingErrors, logger } = this.#platform;
    const object = this.#directory;
    if (isUnusable && this.problem === undefined)
      logger.error('the data directory is unusable', { directory: object, problem: cause });
    this.problem = isUnusable ? `the data directory ${object} is unusable: ${cause}` : undefined;
    lastingErrors?.publish({ component: 'disk', object, cause, remedy, isImmediate: true });
  }
}
