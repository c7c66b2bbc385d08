import { textOf } from '../../api/formats/json.ts';
import { readJson } from '../../api/schema/json-reader.ts';
import type { Result } from '../../base/result.ts';
import { err, ok } from '../../base/result.ts';
import { decodeBase64, encodeBase64Url } from '../../base/base64.ts';
import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import { byteStringOf, bytesOfByteString } from '../../base/protobuf.ts';

/** The position of the next page of a list. Its encoding is identical to kube-apiserver's. */
export interface ContinueToken {
  /**
   * The revision at which every page is read, or -1 for the latest if the original revision was compacted.
   */
  readonly revision: number;
  /** The first key of the next page, without the list's prefix, such as `/default/web\0`. */
  readonly start: string;
}

/** Returns the unpadded base64url of `{"v":"meta.k8s.io/v1","rv":N,"start":"/default/web\u0000"}`. */
export function encodeContinueToken({ revision, start }: ContinueToken): string {
  // A key is a byte string, with one code unit per byte, and so is this JSON.
  return encodeBase64Url(bytesOfByteString(JSON.stringify({ v: 'meta.k8s.io/v1', rv: revision, start })));
}

export function decodeContinueToken(text: string): Result<ContinueToken, string> {
  const unpadded = text.replace(/(?<!=)=+$/, '');
  const bytes = /^[\w-]*$/.test(unpadded) ? decodeBase64(unpadded) : undefined;
  if (bytes === undefined) return err('continue key is not valid: illegal base64 data');
  const read = readJson(decodeUtf8(bytes));
  if (!read.ok) return err(`continue key is not valid: ${read.error}`);
  const { value } = read.value;
  if (typeof value !== 'object' || value === null) return err('continue key is not valid: not an object');
  const { v, rv, start } = value as { v?: unknown; rv?: unknown; start?: unknown };
  if (v !== 'meta.k8s.io/v1')
    return err(`continue key is not valid: server does not recognize this encoded version "${textOf(v)}"`);
  if (typeof rv !== 'number' || !Number.isSafeInteger(rv) || rv === 0 || rv < -1) {
    return err('continue key is not valid: incorrect encoded start resourceVersion (version meta.k8s.io/v1)');
  }
  // A start outside the list's prefix could read other resources.
  if (typeof start !== 'string' || !start.startsWith('/') || start.includes('/../')) {
    return err('continue key is not valid: incorrect encoded start key');
  }
  return ok({ revision: rv, start: byteStringOf(encodeUtf8(start)) });
}
