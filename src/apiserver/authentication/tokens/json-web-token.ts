import { mapOf, textOf } from '../../../api/formats/json.ts';
import type { JsonMap } from '../../../api/formats/json.ts';
import { decodeBase64 } from '../../../base/base64.ts';
import { decodeUtf8 } from '../../../base/bytes.ts';

/** What a token says, unproven; empty when it is no JSON Web Token. */
export function unprovenClaims(token: string): JsonMap {
  const bytes = decodeBase64(token.split('.')[1] ?? '');
  if (bytes === undefined) return {};
  try {
    return mapOf(JSON.parse(decodeUtf8(bytes)));
  } catch {
    return {};
  }
}

/** Who is said to have made it: whether it is worth a look. */
export function issuerOf(token: string): string {
  return textOf(unprovenClaims(token)['iss']);
}
