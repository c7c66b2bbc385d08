import { cmd, type CommandValue } from '../linux/command-text.ts';
import type { ProxyRule } from './proxy-rule.ts';

/** Each search delays the next sync. Above this many, all translated handshakes start again instead. */
const searchesMax = 8;

/**
 * Returns the arguments of `conntrack --delete` for the unanswered TCP handshakes with endpoints that have become
 * suspect or avoided. For two minutes, such an entry would also capture any new connection from the same source port.
 */
export function staleHandshakes(
  changes: readonly { readonly before: ProxyRule | undefined; readonly after: ProxyRule | undefined }[],
): readonly (readonly CommandValue[])[] {
  const ips = new Set(
    changes.flatMap(({ before, after }) =>
      (['suspectIps', 'avoidedIps'] as const).flatMap((list) =>
        (after?.[list] ?? []).filter((ip) => before?.[list]?.includes(ip) !== true),
      ),
    ),
  );
  const unanswered = [cmd`--state`, cmd`SYN_SENT`, cmd`--dst-nat`];
  return ips.size > searchesMax ? [unanswered] : [...ips].map((ip) => [...unanswered, cmd`--reply-src`, ip]);
}
