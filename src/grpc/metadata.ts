import { decodeBase64 } from '../base/base64.ts';
import type { HeaderBlock } from './header-block.ts';

/**
 * The custom headers of a call. Names are lower case. Names that end in `-bin` have binary values, sent as
 * base64.
 */
export interface Metadata {
  /** Returns a header's value. Repeated values are joined with commas, as in HTTP. */
  get(name: string): string | undefined;
  /** Returns the bytes of a `-bin` header, or undefined if it is absent or not valid base64. */
  getBytes(name: string): Uint8Array | undefined;
}

/** The metadata of a header block. */
export class BlockMetadata implements Metadata {
  readonly #block: HeaderBlock;

  constructor(block: HeaderBlock) {
    this.#block = block;
  }

  get(name: string): string | undefined {
    const { fields } = this.#block;
    let value: string | undefined;
    for (let i = 0; i < fields.length; i += 2) {
      if (fields[i] === name) value = value === undefined ? fields[i + 1]! : `${value},${fields[i + 1]!}`;
    }
    return value;
  }

  getBytes(name: string): Uint8Array | undefined {
    const value = this.#block.get(name);
    return value === undefined ? undefined : decodeBase64(value);
  }
}
