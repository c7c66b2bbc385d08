import { stderrColors } from '../../host/terminal/colors.ts';

/**
 * Displays the progress of a long command as one line per step, with the step's duration. On a terminal, the
 * running step also shows a spinner and its latest detail.
 */
export class Steps {
  readonly #out: NodeJS.WriteStream;
  readonly #startedAt = performance.now();

  constructor(out: NodeJS.WriteStream = process.stderr) {
    this.#out = out;
  }

  /** Milliseconds since this object was created. */
  get elapsedMillis(): number {
    return performance.now() - this.#startedAt;
  }

  /**
   * Runs `work` as one step. `work` can report progress through `detail`. An error is marked and rethrown.
   */
  async run<T>(title: string, work: (detail: (text: string) => void) => Promise<T>): Promise<T> {
    const startedAt = performance.now();
    const formatDuration = (): string =>
      stderrColors.dim(`${((performance.now() - startedAt) / 1000).toFixed(2)} s`);
    let latest = '';
    let frame = 0;
    const render = (): void => {
      const mark = frames[frame++ % frames.length]!;
      this.#out.write(`\r\x1b[K${stderrColors.cyan(mark)} ${title} ${stderrColors.dim(latest)}`);
    };
    const timer = this.#out.isTTY ? setInterval(render, 80) : undefined;
    const finish = (mark: string, text: string): void => {
      clearInterval(timer);
      this.#out.write(
        `${this.#out.isTTY ? '\r\x1b[K' : ''}${mark} ${title} ${stderrColors.dim(text)} ${formatDuration()}\n`,
      );
    };
    try {
      const result = await work((text) => {
        latest = text;
      });
      finish(stderrColors.green('✔'), latest);
      return result;
    } catch (error) {
      finish(stderrColors.red('✘'), latest);
      throw error;
    }
  }

  /** Prints a line, over the spinner if a step is running. */
  line(text = ''): void {
    this.#out.write(`${this.#out.isTTY ? '\r\x1b[K' : ''}${text}\n`);
  }
}

const frames = ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏'];
