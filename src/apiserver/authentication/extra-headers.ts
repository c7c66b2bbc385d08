import { setOwn } from '../../api/formats/json.ts';
import { percentDecoded } from '../../base/percent.ts';
import { headerValues } from '../../platform/http.ts';
import type { HttpServerRequest } from '../../platform/http.ts';
import type { User } from './user.ts';

/**
 * Reads a user's extra attributes from headers. The key is the header name after the prefix. `prefixes` must
 * be lower case.
 */
export function extraOf(request: HttpServerRequest, prefixes: readonly string[]): User['extra'] {
  const extra: Record<string, readonly string[]> = {};
  for (const prefix of prefixes) {
    for (const header of Object.keys(request.headers)) {
      if (!header.startsWith(prefix)) continue;
      const key = percentDecoded(header.slice(prefix.length));
      const known = Object.hasOwn(extra, key) ? extra[key]! : [];
      setOwn(extra, key, [...known, ...headerValues(request, header)]);
    }
  }
  return extra;
}
