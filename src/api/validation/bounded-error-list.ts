/**
 * The limit on the total length of the errors for one request body, in characters. Each error repeats its
 * path, so without a limit they could exceed the maximum string length.
 */
export const errorsLengthMax = 1_000_000;

/** Collects the error messages for one request body, up to a total length limit. */
export class BoundedErrorList {
  readonly list: string[] = [];
  #length = 0;

  /** Whether further errors are dropped, in which case callers can skip formatting them. */
  get isFull(): boolean {
    return this.#length > errorsLengthMax;
  }

  add(text: string): void {
    if (this.isFull) return;
    this.list.push(text);
    this.#length += 1 + text.length;
  }
}
