/** The bounds of a displayed log. A container can write faster than a page can show. */
export const logLinesMax = 2000;
export const logLineCharsMax = 2000;

/** Terminal escape sequences, such as colours, and the control characters other than tab. */
// eslint-disable-next-line no-control-regex
const unprintable = /\u001b\[[0-?]*[ -/]*[@-~]|[\u0000-\u0008\u000b-\u001f\u007f]/g;

/** The end of a container's log, as printable lines. */
export class LogBuffer {
  /** The last complete lines. */
  lines: readonly string[] = [];
  /** The number of complete lines ever received. */
  count = 0;
  readonly #decoder = new TextDecoder();
  #partial = '';

  /** The text after the last line break. */
  get partial(): string {
    return printable(this.#partial);
  }

  push(chunk: Uint8Array): void {
    const parts = (this.#partial + this.#decoder.decode(chunk, { stream: true })).split('\n');
    // One more character is kept, so that `printable` still sees that the line is too long.
    this.#partial = parts.pop()!.slice(0, logLineCharsMax + 1);
    this.count += parts.length;
    this.lines = [...this.lines, ...parts.slice(-logLinesMax).map(printable)].slice(-logLinesMax);
  }
}

function printable(line: string): string {
  const text = line.slice(0, logLineCharsMax).replaceAll(unprintable, '');
  return line.length > logLineCharsMax ? `${text} …` : text;
}
