import { setOwn } from '../../api/formats/json.ts';
import { percentDecoded } from '../../base/percent.ts';
import { headerValues } from '../../platform/http.ts';
import type { HttpServerRequest } from '../../platform/http.ts';
import type { User } from './user.ts';

/** What headers say of a user beyond name and groups: the rest of a header's name is the key. `prefixes` in lower case. */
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
