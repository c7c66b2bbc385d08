import { show } from './normalize.ts';
import type { Step, UnaryStep } from './step.ts';

/**
 * One way in which drydock, which follows etcd 3.6 with its security fixes, differs from the etcd 3.5
 * available to the tests. Any difference that is not listed fails. `align` is called for every step. It
 * converts etcd's response to the expected one, and leaves everything else unchanged for comparison.
 */
export interface KnownDifference {
  readonly reason: string;
  readonly align: (step: Step, etcd: unknown, drydock: unknown) => unknown;
}

interface ResponseFields {
  readonly [name: string]: unknown;
}

const invalidSort = { code: 3, message: 'etcdserver: invalid sort option' };
const emptyUserName = { code: 3, message: 'etcdserver: user name is empty' };
const badToken = { code: 16, message: 'etcdserver: invalid auth token' };
const denied = { code: 7, message: 'etcdserver: permission denied' };

export const knownDifferences: readonly KnownDifference[] = [
  {
    reason: '3.6 reports its storage version, quota and downgrade status',
    align: onResponse('Maintenance.Status', (response, drydock) => ({
      ...response,
      storageVersion: drydock['storageVersion'],
      dbSizeQuota: drydock['dbSizeQuota'],
      downgradeInfo: {},
    })),
  },
  {
    reason: '3.6 reports the same at the gateway, where its version is not masked',
    align: (step, etcd, drydock) => {
      if (!('http' in step) || step.path !== '/v3/maintenance/status') return etcd;
      if (!hasStatus(etcd, 200) || !hasStatus(drydock, 200)) return etcd;
      const { version, storageVersion, dbSizeQuota } = drydock['body'] as ResponseFields;
      const body = {
        ...(etcd['body'] as ResponseFields),
        version,
        storageVersion,
        dbSizeQuota,
        downgradeInfo: {},
      };
      return { ...etcd, body };
    },
  },
  {
    reason: '3.6 reports the revision that it hashed',
    align: onResponse('Maintenance.HashKV', (response, drydock) => ({
      ...response,
      hash_revision: drydock['hash_revision'],
    })),
  },
  {
    reason: 'a downgrade goes one minor version back: from 3.5 to 3.4, and from 3.6 to 3.5',
    align: (step, etcd, drydock) =>
      'call' in step &&
      step.call === 'Maintenance.Downgrade' &&
      /^3\.[45](\.0)?$/.test(String(step.request?.['version']))
        ? drydock
        : etcd,
  },
  {
    reason: 'the version numbers differ',
    align: (step, etcd, drydock) =>
      'http' in step && step.path.startsWith('/version') && hasStatus(etcd, 200) && hasStatus(drydock, 200)
        ? { ...etcd, body: drydock['body'] }
        : etcd,
  },
  {
    reason: '3.6 rejects an unknown sort option, and 3.5 ignores it',
    align: (step, etcd, drydock) =>
      'call' in step && step.call.startsWith('KV.') && same(drydock, invalidSort) ? invalidSort : etcd,
  },
  {
    reason:
      'anonymous callers may not call these while auth is enabled, since 3.5.28 and 3.6.9 (GHSA-q8m4-xhhv-38mg)',
    align: onRejection(
      emptyUserName,
      ({ call, as }) =>
        as === undefined &&
        /^(Lease\.|Cluster\.MemberList|KV\.Compact|Maintenance\.(Alarm|MoveLeader|Downgrade|Status))/.test(
          call,
        ),
    ),
  },
  {
    reason:
      'only root may call these since 3.6 (etcd#14663), and compactions and alarms since 3.6.9 (GHSA-q8m4-xhhv-38mg)',
    align: onRejection(
      denied,
      ({ call, as }) =>
        as !== 'root' && /^(KV\.Compact|Maintenance\.(Alarm|MoveLeader|Downgrade))$/.test(call),
    ),
  },
  {
    reason: 'listing leases needs read permission for all of their keys, as in 3.6.14',
    align: onRejection(denied, ({ call, as }) => as !== 'root' && call === 'Lease.LeaseLeases'),
  },
  {
    reason: 'an invalid token is rejected even where 3.5 requires no token',
    align: onRejection(
      badToken,
      ({ call, as }) => as === 'stranger' && /^(Maintenance|Cluster|Lease)\./.test(call),
    ),
  },
  {
    reason: '3.6 returns the standard auth errors from Maintenance, and 3.5 returns its internal messages',
    align: (step, etcd) => {
      if (!('call' in step) || !step.call.startsWith('Maintenance.')) return etcd;
      if (same(etcd, { code: 2, message: 'auth: user name is empty' })) return emptyUserName;
      if (same(etcd, { code: 2, message: 'auth: invalid auth token' })) return badToken;
      return same(etcd, { code: 2, message: 'auth: permission denied' }) ? denied : etcd;
    },
  },
  {
    reason:
      'permissions apply to nested transactions (GHSA-rfx7-8w68-q57q), and to the leases and previous values of puts in transactions (GHSA-x35m-3gp4-4fh5)',
    align: onRejection(
      denied,
      ({ call, as, request }) =>
        as !== 'root' &&
        call === 'KV.Txn' &&
        /"(request_txn|lease|prev_kv)"/.test(show(request?.['success'])),
    ),
  },
  {
    reason: '3.6 reports that the root role has all permissions (etcd#13006)',
    align: (step, etcd) =>
      'call' in step && step.call === 'Auth.RoleGet' && step.request?.['role'] === 'root' && isResponse(etcd)
        ? { ...etcd, perm: [{ permType: 2, range_end: '\0' }] }
        : etcd,
  },
  {
    reason:
      'a learner remains a learner when its URLs are updated (etcd#21694, in 3.5 and 3.6 since May 2026)',
    align: (step, etcd, drydock) => {
      if (!('call' in step) || !step.call.startsWith('Cluster.')) return etcd;
      const withoutLearner = show(drydock).replaceAll(',"isLearner":true', '');
      return show(etcd) === withoutLearner ? drydock : etcd;
    },
  },
  {
    reason:
      'a watch with a negative start revision is rejected immediately (etcd#20693); 3.5.16 creates it and cancels it later or never',
    align: (step, etcd, drydock) => {
      if (!('settle' in step)) return etcd;
      const [fromEtcd, fromDrydock] = [etcd, drydock].map(
        (streams) => (streams as ResponseFields)['before time'] as ResponseFields,
      );
      if (fromEtcd === undefined || fromDrydock === undefined) return etcd;
      const { ended, ...watches } = fromEtcd;
      const created = Object.values(watches)
        .flat()
        .filter((message) => (message as ResponseFields)['created'] === true);
      const rejections = created.map((message) => ({
        revision: (message as ResponseFields)['revision'],
        created: true,
        canceled: true,
        cancel_reason: 'etcdserver: mvcc: required revision has been compacted',
      }));
      const expected = { 'watch -1': rejections, ...(ended !== undefined && { ended }) };
      return { ...(etcd as ResponseFields), 'before time': expected };
    },
  },
  {
    reason: 'drydock ends a watch stream whose user loses access, and etcd continues it',
    align: (step, etcd, drydock) =>
      'settle' in step
        ? Object.fromEntries(
            Object.entries(etcd as ResponseFields).map(([name, stream]) => {
              const own = (drydock as ResponseFields)[name] as ResponseFields;
              return [
                name,
                name.startsWith('of ') && isCutShort(own, stream as ResponseFields) ? own : stream,
              ];
            }),
          )
        : etcd,
  },
  {
    reason: '3.5.19 added a /readyz check that fails on a learner (etcd#19280)',
    align: (step, etcd, drydock) => {
      if (!('http' in step) || (!hasStatus(drydock, 200) && !hasStatus(drydock, 503))) return etcd;
      if (step.path.startsWith('/readyz/non_learner') && hasStatus(etcd, 404)) {
        const verbose = step.path.includes('verbose');
        return { ...etcd, status: 200, body: verbose ? ['[+]non_learner ok', 'ok'] : 'ok\n' };
      }
      const lines = (etcd as ResponseFields)['body'];
      if (
        !step.path.startsWith('/readyz?') ||
        !Array.isArray(lines) ||
        step.path.includes('exclude=non_learner')
      )
        return etcd;
      return { ...(etcd as ResponseFields), body: [...(lines as string[]), '[+]non_learner ok'].toSorted() };
    },
  },
];

/** Reports whether a stream has ended for lack of access, and agreed with etcd's until then. */
function isCutShort({ ended, ...watches }: ResponseFields, etcd: ResponseFields): boolean {
  return (
    (same(ended, badToken) || same(ended, denied)) &&
    Object.entries(watches as Record<string, unknown[]>).every(([id, messages]) =>
      same(messages, (etcd[id] as unknown[] | undefined)?.slice(0, messages.length)),
    )
  );
}

/** Adjusts a method's successful response. */
function onResponse(
  method: string,
  change: (response: ResponseFields, drydock: ResponseFields) => ResponseFields,
): KnownDifference['align'] {
  return (step, etcd, drydock) =>
    'call' in step && step.call === method && isResponse(etcd) && isResponse(drydock)
      ? change(etcd, drydock)
      : etcd;
}

/** Expects a rejection that the installed etcd does not make. */
function onRejection(
  rejection: ResponseFields,
  applies: (step: UnaryStep) => boolean,
): KnownDifference['align'] {
  return (step, etcd, drydock) =>
    'call' in step && applies(step) && same(drydock, rejection) ? rejection : etcd;
}

function isResponse(value: unknown): value is ResponseFields {
  return typeof value === 'object' && value !== null && 'header' in value;
}

function hasStatus(value: unknown, status: number): value is ResponseFields {
  return typeof value === 'object' && value !== null && (value as ResponseFields)['status'] === status;
}

function same(left: unknown, right: unknown): boolean {
  return show(left) === show(right);
}
