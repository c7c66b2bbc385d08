/** In characters. One body can be wrong in more words than a string holds: each complaint repeats its path, however long that is. */
export const complaintsLengthMax = 1_000_000;

/** What is wrong with one body, until the bound is reached. */
export class Complaints {
  readonly list: string[] = [];
  #length = 0;

  /** Then nothing more is taken, and need not be put into words. */
  get isFull(): boolean {
    return this.#length > complaintsLengthMax;
  }

  add(text: string): void {
    if (this.isFull) return;
    this.list.push(text);
    this.#length += 1 + text.length;
  }
}
