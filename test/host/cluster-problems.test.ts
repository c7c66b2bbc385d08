import { afterEach, beforeEach, expect, it, vi } from 'vitest';

import { findClusterProblems } from '../../src/host/admin/cluster-problems.ts';
import { NetworkError } from '../../src/platform/errors.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';

const healthy = {
  drydock_store_nospace_alarm: 0,
  drydock_store_corrupt_alarm: 0,
  etcd_server_quota_backend_bytes: '4e+07',
  'drydock_certificate_expiration_seconds{file="host.crt"}': '3e+07',
};
const ready = { type: 'Ready', status: 'True' };

beforeEach(() => void vi.useFakeTimers({ toFake: ['Date'] }));
afterEach(() => void vi.useRealTimers());

/** Returns the problems of the servers s1 to s3 and the node n1, which differ from healthy hosts by `hosts`. */
async function problemsOf(hosts) {
  const node = { metadata: { name: 'n1' }, status: { conditions: hosts.n1?.conditions ?? [ready] } };
  async function request({ host }, { path }) {
    if (/nodes(\?|$)/.test(path))
      return { status: 200, headers: {}, body: Buffer.from(JSON.stringify({ items: [node] })) };
    const {
      aheadSeconds = 0,
      slowSeconds = 0,
      staleSeconds = [],
      metrics,
      error,
      lasting = [],
    } = { ...hosts.all, ...hosts[path.includes('/proxy/') ? 'n1' : host] };
    if (error !== undefined) throw new NetworkError('EOTHER', error);
    if (path.endsWith('/errors'))
      return { status: 200, headers: {}, body: Buffer.from(JSON.stringify(lasting)) };
    vi.advanceTimersByTime(slowSeconds * 1000);
    const date = new Date(Date.now() + (aheadSeconds - (staleSeconds.shift() ?? 0)) * 1000).toUTCString();
    const samples = Object.entries({ ...healthy, ...metrics }).filter(([, value]) => value !== undefined);
    return {
      status: 200,
      headers: { date },
      body: Buffer.from(samples.map((each) => each.join(' ')).join('\n')),
    };
  }
  const names = ['s1', 's2', 's3'];
  const problems = await findClusterProblems({
    platform: { ...createOsPlatform({ hostname: 'test' }), network: { http: { request } } },
    servers: names.map((name) => ({ name, role: hosts[name]?.role ?? 'follower' })),
    locations: names.map((name) => ({ name, apiListen: { host: name, port: 6443 } })),
  });
  for (const { remedy } of problems) expect(remedy).toBeTruthy();
  return problems.map(({ verdict, what, host = '-', found }) => `${verdict} ${what} ${host}: ${found}`);
}

const dns = (reason) => ({
  n1: { conditions: [ready, { type: 'ClusterDNSUnavailable', status: 'True', reason }] },
});

it.each([
  ['a healthy cluster', {}],
  ['slow responses', { s2: { slowSeconds: 30 }, n1: { slowSeconds: 400 } }],
  ['the cached date of a process that was blocked', { n1: { staleSeconds: [20] } }],
  ['a node that is not expected to have cluster DNS', dns('ClusterDNSNotSupported')],
])('reports no problem for %s', async (_, hosts) => {
  expect(await problemsOf(hosts)).toEqual([]);
});

const manifest = { component: 'manifests', object: 'a.yaml', cause: 'bad\u001B', remedy: 'correct it' };

it.each([
  [/^failed store .*NOSPACE/, { all: { metrics: { drydock_store_nospace_alarm: 1 } } }],
  [/^failed store .*CORRUPT/, { s3: { metrics: { drydock_store_corrupt_alarm: 1 } } }],
  [/^lacking store s2.*nearly full/, { s2: { metrics: { etcd_mvcc_db_total_size_in_use_in_bytes: 39e6 } } }],
  [
    /^lacking store .*not examined.*NOSPACE/,
    { all: { metrics: { drydock_store_nospace_alarm: undefined } } },
  ],
  [/^lacking manifests s2: a.yaml: bad $/, { s2: { lasting: [manifest] } }],
  [/^lacking manifests n1/, { n1: { lasting: [manifest] } }],
  [/^lacking node n1: not asked.*invalid/, { n1: { lasting: [null] } }],
  [/^lacking clock n1.*30s behind/, { n1: { aheadSeconds: -30 } }],
  [/^failed clock s1.*120m ahead/, { s1: { aheadSeconds: 7200 } }],
  [/^failed clock s1.*120m ahead/, { all: { aheadSeconds: -7200 }, s1: { aheadSeconds: 0 } }],
  [/^lacking clock -.*this machine.*behind/, { all: { aheadSeconds: 60 } }],
  [
    /^failed certificate n1.*not valid yet/,
    { n1: { metrics: { 'drydock_certificate_age_seconds{file="host.crt"}': -9 } } },
  ],
  [
    /^failed certificate s3.*expired/,
    { s3: { metrics: { 'drydock_certificate_expiration_seconds{file="a.crt"}': -9 } } },
  ],
  [/^failed certificate n1/, { n1: { error: 'certificate is not yet valid' } }],
  [/^lacking server s1: not examined: refused/, { s1: { error: 'refused' } }],
  [/^lacking node n1.*not Ready, and was not asked/, { n1: { error: 'refused', conditions: [] } }],
  [/^failed node n1: ClusterDNSUnavailable/, dns('ClusterDNSFailed')],
])('reports only %s', async (expected, hosts) => {
  expect(await problemsOf(hosts)).toEqual([expect.stringMatching(expected)]);
});

it('reports a silent member without a Node, and that no spare one is left', async () => {
  expect(await problemsOf({ s3: { role: 'silent' } })).toEqual([
    expect.stringMatching(/^lacking quorum -: only 2 of 3 servers work/),
    expect.stringMatching(/^lacking server s3: it has no Node.*still a store member/),
  ]);
});
