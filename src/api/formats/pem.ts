import { decodeBase64 } from '../../base/base64.ts';

/** A block of RFC 7468: `-----BEGIN CERTIFICATE-----`. */
export interface PemBlock {
  readonly type: string;
  readonly hasHeaders: boolean;
  readonly bytes: Uint8Array;
}

const block = /^-----BEGIN ([^\n]*)-----[ \t]*\r?\n(.*?)^-----END \1-----[ \t]*\r?$/ms;

/** The blocks in `text`, in order; what is between them means nothing. */
export function pemBlocks(text: string): readonly PemBlock[] {
  // Each beginning that has no end would be read to the end of all.
  return text.split(/^(?=-----BEGIN )/m).flatMap((part) => {
    const [, type, content = ''] = block.exec(part) ?? [];
    if (type === undefined) return [];
    const [, headers = '', body = ''] = /^((?:[^\n]*:[^\n]*\n)*)(.*)$/s.exec(content) ?? [];
    const bytes = decodeBase64(body.replaceAll(/\s/g, ''));
    return bytes === undefined ? [] : [{ type, hasHeaders: headers !== '', bytes }];
  });
}

/** Whether `bytes` are one ASN.1 sequence and nothing else, as certificates and requests for them are. */
export function isDerSequence(bytes: Uint8Array): boolean {
  const [tag, first = 0] = bytes;
  if (tag !== 0x30) return false;
  if (first < 0x80) return bytes.length === 2 + first;
  const lengthBytes = first & 0x7f;
  let length = 0;
  for (const byte of bytes.subarray(2, 2 + lengthBytes)) length = length * 256 + byte;
  return bytes.length === 2 + lengthBytes + length;
}
