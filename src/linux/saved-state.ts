import { decodeUtf8, encodeUtf8 } from '../base/bytes.ts';
import type { Timer } from '../platform/clock.ts';
import { DiskError } from '../platform/errors.ts';
import type { Platform } from '../platform/platform.ts';

/** The minimum interval between two writes, because the rules for thousands of Services take megabytes. */
const saveMillisMin = 10_000;

/**
 * A copy of network state that comes from the API, so that an agent that restarts while no API server responds can
 * still repair that state. It is a cache: a failure to write or read it is only logged.
 */
export class SavedState {
  readonly #platform: Platform;
  readonly #directory: string;
  readonly #path: string;
  #pending: (() => string) | undefined;
  #pause: Timer | undefined;
  #writing: Promise<void> = Promise.resolve();

  constructor(platform: Platform, directory: string, name: string) {
    this.#platform = platform;
    this.#directory = directory;
    this.#path = `${directory}/${name}`;
  }

  /** Saves the result of `render`, which is called now or, after a recent write, up to 10 s later. */
  save(render: () => string): void {
    this.#pending = render;
    if (this.#pause === undefined) this.#flush();
  }

  /** Returns the saved text, or undefined if there is none. */
  async load(): Promise<string | undefined> {
    try {
      await using file = await this.#platform.disk.open(this.#path, 'read');
      return decodeUtf8(await file.read(0, await file.size()));
    } catch (error) {
      if (!(error instanceof DiskError) || error.code !== 'ENOENT') this.#report(error);
      return undefined;
    }
  }

  /** Writes what is pending. */
  async close(): Promise<void> {
    this.#flush();
    this.#pause?.cancel();
    await this.#writing;
  }

  #flush(): void {
    const render = this.#pending;
    this.#pause?.cancel();
    this.#pending = undefined;
    this.#pause = render && this.#platform.clock.setTimer(saveMillisMin, () => this.#flush());
    if (render === undefined) return;
    this.#writing = this.#writing.then(() => this.#write(render())).catch((error) => this.#report(error));
  }

  async #write(text: string): Promise<void> {
    const { disk } = this.#platform;
    const temporary = `${this.#path}.new`;
    await disk.makeDirectory(this.#directory);
    if (await disk.exists(temporary)) await disk.remove(temporary);
    const file = await disk.open(temporary, 'create', 0o600);
    try {
      await file.write(0, encodeUtf8(text));
      await file.sync();
    } finally {
      await file.close();
    }
    await disk.rename(temporary, this.#path);
  }

  #report(error: unknown): void {
    const { containment, logger } = this.#platform;
    if (!(error instanceof DiskError))
      containment.contain('background-task', error, { task: 'saved-network' });
    else logger.warn('failed to access the saved network state', { problem: error.message });
  }
}
