import { searchPath } from '../../linux/network-commands.ts';
import type { Platform } from '../../platform/platform.ts';
import { containFailure } from '../failures.ts';
import { LayerTools } from '../runtime/images/layer-tools.ts';
import { isOnSameDisk } from './same-disk.ts';
import { formatUsage, type Reading } from './signals.ts';

const directoriesMax = 5;
/** A directory with less than this part of the disk counts towards its parent. It also bounds the output of du. */
const listedShare = 0.01;
/** The timeout of du, after which the directories that it has finished are listed. */
const searchMillisMax = 30_000;
/** The pause after a search is at least this multiple of its duration, which bounds the share of one core. */
const pauseFactor = 10;
/** A result is used for this long, unless the disk's usage changes by `listedShare`. */
const validMillis = 600_000;

/** Finds the directories that take the most bytes or inodes of a disk, in the background. */
export class LargestDirectories {
  readonly #platform: Platform;
  readonly #directory: string;
  #found: { readonly reading: Reading; readonly atMillis: number; readonly text: string } | undefined;
  #pauseEndMillis = 0;

  /** `directory` is any directory on the disk. */
  constructor(platform: Platform, directory: string) {
    this.#platform = platform;
    this.#directory = directory;
  }

  /** Returns the last result, and starts a search if that is outdated. The search calls `finished`. */
  describe(reading: Reading, signal: AbortSignal, finished: () => void): string {
    const { clock } = this.#platform;
    const [found, startMillis] = [this.#found, clock.monotonicMillis()];
    const isRecent = found !== undefined && startMillis - found.atMillis < validMillis;
    const isValid =
      isRecent && Math.abs(found.reading.available - reading.available) < reading.total * listedShare;
    if (!isValid && startMillis >= this.#pauseEndMillis) {
      this.#pauseEndMillis = Infinity;
      void this.#search(reading, signal)
        .catch((error: unknown) => {
          const task = 'find the largest directories';
          return `failed to ${task}: ${containFailure(this.#platform, 'background-task', error, { task })}`;
        })
        .then((text) => {
          const atMillis = clock.monotonicMillis();
          this.#found = { reading, atMillis, text };
          this.#pauseEndMillis = atMillis + pauseFactor * (atMillis - startMillis);
          return finished();
        });
    }
    return found?.text ?? 'the largest directories are being measured';
  }

  async #search({ resource, total }: Reading, signal: AbortSignal): Promise<string> {
    const unit = resource === 'inodes' ? '--inodes' : '--block-size=1';
    const options = ['--one-file-system', '--null', unit, `--threshold=${Math.ceil(total * listedShare)}`];
    const command = ['nice', 'du', ...options, '--', await this.#findTop()] as const;
    const timeout = new AbortController();
    const timer = this.#platform.clock.setTimer(searchMillisMax, () => timeout.abort());
    const { stdout, stderr } = await new LayerTools(this.#platform, { toolPath: searchPath, isRoot: true })
      .run(command, { signal: AbortSignal.any([signal, timeout.signal]) })
      .finally(() => timer.cancel());
    const largest = largestIn(stdout).map(({ path, amount }) => `${path} (${formatUsage(resource, amount)})`);
    const limit = `du did not finish within ${searchMillisMax / 1000} s`;
    if (largest.length === 0)
      return `failed to find the largest directories: ${timeout.signal.aborted ? limit : stderr}`;
    return `the largest directories are ${largest.join(', ')}${timeout.signal.aborted ? `, but ${limit}` : ''}`;
  }

  /** Returns the highest parent directory that is on the same disk. */
  async #findTop(): Promise<string> {
    const { files } = this.#platform;
    let top = await files.resolve(this.#directory);
    while (top !== '/' && (await isOnSameDisk(files, top, parentOf(top)))) top = parentOf(top);
    return top;
  }
}

/** Returns the largest directories in the output of du, each without the subdirectories that the output lists. */
export function largestIn(output: string): readonly { readonly path: string; readonly amount: number }[] {
  const totals = new Map(
    output.matchAll(/(\d+)\t([^\0]+)\0/g).map(([, total, path]) => [path!, Number(total)]),
  );
  const own = new Map(totals);
  for (const [path, total] of totals)
    if (path !== '/' && own.has(parentOf(path))) own.set(parentOf(path), own.get(parentOf(path))! - total);
  return [...own]
    .toSorted(([, a], [, b]) => b - a)
    .slice(0, directoriesMax)
    // Pods choose names, and the operator's terminal would interpret their control characters.
    .map(([path, amount]) => ({ path: path.replaceAll(/\p{C}/gu, '?'), amount }));
}

function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/')) || '/';
}
