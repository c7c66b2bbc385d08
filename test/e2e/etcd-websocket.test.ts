import { on, once } from 'node:events';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';

import { EtcdProcess } from './etcd-process.ts';
import { base64, call, gateway } from './etcd-tools.ts';

describe("the gateway's WebSockets", () => {
  const key = base64('k');
  let member: EtcdProcess;
  let token: string;

  const post = (path: string, body: object, headers = {}) =>
    gateway(member, `/v3/${path}`, body, { headers: { authorization: `Bearer ${token}`, ...headers } });

  beforeAll(async () => {
    const flags = ['--bcrypt-cost=4', '--cors=http://allowed.example'];
    member = await EtcdProcess.start({ flavour: 'drydock', flags });
    await post('auth/user/add', { name: 'root', password: 'r' });
    await post('auth/user/grant', { user: 'root', role: 'root' });
    await post('auth/enable', {});
    ({ token } = await post('auth/authenticate', { name: 'root', password: 'r' }));
  }, 60_000);
  afterAll(() => member.close());

  async function open(path: string, protocols = ['Bearer', token], headers = {}) {
    const socket = new WebSocket(`ws://${member.endpoint}/v3/${path}`, protocols, { headers });
    const messages = on(socket, 'message');
    const closed = new Promise((resolve) => socket.once('close', resolve));
    await once(socket, 'open');
    const next = async () => JSON.parse((await messages.next()).value[0]);
    const request = (body: unknown) => {
      socket.send(JSON.stringify(body));
      return next();
    };
    return { socket, closed, next, request };
  }

  it('create and cancel watches, send a large event as one message, and end them on closing', async () => {
    const { socket, next, request } = await open('watch');
    const watchers = async () =>
      /^etcd_debugging_mvcc_watcher_total (\d+)/m.exec((await call(`${member.clientUrl}/metrics`)).text)[1];
    expect((await request({ create_request: { key, watch_id: 7 } })).result.created).toBe(true);
    for (const value of [base64('v'.repeat(1_000_000)), base64('v')]) {
      await post('kv/put', { key, value });
      expect((await next()).result.events).toMatchObject([{ kv: { value } }]);
    }
    expect((await request({ cancel_request: { watch_id: 7 } })).result.canceled).toBe(true);
    await request({ create_request: { key } });
    expect(await watchers()).toBe('1');
    socket.terminate();
    await expect.poll(watchers, { timeout: 10_000 }).toBe('0');
  });

  it('serve the other streams', async () => {
    await post('lease/grant', { ID: 1, TTL: 600 });
    const renewals = await open('lease/keepalive');
    for (let i = 0; i < 2; i++) expect((await renewals.request({ ID: 1 })).result.TTL).toBe('600');

    const { leader } = await post('election/campaign', { name: key, lease: 1 });
    const observer = await open('election/observe');
    expect((await observer.request({ name: key })).result.kv.key).toBe(leader.key);
    await post('election/proclaim', { leader, value: key });
    expect((await observer.next()).result.kv.value).toBe(key);

    const range = await open('kv/rangestream');
    expect((await range.request({ key: leader.key })).result.range_response.kvs).toHaveLength(1);
    const snapshot = await open('maintenance/snapshot');
    expect((await snapshot.request({})).result).toHaveProperty('blob');
    expect([await range.closed, await snapshot.closed]).toEqual([1000, 1000]);
  });

  it('take the token from the subprotocols, a cookie or a header', async () => {
    for (const [protocols, headers, code] of [
      [['Bearer', token], {}],
      [[], { cookie: `a=b; token=${token}` }],
      [[], { authorization: token }],
      [['Bearer', 'wrong'], {}, 16],
      [[], { cookie: `other-token=${token}` }, 3],
    ]) {
      const { request, closed } = await open('kv/range', protocols, headers);
      expect(await request({ key })).toMatchObject(code === undefined ? { header: {} } : { code });
      await closed;
    }
  });

  it('close after an invalid or oversized request', async () => {
    for (const [body, code] of [
      [[], 3],
      [{ padding: 'x'.repeat(4_000_000) }, 8],
    ]) {
      const { request, closed } = await open('watch');
      expect(await request(body)).toMatchObject({ error: { code } });
      await closed;
    }
  });

  it('follow --cors', async () => {
    for (const origin of ['http://allowed.example', member.clientUrl]) await open('watch', [], { origin });
    await expect(open('watch', [], { origin: 'http://other.example' })).rejects.toThrow('403');
  });

  it('do not affect a POST that offers another upgrade', async () => {
    expect(await post('kv/put', { key }, { connection: 'Upgrade', upgrade: 'h2c' })).toHaveProperty('header');
  });
});
