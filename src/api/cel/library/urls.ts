import { encodeUtf8 } from '../../../base/bytes.ts';
import { equalJson } from '../../formats/json.ts';
import { parseUrl } from '../../formats/url.ts';
import type { UrlParts } from '../../formats/url.ts';
import { traversal } from '../cost.ts';
import { spendOn } from '../effort.ts';
import { EvaluationError } from '../failure.ts';
import { global, member } from '../functions.ts';
import type { Library } from '../functions.ts';
import { bool, listOf, mapOf, opaque, string } from '../types.ts';
import type { TypeOf } from '../types.ts';
import { Foreign, PlainList, PlainMap } from '../values.ts';
import type { Mapping } from '../values.ts';

class Url extends Foreign {
  readonly typeName = 'kubernetes.URL';
  readonly #parts: UrlParts;
  constructor(parts: UrlParts) {
    super();
    this.#parts = parts;
  }
  /** Charges for all parts, because the caller may read any of them. */
  get parts(): UrlParts {
    for (const part of Object.values(this.#parts)) spendOn(part);
    return this.#parts;
  }
  equals(other: Foreign): boolean {
    return other instanceof Url && equalJson(this.parts, other.parts);
  }
}

const urlType: TypeOf<Url> = opaque('kubernetes.URL');

export const urlLibrary: Library = {
  url: [global([string], urlType, urlOf, traversal(0, 1, true))],
  isURL: [global([string], bool, (text) => parseUrl(text).ok)],
  getScheme: [member([urlType], string, ({ parts }) => parts.scheme)],
  getHost: [member([urlType], string, ({ parts }) => parts.host)],
  getHostname: [
    member([urlType], string, ({ parts }) => parts.host.replace(/:\d*$/, '').replace(/^\[(.*)\]$/, '$1')),
  ],
  getPort: [member([urlType], string, ({ parts }) => /:(\d*)$/.exec(parts.host)?.[1] ?? '')],
  getEscapedPath: [member([urlType], string, ({ parts }) => escapePath(parts.path))],
  getQuery: [member([urlType], mapOf(string, listOf(string)), ({ parts }) => queryMap(parts.query))],
};

function urlOf(text: string): Url {
  const parsed = parseUrl(text);
  if (parsed.ok) {
    // Go validates the text as a request URI, and then parses it as a URL, which can have a fragment.
    const link = parseUrl(text.split('#', 1)[0]!);
    return new Url(link.ok ? link.value : parsed.value);
  }
  const what = `parse ${JSON.stringify(text)}: ${parsed.error}`;
  throw new EvaluationError(`URL parse error during conversion from string: ${what}`);
}

/** Percent-encodes the characters that are not allowed in a path. */
function escapePath(path: string): string {
  return path.replaceAll(/[^-\w.~!$&'()*+,;=:@/%]+/gu, (part) =>
    encodeUtf8(part).toHex().toUpperCase().replaceAll(/../g, '%$&'),
  );
}

function queryMap(query: string): Mapping {
  const values = new Map<string, string[]>();
  for (const [key, value] of new URLSearchParams(`?${query}`)) {
    values.getOrInsert(key, []).push(value);
  }
  return new PlainMap(Array.from(values, ([key, list]) => [key, new PlainList(list)] as const));
}
