import { closeSync, openSync, writeFileSync } from 'node:fs';

const bufferedCharactersMax = 1 << 16;

/** A new text file that is written in large pieces. */
export class BufferedFile {
  readonly #descriptor: number;
  #buffer = '';

  constructor(path: string) {
    this.#descriptor = openSync(path, 'w');
  }

  write(text: string): void {
    this.#buffer += text;
    if (this.#buffer.length >= bufferedCharactersMax) this.#flush();
  }

  close(): void {
    try {
      this.#flush();
    } finally {
      closeSync(this.#descriptor);
    }
  }

  #flush(): void {
    const text = this.#buffer;
    this.#buffer = '';
    writeFileSync(this.#descriptor, text);
  }
}
