import { headerValues } from '../../platform/http.ts';
import type { HttpServerRequest } from '../../platform/http.ts';
import type { Authenticator } from './authentication.ts';
import { extraOf } from './extra-headers.ts';

/** Configures authenticating proxies, which name the user in request headers. */
export interface RequestHeaderOptions {
  /** The PEM CA bundle for the proxies' client certificates. */
  readonly ca: string;
  /** The allowed common names. If empty, any certificate from that CA is allowed. */
  readonly allowedNames: readonly string[];
  /**
   * Header names. For the user name and the UID, the first header with a value is used. For the others, all
   * are.
   */
  readonly usernameHeaders: readonly string[];
  readonly uidHeaders: readonly string[];
  readonly groupHeaders: readonly string[];
  readonly extraHeadersPrefix: readonly string[];
}

/** The name under which the listener knows the front-proxy CA. */
export const frontProxyCa = 'front-proxy';

/**
 * Authenticates the user that a proxy names. The headers are ignored unless the client presents a proxy's
 * certificate.
 */
export function requestHeader(options: RequestHeaderOptions): Authenticator {
  const lower = (names: readonly string[]): readonly string[] => names.map((name) => name.toLowerCase());
  const [names, uids, groups, prefixes] = [
    lower(options.usernameHeaders),
    lower(options.uidHeaders),
    lower(options.groupHeaders),
    lower(options.extraHeadersPrefix),
  ];
  const { allowedNames } = options;
  const all = (request: HttpServerRequest, headers: readonly string[]): readonly string[] =>
    headers.flatMap((header) => headerValues(request, header)).filter((value) => value !== '');
  return {
    authenticate(request) {
      const { identity } = request;
      if (identity?.signedBy?.includes(frontProxyCa) !== true) return undefined;
      if (allowedNames.length > 0 && !allowedNames.includes(identity.user)) return undefined;
      const [name] = all(request, names);
      if (name === undefined) return undefined;
      const [uid = ''] = all(request, uids);
      return { name, uid, groups: all(request, groups), extra: extraOf(request, prefixes) };
    },
  };
}
