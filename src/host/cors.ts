import { RE2JS, RE2JSSyntaxException } from 're2js';

import type { Http, HttpHandler, HttpResponse } from '../platform/http.ts';
import type { Platform } from '../platform/platform.ts';
import { usageError } from './options.ts';

/** The CORS response headers, with the same values as kube-apiserver. */
const corsHeaders = {
  'access-control-allow-methods': 'POST, GET, OPTIONS, PUT, DELETE, PATCH',
  'access-control-allow-headers':
    'Content-Type, Content-Length, Accept-Encoding, X-CSRF-Token, Authorization, X-Requested-With, If-Modified-Since',
  'access-control-expose-headers': 'Date',
  'access-control-allow-credentials': 'true',
} as const;

/**
 * Returns a Platform whose HTTP servers allow CORS requests from origins that match one of the regular
 * expressions.
 *
 * @throws UserError
 */
export function withCors(platform: Platform, origins: readonly string[]): Platform {
  if (origins.length === 0) return platform;
  const allowed = origins.map(compileOrigin);
  const wrap =
    (handle: HttpHandler): HttpHandler =>
    async (request) => {
      const { origin } = request.headers;
      if (origin === undefined || !allowed.some((pattern) => pattern.matcher(origin).find()))
        return handle(request);
      const headers = { ...corsHeaders, 'access-control-allow-origin': origin };
      // A preflight request carries no credentials, so it must not reach the handler.
      const response: HttpResponse =
        request.method === 'OPTIONS'
          ? { status: 204, headers: {}, body: new Uint8Array(0) }
          : await handle(request);
      return { ...response, headers: { ...response.headers, ...headers } };
    };
  const { network } = platform;
  const http: Http = {
    request: (...args) => network.http.request(...args),
    serve: (address, handle, options) => network.http.serve(address, wrap(handle), options),
  };
  return { ...platform, network: { ...network, http } };
}

function compileOrigin(text: string): RE2JS {
  // kube-apiserver's rule against CVE-2022-1996, by which `example.com` also allows `example.com.evil.org`.
  if (!/\^|\/\//.test(text) || !/[$:]/.test(text)) {
    throw usageError(
      `invalid --cors-allowed-origins: "${text}" does not pin the start and the end of the host: expected an expression such as //example\\.com(:|$)`,
    );
  }
  try {
    return RE2JS.compile(text);
  } catch (error) {
    if (!(error instanceof RE2JSSyntaxException)) throw error;
    throw usageError(
      `invalid --cors-allowed-origins: "${text}" is not a valid regular expression: ${error.message}`,
    );
  }
}
