import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';

/** The parts of an absolute URL or an absolute path. For a path, the scheme and host are empty. */
export interface UrlParts {
  readonly scheme: string;
  /** The host and port, without user information. */
  readonly host: string;
  readonly path: string;
  /** The query string, without the question mark. */
  readonly query: string;
}

/**
 * Parses like Go's `url.ParseRequestURI`. The error is Go's message without the prefix that quotes the input.
 */
export function parseUrl(text: string): Result<UrlParts, string> {
  if (text === '') return err('empty url');
  if (/\p{Cc}/u.test(text.replaceAll(/[\u{80}-\u{9f}]/gu, '')))
    return err('net/url: invalid control character in URL');
  const [, prefix = '', rest = ''] = /^(?:([a-zA-Z][-+.a-zA-Z0-9]*):)?(.*)$/s.exec(text) ?? [];
  const scheme = prefix.toLowerCase();
  const queryStart = rest.indexOf('?');
  const before = queryStart < 0 ? rest : rest.slice(0, queryStart);
  const query = queryStart < 0 ? '' : rest.slice(queryStart + 1);
  if (scheme === '' && !rest.startsWith('/')) return err('invalid URI for request');
  const bad = /%(?![0-9a-fA-F]{2}).{0,2}/.exec(before);
  if (bad !== null) return err(`invalid URL escape ${JSON.stringify(bad[0])}`);
  if (scheme === '' || !before.startsWith('//')) return ok({ scheme, host: '', path: before, query });
  const [, authority = '', path = ''] = /^\/\/([^/]*)(.*)$/s.exec(before)!;
  const host = authority.slice(authority.lastIndexOf('@') + 1);
  const port = /^(?:\[[^\]]*\]|[^:]*)(.*)$/s.exec(host)![1]!;
  if (!/^(?::\d*)?$/.test(port)) return err(`invalid port ${JSON.stringify(port)} after host`);
  const invalidCharacter = /[ <>"\\^`{|}]/.exec(host);
  if (invalidCharacter !== null)
    return err(`invalid character ${JSON.stringify(invalidCharacter[0])} in host name`);
  return ok({ scheme, host, path, query });
}
