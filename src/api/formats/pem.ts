import { decodeBase64 } from '../../base/base64.ts';

/** A PEM block (RFC 7468), such as one that starts with `-----BEGIN CERTIFICATE-----`. */
export interface PemBlock {
  readonly type: string;
  readonly hasHeaders: boolean;
  readonly bytes: Uint8Array;
}

const block = /^-----BEGIN ([^\n]*)-----[ \t]*\r?\n(.*?)^-----END \1-----[ \t]*\r?$/ms;

/** Returns the PEM blocks in `text` in order. Text between blocks is ignored. */
export function pemBlocks(text: string): readonly PemBlock[] {
  // Split first, because the pattern would scan to the end of the input for every unterminated BEGIN line.
  return text.split(/^(?=-----BEGIN )/m).flatMap((part) => {
    const [, type, content = ''] = block.exec(part) ?? [];
    if (type === undefined) return [];
    const [, headers = '', body = ''] = /^((?:[^\n]*:[^\n]*\n)*)(.*)$/s.exec(content) ?? [];
    const bytes = decodeBase64(body.replaceAll(/\s/g, ''));
    return bytes === undefined ? [] : [{ type, hasHeaders: headers !== '', bytes }];
  });
}

/** Reports whether `bytes` is exactly one ASN.1 sequence, as a certificate or a certificate request is. */
export function isDerSequence(bytes: Uint8Array): boolean {
  const [tag, first = 0] = bytes;
  if (tag !== 0x30) return false;
  if (first < 0x80) return bytes.length === 2 + first;
  const lengthBytes = first & 0x7f;
  let length = 0;
  for (const byte of bytes.subarray(2, 2 + lengthBytes)) length = length * 256 + byte;
  return bytes.length === 2 + lengthBytes + length;
}
