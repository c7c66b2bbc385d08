/**
 * A decoded, ordered list of header fields. Identical blocks are decoded once and shared, so a consumer may
 * cache what it computes from a block in `derived`.
 */
export class HeaderBlock {
  /** Alternating names and values, with one character per octet. */
  readonly fields: readonly string[];
  /**
   * Whether the list exceeded our size limit (RFC 9113 §6.5.2), in which case the remaining fields were
   * dropped.
   */
  readonly oversize: boolean;
  derived: unknown;

  constructor(fields: readonly string[], oversize: boolean) {
    this.fields = fields;
    this.oversize = oversize;
  }

  /** Returns the first value of a field. */
  get(name: string): string | undefined {
    const { fields } = this;
    for (let i = 0; i < fields.length; i += 2) if (fields[i] === name) return fields[i + 1];
    return undefined;
  }
}
