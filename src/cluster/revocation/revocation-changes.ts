/** Validates the changes that an administrator requests, and applies them to a list. */

import { textOf } from '../../api/formats/json.ts';
import { nodeOf, nodeUser, serviceAccountOf } from '../../apiserver/authentication/well-known-users.ts';
import { UserError } from '../../base/user-error.ts';
import type { Credential } from '../../platform/network.ts';
import { adminUser } from '../settings.ts';
import type { Survey } from './host-survey.ts';
import type { RevocationChange } from './revocation-api.ts';
import {
  emptyList,
  findRevocation,
  isTime,
  joinTokenUserPrefix,
  matcherOf,
  mergeLists,
  parseObject,
  readList,
  revocationsMax,
  withRevocation,
  type Revocation,
  type RevocationList,
} from './revocation-list.ts';

const nameRules = {
  certificate: {
    expected: 'a serial number of up to 40 hex digits',
    test: (name: string) => /^(0|[1-9a-f][0-9a-f]{0,39})$/.test(name),
  },
  user: {
    expected: 'a name of 1 to 256 printable characters',
    test: (name: string) => /^\P{Cc}{1,256}$/u.test(name),
  },
  node: { expected: 'the name of a Node', test: (name: string) => nodeOf(nodeUser(name)) !== undefined },
};

type ListChange = Exclude<RevocationChange, { readonly action: 'end-hold' }>;

/** Parses the body of a request. @throws UserError */
export function readChange(body: Uint8Array): RevocationChange {
  const { action, kind, list, beforeMillis, ...rest } = parseObject(body);
  const name = textOf(rest['name']);
  if (action === 'import') return { action, list };
  if (action === 'end-hold') return { action };
  if (action === 'forget' && isTime(beforeMillis)) return { action, beforeMillis };
  if (kind === 'certificate' || kind === 'user' || kind === 'node') {
    const { expected, test } = nameRules[kind];
    if (!test(name))
      throw new UserError(`invalid ${kind} ${JSON.stringify(name.slice(0, 80))}: expected ${expected}`);
    if (action === 'revoke') return { action, kind, name, keepsCurrent: rest['keepsCurrent'] === true };
    if (action === 'reinstate' && kind !== 'certificate') return { action, kind, name };
  }
  throw new UserError(
    'invalid request: expected the action revoke, reinstate, import, forget or end-hold, with its fields',
  );
}

/** Returns `list` after a change by `caller`. @throws UserError if the change is not allowed */
export function applyChange(
  list: RevocationList,
  change: ListChange,
  caller: Credential,
  nowMillis: number,
): RevocationList {
  const next = changedList(list, change, caller, nowMillis);
  next.entries.forEach(rejectEssential);
  // This also rejects a caller that a concurrent change has revoked.
  if (matcherOf(next)(caller)) {
    throw new UserError(
      'cannot revoke the credential that sends this request, because it may be the last administrator: use another one, such as the new kubeconfig of a server after `drydock certs rotate`',
    );
  }
  if (next.entries.length > Math.max(revocationsMax, list.entries.length)) {
    throw new UserError(
      `cannot keep more than ${revocationsMax} revocations: drop those whose credentials have expired with \`drydock certs revocations --forget-before DATE\``,
    );
  }
  return next;
}

function changedList(
  list: RevocationList,
  change: ListChange,
  caller: Credential,
  nowMillis: number,
): RevocationList {
  if (change.action === 'forget') {
    if (change.beforeMillis > nowMillis)
      throw new UserError('invalid --forget-before: the time is in the future');
    return mergeLists(list, { ...emptyList, forgottenBeforeMillis: change.beforeMillis });
  }
  if (change.action === 'import') {
    const other = readList(change.list);
    if (other === undefined)
      throw new UserError("invalid list of revocations: expected that of a host's file");
    return mergeLists(list, { ...other, forgottenBeforeMillis: 0 });
  }
  const { kind, name } = change;
  if (change.action === 'reinstate') {
    if (findRevocation(list, change)?.isBarred !== true)
      throw new UserError(`the ${kind} ${name} is not barred: see \`drydock certs revocations\``);
    return withRevocation(list, nowMillis, { kind, name, isBarred: false });
  }
  if (change.keepsCurrent === true) {
    if (kind !== 'user' || caller.user !== name || caller.serial === undefined)
      throw new UserError('--keep-current requires --user, and a kubeconfig with a certificate of that user');
    // A caller that is already revoked must not become the exception.
    if (matcherOf(list)(caller)) return list;
    return withRevocation(list, nowMillis, { kind, name, isBarred: false, except: caller.serial });
  }
  let next = withRevocation(list, nowMillis, { kind, name, isBarred: true });
  // The cluster cannot know which of these credentials the node holds.
  for (const shared of kind === 'node' ? (['join-tokens', 'unnamed-proxies'] as const) : [])
    next = withRevocation(next, nowMillis, { kind: shared, name: '', isBarred: false });
  return next;
}

/** Rejects an entry for a user that the cluster or its administrators depend on. */
function rejectEssential({ kind, name, isBarred }: Revocation): void {
  if (kind !== 'user') return;
  if (name === adminUser && isBarred) {
    throw new UserError(
      `cannot bar ${name}, because it may be the last administrator: run \`drydock certs rotate\` on a server, and then this command there with --keep-current`,
    );
  }
  if (
    name.startsWith('system:') &&
    serviceAccountOf(name) === undefined &&
    !name.startsWith(joinTokenUserPrefix)
  ) {
    throw new UserError(
      `cannot revoke the user ${name}, which belongs to the cluster: use --node, --certificate or \`drydock server remove\``,
    );
  }
}

/** Checks a revocation against the cluster's hosts. @throws UserError */
export function checkHosts(change: RevocationChange, { hosts, serials }: Survey): void {
  const { kind, name } = 'kind' in change ? change : { kind: undefined, name: '' };
  if (kind === 'certificate' && serials.has(name)) {
    throw new UserError(
      `cannot revoke a certificate that the server ${serials.get(name)} uses: run \`drydock certs rotate\` there first, or \`drydock server remove\``,
    );
  }
  if (kind === 'node' && hosts.some((host) => host.role === 'server' && host.name === name)) {
    throw new UserError(
      `cannot revoke the node ${name}, because its server can issue new certificates: use \`drydock server remove ${name}\``,
    );
  }
}
