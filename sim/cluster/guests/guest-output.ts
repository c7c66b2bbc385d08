import type { OutputStream } from '../../../src/platform/processes.ts';

/** A longer line is split. */
const lineLengthMax = 16_384;

/** Splits the output of one process into lines. */
export class GuestOutput {
  readonly #onLine: (line: string) => void;
  readonly #partial: Record<OutputStream, string> = { stdout: '', stderr: '' };

  constructor(onLine: (line: string) => void) {
    this.#onLine = onLine;
  }

  write(stream: OutputStream, text: string): void {
    const lines = (this.#partial[stream] + text).split('\n');
    const rest = lines.pop()!;
    const isLong = rest.length > lineLengthMax;
    this.#partial[stream] = isLong ? '' : rest;
    for (const line of isLong ? [...lines, rest] : lines)
      for (let at = 0; at < line.length; at += lineLengthMax)
        this.#onLine(line.slice(at, at + lineLengthMax));
  }

  /** Reports the lines that have no line break yet. */
  flush(): void {
    this.write('stdout', '\n');
    this.write('stderr', '\n');
  }
}
