import type { Platform } from '../../platform/platform.ts';
import type { LayerTools } from './images/layer-tools.ts';
import type { FilesystemUsage } from './runtime.ts';

/** The upper directories of a container's overlays, in its run directory (isolation/). */
const upperDirectories = ['up', 'host'];

/** The shortest pause between two measurements. */
const pauseMillisMin = 5_000;
/**
 * The pause is at least this multiple of the last measurement's duration, which bounds the share of one core.
 */
const pauseFactor = 4;
/** How long a caller waits for a measurement before it receives the previous one. */
const waitMillisMax = 1_000;
/** The timeout of du. Layers that it has not reached retain their previous measurements. */
const measureMillisMax = 60_000;

/**
 * Measures and frees what containers have written to their root file systems. The number of files is
 * unbounded, so du does the work off the agent's thread, for all containers at once.
 */
export class WritableLayers {
  readonly #platform: Platform;
  readonly #tools: LayerTools;
  readonly #stopping = new AbortController();
  /** The latest measurements, by run directory. */
  #usage: ReadonlyMap<string, FilesystemUsage> = new Map();
  #measuring: Promise<void> | undefined;
  #dueAtMillis = 0;

  constructor(platform: Platform, tools: LayerTools) {
    this.#platform = platform;
    this.#tools = tools;
  }

  /** Returns the latest usage by run directory, after a new measurement if one is due and finishes soon. */
  async usage(runDirectories: readonly string[]): Promise<ReadonlyMap<string, FilesystemUsage>> {
    const { clock, containment } = this.#platform;
    const isDue = this.#measuring === undefined && clock.monotonicMillis() >= this.#dueAtMillis;
    if (!isDue || runDirectories.length === 0) return this.#usage;
    const startMillis = clock.monotonicMillis();
    const finished = new AbortController();
    this.#measuring = this.#measure(runDirectories)
      .catch((error: unknown) =>
        containment.contain('background-task', error, { task: 'measure writable layers' }),
      )
      .finally(() => {
        const nowMillis = clock.monotonicMillis();
        this.#dueAtMillis = nowMillis + Math.max(pauseMillisMin, pauseFactor * (nowMillis - startMillis));
        this.#measuring = undefined;
        finished.abort();
      });
    await clock.sleep(waitMillisMax, finished.signal);
    return this.#usage;
  }

  /** Frees the writable layer of a container that has exited. Rejects with a DiskError. */
  async remove(runDirectory: string): Promise<void> {
    for (const name of upperDirectories) await this.#tools.removeTree(`${runDirectory}/${name}`);
  }

  async shutdown(): Promise<void> {
    this.#stopping.abort();
    await this.#measuring;
  }

  async #measure(runDirectories: readonly string[]): Promise<void> {
    const previous = this.#usage;
    // Measure the largest layers last, so that they cannot use up the time for the others.
    const inodesOf = (directory: string): number => previous.get(directory)?.inodesUsed ?? 0;
    const ordered = runDirectories.toSorted((a, b) => inodesOf(a) - inodesOf(b));
    const paths: string[] = [];
    for (const path of ordered.flatMap(upperPathsOf))
      if (await this.#platform.disk.exists(path)) paths.push(path);
    const bytes = await this.#runDu('--block-size=1', paths);
    const inodes = await this.#runDu('--inodes', paths);
    const measured = new Set(paths);
    const usage = new Map<string, FilesystemUsage>();
    for (const directory of ordered) {
      const own = upperPathsOf(directory).filter((path) => measured.has(path));
      const [usedBytes, inodesUsed] = [sumOf(own, bytes), sumOf(own, inodes)];
      const layerUsage =
        usedBytes === undefined
          ? previous.get(directory)
          : { usedBytes, inodesUsed: inodesUsed ?? inodesOf(directory) };
      if (layerUsage !== undefined) usage.set(directory, layerUsage);
    }
    this.#usage = usage;
  }

  /** Returns du's total for each path that it has finished. */
  async #runDu(unit: string, paths: readonly string[]): Promise<ReadonlyMap<string, number>> {
    if (paths.length === 0) return new Map();
    const { clock, logger } = this.#platform;
    const cancel = new AbortController();
    const abort = (): void => cancel.abort();
    const timer = clock.setTimer(measureMillisMax, abort);
    const { signal: stopping } = this.#stopping;
    if (stopping.aborted) abort();
    stopping.addEventListener('abort', abort);
    try {
      const command = ['du', '--summarize', '--one-file-system', '--null', unit, '--', ...paths] as const;
      // du exits with 1 if a file disappears while it runs, and its totals are still valid.
      const { exitCode, stdout, stderr } = await this.#tools.run(command, { signal: cancel.signal });
      if ((exitCode > 1 || stdout === '') && !stopping.aborted) {
        const problem = cancel.signal.aborted ? `du took more than ${measureMillisMax} ms` : stderr;
        logger.warn('failed to measure writable layers', { problem });
      }
      return new Map(
        [...stdout.matchAll(/(\d+)\t([^\0]+)\0/g)].map(([, total, path]) => [path!, Number(total)]),
      );
    } finally {
      timer.cancel();
      stopping.removeEventListener('abort', abort);
    }
  }
}

function upperPathsOf(runDirectory: string): readonly string[] {
  return upperDirectories.map((name) => `${runDirectory}/${name}`);
}

/** Returns the sum of the paths' totals, or undefined if there are no paths or one has no total. */
function sumOf(paths: readonly string[], totals: ReadonlyMap<string, number>): number | undefined {
  if (paths.length === 0 || !paths.every((path) => totals.has(path))) return undefined;
  return paths.reduce((sum, path) => sum + totals.get(path)!, 0);
}
