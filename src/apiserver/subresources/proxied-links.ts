import type { HttpResponse } from '../../platform/http.ts';
import type { Address } from '../../platform/network.ts';
import { mediaTypeOf } from '../serialization/negotiation.ts';
import { relinkedPage } from './html-links.ts';

/** Where a server stands that knows nothing of the proxy before it. */
export interface ProxiedPlace {
  /** The path that leads to it: `/api/v1/namespaces/default/pods/web/proxy`. */
  readonly prefix: string;
  readonly address: Address;
  /** What the client calls the API server. */
  readonly outerHost: string | undefined;
}

/** The answer with its `Location`, or else the links of its page, leading through the proxy again. */
export function withProxiedLinks(response: HttpResponse, place: ProxiedPlace): HttpResponse {
  const { headers, body } = response;
  // The client wrote it, and it is put between the quotes of a page.
  const prefix = place.prefix
    .replaceAll(/\/+/g, '/')
    .replaceAll(/["&'<>\\]/g, (sign) => `%${sign.charCodeAt(0).toString(16)}`);
  const relink = (link: string): string => proxiedLink(link, { ...place, prefix });
  const { location } = headers;
  if (location !== undefined) return { ...response, headers: { ...headers, location: relink(location) } };
  const isPage = mediaTypeOf(headers['content-type']) === 'text/html' && !('content-encoding' in headers);
  return isPage ? { ...response, body: relinkedPage(body, relink) } : response;
}

/** Links to other hosts, and those relative to the page, are right as they are. */
function proxiedLink(link: string, { prefix, address, outerHost }: ProxiedPlace): string {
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
