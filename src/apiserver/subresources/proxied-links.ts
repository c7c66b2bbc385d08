import type { HttpResponse } from '../../platform/http.ts';
import type { Address } from '../../platform/network.ts';
import { mediaTypeOf } from '../serialization/negotiation.ts';
import { relinkedPage } from './html-links.ts';

/** The location of a backend that is unaware of the proxy in front of it. */
export interface ProxiedBackend {
  /** The proxy path of the backend, such as `/api/v1/namespaces/default/pods/web/proxy`. */
  readonly prefix: string;
  readonly address: Address;
  /** The Host header that the client sent to the API server. */
  readonly outerHost: string | undefined;
}

/** Rewrites a response's `Location`, or else the links of its HTML page, to go through the proxy. */
export function withProxiedLinks(response: HttpResponse, backend: ProxiedBackend): HttpResponse {
  const { headers, body } = response;
  // Escape the prefix, because it comes from the client and is inserted into quoted HTML attributes.
  const prefix = backend.prefix
    .replaceAll(/\/+/g, '/')
    .replaceAll(/["&'<>\\]/g, (sign) => `%${sign.charCodeAt(0).toString(16)}`);
  const relink = (link: string): string => proxiedLink(link, { ...backend, prefix });
  const { location } = headers;
  if (location !== undefined) return { ...response, headers: { ...headers, location: relink(location) } };
  const isPage = mediaTypeOf(headers['content-type']) === 'text/html' && !('content-encoding' in headers);
  return isPage ? { ...response, body: relinkedPage(body, relink) } : response;
}

/** Relative links and links to other hosts are left unchanged. */
function proxiedLink(link: string, { prefix, address, outerHost }: ProxiedBackend): string {
  const [origin = '', named] = /^(?:[a-z][-+.a-z\d]*:)?\/\/([^/?#]*)/i.exec(link) ?? [];
  const path = link.slice(origin.length);
  const isOwn = named === undefined || isNameOf(address, named);
  if (!path.startsWith('/') || !(isOwn || named === outerHost)) return link;
  return (isOwn ? '' : origin) + (path.startsWith(prefix) ? path : prefix + path);
}

function isNameOf({ host, port }: Address, name: string): boolean {
  const shown = host.includes(':') ? `[${host}]` : host;
  return name === `${shown}:${port}` || (name === shown && (port === 80 || port === 443));
}
