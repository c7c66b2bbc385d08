import { DiskError } from '../../../platform/errors.ts';
import type { Platform } from '../../../platform/platform.ts';
import { defaultLogBounds, type LogBounds } from '../container-log.ts';
import { listIfExists, removeIfExists } from '../files.ts';
import { logFileAt, rotatedPath, rotationsOf } from '../log-files.ts';
import { readFileSize } from '../log-usage.ts';
import { RuntimeError } from '../runtime.ts';
import type { ContainerTable } from './container-table.ts';
import type { CriClient } from './cri-client.ts';

/** How often log sizes are checked, like upstream's containerLogMonitorInterval. */
const measureMillis = 10_000;

/**
 * Rotates the logs of running containers and retains the newest files. CRI runtimes write logs but never
 * rotate them.
 */
export class LogRotation {
  readonly #platform: Platform;
  readonly #client: CriClient;
  readonly #table: ContainerTable;
  readonly #bounds: LogBounds;
  readonly #counts = new Map<string, number>();
  readonly #rotating = new Set<string>();
  #dueAtMillis = 0;

  constructor(platform: Platform, client: CriClient, table: ContainerTable, bounds = defaultLogBounds) {
    this.#platform = platform;
    this.#client = client;
    this.#table = table;
    this.#bounds = bounds;
  }

  /** Loads a log's rotation count from its file names, which includes rotations before an agent restart. */
  async loadCount(containerId: string, path: string): Promise<void> {
    if (this.#counts.has(containerId)) return;
    const { directory, name } = logFileAt(path);
    const names = await listIfExists(this.#platform.disk, directory);
    this.#counts.set(containerId, rotationsOf(name, names).at(-1) ?? 0);
  }

  isRotating(containerId: string): boolean {
    return this.#rotating.has(containerId);
  }

  /** Returns the rotation count. Call `loadCount` first. */
  countOf(containerId: string): number {
    return this.#counts.get(containerId) ?? 0;
  }

  /** Rotates oversized logs and reopens missing ones, if a check is due. */
  async run(): Promise<void> {
    const { clock, logger } = this.#platform;
    if (clock.monotonicMillis() < this.#dueAtMillis) return;
    this.#dueAtMillis = clock.monotonicMillis() + measureMillis;
    const running = this.#table.running();
    for (const id of this.#counts.keys()) if (this.#table.get(id) === undefined) this.#counts.delete(id);
    for (const { id, logPath } of running) {
      try {
        const sizeBytes = await readFileSize(this.#platform.disk, logPath);
        // The log was deleted, or the agent was killed in the middle of a rotation.
        if (sizeBytes === undefined) await this.#reopen(id, logPath);
        else if (sizeBytes > this.#bounds.fileBytesMax) await this.#rotate(id, logPath);
      } catch (error) {
        if (!(error instanceof DiskError || error instanceof RuntimeError)) throw error;
        logger.warn('failed to rotate container log', { path: logPath, problem: error.message });
      }
    }
  }

  async #rotate(containerId: string, path: string): Promise<void> {
    await this.loadCount(containerId, path);
    const rotation = this.countOf(containerId) + 1;
    const { disk } = this.#platform;
    const rotated = rotatedPath(path, rotation);
    this.#rotating.add(containerId);
    try {
      await disk.rename(path, rotated);
      try {
        await this.#reopen(containerId, path);
      } catch (error) {
        // The runtime still writes to the renamed file, unless only its response was lost.
        if (!(await disk.exists(path))) await disk.rename(rotated, path);
        else this.#counts.set(containerId, rotation);
        throw error;
      }
    } finally {
      this.#rotating.delete(containerId);
    }
  }

  /** Has the runtime create the log again, and then removes the oldest rotated files. */
  async #reopen(containerId: string, path: string): Promise<void> {
    const { disk } = this.#platform;
    const { directory, name } = logFileAt(path);
    await this.#client.call('ReopenContainerLog', { containerId });
    const rotations = rotationsOf(name, await listIfExists(disk, directory));
    this.#counts.set(containerId, Math.max(this.countOf(containerId), rotations.at(-1) ?? 0));
    for (const old of rotations.toReversed().slice(this.#bounds.filesMax - 1))
      await removeIfExists(disk, rotatedPath(path, old));
  }
}
