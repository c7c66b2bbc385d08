import { decodeBase64 } from '../../base/base64.ts';
import { decodeUtf8, emptyBytes } from '../../base/bytes.ts';
import { derValues } from '../../base/der.ts';
import { pemBlocks } from '../formats/pem.ts';
import { parseTime } from '../formats/time.ts';

const versionTag = 0xa0;
const shortTimeTag = 0x17;

/**
 * Returns the notAfter time (RFC 5280 §4.1.2.5) of the first certificate in base64-encoded PEM, or undefined
 * if it cannot be parsed.
 */
export function expiryMillis(certificate: string): number | undefined {
  const [block] = pemBlocks(decodeUtf8(decodeBase64(certificate) ?? emptyBytes));
  const [content] = derValues(derValues(block?.bytes)[0]?.content);
  const fields = derValues(content?.content).filter(({ tag }) => tag !== versionTag);
  const [, , , validity] = fields;
  const [, notAfter] = derValues(validity?.content);
  if (notAfter === undefined) return undefined;
  const text = decodeUtf8(notAfter.content);
  // UTCTime has a two-digit year, which covers 1950 to 2049.
  const century = notAfter.tag === shortTimeTag ? (Number(text.slice(0, 2)) < 50 ? '20' : '19') : '';
  const [year, month, day, hour, minute, second] =
    /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)Z$/.exec(century + text)?.slice(1) ?? [];
  return parseTime(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
}
