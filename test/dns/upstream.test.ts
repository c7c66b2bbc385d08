import { expect, it } from 'vitest';

import { readAddresses, readQuery, writeQuery, writeResponse } from '../../src/dns/dns-message.ts';
import { Upstream } from '../../src/dns/upstream.ts';
import { LastingErrors } from '../../src/platform/lasting-errors.ts';
import { simWorld } from '../kubelet/worlds.ts';

const [first, second, stub] = ['192.0.2.1', '192.0.2.2', '127.0.0.53'];
const silent = () => undefined;
const giving =
  (data, { ttl = 300, zone } = {}) =>
  (query) => {
    const answers = [{ type: data.includes(':') ? 'AAAA' : 'A', name: query.name, data }];
    return writeResponse(query, { code: 'NOERROR', answers, zone }, ttl);
  };
const sentFrom = (from) => (query) => Object.assign(giving('10.0.0.1')(query), { from });
const failing = (code, zone) => (query) => writeResponse(query, { code, answers: [], zone }, 10);

/** Runs `work` in simulated time. `servers` maps the host's resolvers to their behavior, and may change. */
async function withServers(servers, work, options = {}) {
  const world = await simWorld();
  const { clock } = world.platform;
  const lastingErrors = new LastingErrors(clock);
  const sent = [];
  const sockets = { opened: 0, closed: 0 };
  const datagrams = {
    async open(_, receive) {
      const port = ++sockets.opened;
      const send = (bytes, to) => {
        sent.push({ port, to: to.host });
        const response = servers[to.host]?.(readQuery(bytes));
        if (response !== undefined) receive(response, { ...to, ...response.from });
      };
      return { send, close: async () => sockets.closed++ };
    },
  };
  const upstream = new Upstream(
    { ...world.platform, lastingErrors },
    { datagrams, upstream: () => Object.keys(servers).map((host) => ({ host, port: 53 })), ...options },
  );
  const lookUp = async (name) => {
    const startMillis = clock.monotonicMillis();
    const response = await upstream.forward(writeQuery(7, name, 1), 'udp');
    const seconds = Math.round((clock.monotonicMillis() - startMillis) / 1000);
    return `${response && readAddresses(response).map(({ data }) => data)} after ${seconds} s`;
  };
  await world.run(async () => {
    await work({ upstream, lookUp, clock, sent, lastingErrors });
    upstream.close();
    await clock.sleep(2_100);
  });
  expect(sockets.closed).toBe(sockets.opened);
  expect(lastingErrors.list()).toEqual([]);
}

it('waits for a dead server only once, publishes it, and returns to it when it recovers', () => {
  const servers = { [first]: silent, [second]: giving('10.0.0.2') };
  return withServers(servers, async ({ lookUp, clock, lastingErrors }) => {
    expect(await lookUp('a.test')).toBe('10.0.0.2 after 2 s');
    await clock.sleep(60_000);
    expect(await lookUp('b.test')).toBe('10.0.0.2 after 0 s');
    expect(lastingErrors.list()).toMatchObject([{ component: 'dns', object: `resolver ${first}` }]);
    servers[first] = giving('10.0.0.1');
    await clock.sleep(5_000);
    expect(lastingErrors.list()).toEqual([]);
    expect(await lookUp('c.test')).toBe('10.0.0.1 after 0 s');
  });
});

it.each([
  [1, '10.0.0.1 after 1 s'],
  [5, '10.0.0.1 after 4 s'],
  [Infinity, 'undefined after 5 s'],
])('repeats a query to the only server when %d datagrams are lost', (lost, expected) => {
  let received = 0;
  const lossy = (query) => (++received > lost ? giving('10.0.0.1')(query) : undefined);
  return withServers({ [first]: lossy }, async ({ lookUp }) => expect(await lookUp('a.test')).toBe(expected));
});

it('keeps preferring a server that is silent for only one name', () => {
  const picky = (query) => (query.name === 'broken.test' ? undefined : giving('10.0.0.1')(query));
  return withServers({ [first]: picky, [second]: giving('10.0.0.2') }, async ({ lookUp, clock }) => {
    await lookUp('broken.test');
    await clock.sleep(10);
    expect(await lookUp('a.test')).toBe('10.0.0.1 after 0 s');
  });
});

it('follows the host to other servers, and forgets the responses and errors of the old ones', () => {
  const servers = { [first]: silent, [second]: giving('10.0.0.2') };
  return withServers(servers, async ({ lookUp, clock, lastingErrors }) => {
    await lookUp('a.test');
    await clock.sleep(22_000);
    expect(lastingErrors.list()).toHaveLength(1);
    delete servers[first];
    delete servers[second];
    servers['192.0.2.3'] = giving('10.0.0.3');
    await clock.sleep(1_100);
    expect(lastingErrors.list()).toEqual([]);
    expect(await lookUp('a.test')).toBe('10.0.0.3 after 0 s');
  });
});

it.each([
  ['SERVFAIL', failing('SERVFAIL'), '10.0.0.2 after 0 s'],
  ['REFUSED', failing('REFUSED'), '10.0.0.2 after 0 s'],
  ['NXDOMAIN', failing('NXDOMAIN'), ' after 0 s'],
  ['another name', (query) => giving('10.0.0.1')({ ...query, name: 'b.test' }), '10.0.0.2 after 2 s'],
  ['another ID', (query) => giving('10.0.0.1')({ ...query, id: query.id ^ 1 }), '10.0.0.2 after 2 s'],
  ['another address', sentFrom({ host: '192.0.2.9' }), '10.0.0.2 after 2 s'],
  ['another port', sentFrom({ port: 54 }), '10.0.0.2 after 2 s'],
])('handles a first server that responds with %s', (_, server, expected) =>
  withServers({ [first]: server, [second]: giving('10.0.0.2') }, async ({ lookUp }) => {
    expect(await lookUp('a.test')).toBe(expected);
  }),
);

it.each([
  ['a long TTL', 30, giving('10.0.0.1')],
  ['a short TTL', 5, giving('10.0.0.1', { ttl: 5 })],
  ['NXDOMAIN', 10, failing('NXDOMAIN', 'test')],
  ['NXDOMAIN and no SOA record', 0, failing('NXDOMAIN')],
  ['SERVFAIL', 0, failing('SERVFAIL', 'test')],
  ['the TC flag', 0, (query) => giving('10.0.0.1')(query).with(2, 0x83)],
  ['a cut record', 0, (query) => giving('10.0.0.1')(query).slice(0, -1)],
])('caches a response with %s for %i s', (_, seconds, server) =>
  withServers({ [first]: server }, async ({ upstream, clock, sent }) => {
    const startMillis = clock.monotonicMillis();
    while (sent.length < 2) {
      await upstream.forward(writeQuery(7, 'a.test', 1), 'udp');
      await clock.sleep(100);
    }
    expect((clock.monotonicMillis() - startMillis) / 1000).toBeCloseTo(seconds, 0);
  }),
);

it('shares a response between clients with different cookies, with their IDs and the remaining TTL', () =>
  withServers({ [first]: giving('10.0.0.1') }, async ({ upstream, clock, sent }) => {
    const opt = [0, 0, 41, 4, 208, 0, 0, 0, 0, 0, 12, 0, 10, 0, 8];
    const queryOf = (id) =>
      Uint8Array.of(...writeQuery(id, 'a.test', 1).with(11, 1), ...opt, ...new Uint8Array(8).fill(id));
    const responseOf = (id, ttl) => giving('10.0.0.1', { ttl })(readQuery(queryOf(id)));
    const forward = (id) => upstream.forward(queryOf(id), 'udp');
    expect(await Promise.all([1, 2].map(forward))).toEqual([responseOf(1, 300), responseOf(2, 300)]);
    await clock.sleep(9_500);
    expect(await forward(3)).toEqual(responseOf(3, 20));
    expect(sent).toHaveLength(1);
  }));

it('bounds the cache, and opens a socket for each query', () =>
  withServers({ [first]: giving('10.0.0.1') }, async ({ lookUp, sent }) => {
    for (let i = 0; i <= 4096; i++) await lookUp(`${i}.test`);
    await lookUp('1.test');
    expect(sent).toHaveLength(4097);
    await lookUp('0.test');
    expect(new Set(sent.map(({ port }) => port)).size).toBe(4098);
  }));

it.each([
  ['shop', '10.0.0.1', { [stub]: giving('127.0.1.1'), [first]: giving('10.0.0.1') }],
  ['shop6', '10.0.0.1', { [stub]: giving('::1'), [first]: giving('10.0.0.1') }],
  ['vpn.test', '10.8.0.1', { [stub]: giving('10.8.0.1'), [first]: giving('10.0.0.1') }],
  ['public.test', '127.0.0.1', { [stub]: giving('127.0.0.1'), [first]: giving('127.0.0.1') }],
  ['alone', '', { [stub]: giving('127.0.1.1') }],
  ['localhost', '127.0.0.1', { [stub]: giving('127.0.0.1') }],
  ['dnsmasq', '', { '127.0.0.1': giving('127.0.1.1', { zone: 'test' }) }],
  ['blocklist.test', '127.0.0.2', { '127.0.0.1': giving('127.0.0.2') }],
  ['local-cluster', '127.0.1.1', { [stub]: giving('127.0.1.1') }, { sharesLoopback: true }],
])('resolves %s to %j behind a resolver on the host', (name, expected, servers, options = {}) =>
  withServers(
    servers,
    async ({ lookUp }) => expect(await lookUp(name)).toBe(`${expected} after 0 s`),
    options,
  ),
);
