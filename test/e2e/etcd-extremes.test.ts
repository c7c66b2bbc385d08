import { Client, credentials, Metadata } from '@grpc/grpc-js';
import { once } from 'node:events';
import { request as httpRequest } from 'node:http';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { toJson } from '../../src/etcd/proto/json.ts';
import { services } from '../../src/etcd/proto/services.ts';
import { grpcCode } from '../../src/grpc/status.ts';
import { base64, encodeRequest, extremesOf } from '../etcd/proto/extremes.ts';
import { EtcdProcess, freePorts } from './etcd-process.ts';

const methods = new Map(
  services.flatMap((service) =>
    service.methods.map((method) => [
      `${service.name.split('.').at(-1)}.${method.name}`,
      { ...method, path: `/${service.name}/${method.name}` },
    ]),
  ),
);
const [name, key, zero] = ['a', 'a/1', '\0'].map(base64);
/** A watch stream does not respond to every request, so this one follows each. */
const lastWatchRequest = { create_request: { key, watch_id: '99' } };

/** A member with auth enabled, and its client. A call returns the first response, or the error. */
class Side {
  member: EtcdProcess;
  client: Client;
  token = '';
  readonly usesGateway: boolean;

  constructor(usesGateway: boolean) {
    this.usesGateway = usesGateway;
  }

  async start() {
    const flags = ['--unsafe-no-fsync', '--bcrypt-cost=4', '--strict-reconfig-check=false'];
    this.member = await EtcdProcess.start({ flavour: 'drydock', flags });
    this.client = new Client(this.member.endpoint, credentials.createInsecure());
    await this.call('Auth.UserAdd', { name: 'root', password: 'a' });
    await this.call('Auth.UserGrantRole', { user: 'root', role: 'root' });
  }

  async logIn() {
    await this.call('Auth.AuthEnable');
    this.token = (await this.call('Auth.Authenticate', { name: 'root', password: 'a' })).token;
  }

  call(methodName: string, request = {}) {
    const method = methods.get(methodName);
    const requests = methodName === 'Watch.Watch' ? [request, lastWatchRequest] : [request];
    return this.usesGateway && method.paths.length > 0
      ? this.#post(method, requests)
      : this.#stream(method, requests);
  }

  async #post({ paths }, requests) {
    const options = { method: 'POST', headers: { authorization: this.token } };
    const body = requests.map((request) => JSON.stringify(request)).join('');
    const [response] = await once(
      httpRequest(this.member.clientUrl + paths[0], options).end(body),
      'response',
    );
    let text = '';
    for await (const chunk of response.setEncoding('utf8')) {
      text += chunk;
      if (chunk.includes('\n')) break;
    }
    const json = JSON.parse(text.split('\n')[0]);
    return json.result ?? json.error ?? json;
  }

  async #stream(method, requests) {
    const stream = this.client.makeBidiStreamRequest(
      method.path,
      (request) => Buffer.from(encodeRequest(method.request, request)),
      (bytes) => toJson(method.response, method.response.decode(bytes)),
      Metadata.fromHttp2Headers({ token: this.token }),
    );
    for (const request of requests) stream.write(request);
    const result = await new Promise((resolve) => {
      stream.on('error', ({ code, details }) => resolve({ code, message: details }));
      stream.on('data', resolve).end();
    });
    if (method.serverStreams) stream.cancel();
    return result;
  }

  /** Restores the objects that the ordinary requests of a method refer to. */
  async prepare(method: string, request) {
    if (/^(Lock|Election|Lease)\./.test(method)) {
      await this.call('KV.DeleteRange', { key: zero, range_end: zero });
      await this.call('Lease.LeaseGrant', { ID: '1', TTL: '3600' });
    }
    if (/^(KV\.|Lease\.|Election\.(?!Campaign))/.test(method)) await this.call('KV.Put', { key, lease: '1' });
    if (method === 'Election.Observe') await this.call('Election.Campaign', { ...request, lease: '1' });
    if (method.startsWith('Auth.')) {
      await this.call('Auth.UserAdd', { name: 'a', password: 'a' });
      await this.call('Auth.RoleAdd', { name: 'a' });
    }
  }

  /** Undoes the effects of a request that would make later ones fail or wait. */
  async undo(method: string, request, result) {
    if (method === 'Maintenance.Alarm') await this.call(method, { ...request, action: 2 });
    if (method === 'Cluster.MemberAdd') await this.call('Cluster.MemberRemove', result.member);
    if (method === 'Lease.LeaseGrant') await this.call('Lease.LeaseRevoke', { ID: result.ID });
    if (method === 'Auth.UserAdd') await this.call('Auth.UserDelete', { name: 'new' });
  }
}

describe('extreme requests', { timeout: 1200_000 }, () => {
  const sides = [new Side(false), new Side(true)];
  let unusedUrl: string;

  beforeAll(async () => {
    await Promise.all(sides.map((side) => side.start()));
    await both('Lease.LeaseGrant', { ID: '1', TTL: '3600' });
    unusedUrl = `http://127.0.0.1:${(await freePorts()).peer}`;
  }, 60_000);
  afterAll(async () => {
    for (const { client, member } of sides) {
      client.close();
      await member.close();
    }
  });

  const both = (method: string, request = {}) => Promise.all(sides.map((side) => side.call(method, request)));

  /** Returns a value that passes validation, so that an extreme field reaches the code that uses it. */
  function ordinary(type) {
    const value = {};
    for (const { protoName, type: kind, oneof } of type.fields) {
      if (oneof !== undefined) continue;
      if (protoName === 'key') value.key = key;
      else if (protoName === 'peerURLs') value.peerURLs = [unusedUrl];
      else if (kind === 'string') value[protoName] = 'a';
      else if (protoName === 'name') value.name = name;
      else if (kind === 'int64Id') value[protoName] = '1';
      else if (protoName === 'leader' || protoName === 'perm') value[protoName] = ordinary(kind());
    }
    const put = { request_put: { key: name } };
    const specific = {
      RangeRequest: { range_end: zero },
      Compare: { target: 2, result: 2 },
      RequestOp: { request_range: { key } },
      // With a put in one branch, the other goes through the log too.
      TxnRequest: { success: [put], failure: [put] },
      LeaseGrantRequest: { ID: '2', TTL: '3600' },
      MemberAddRequest: { isLearner: true },
      AlarmRequest: { action: 1, alarm: 1 },
      AuthUserAddRequest: { name: 'new' },
    };
    return { ...value, ...specific[type.name.split('.').at(-1)] };
  }

  it.each([...methods.keys()])('to %s get the same result from gRPC and the gateway', async (method) => {
    await Promise.all(sides.map((side) => side.logIn()));
    for (const [path, request] of extremesOf(methods.get(method).request, ordinary)) {
      // A second voter that never starts would take the quorum away.
      if (path === '.isLearner=false') continue;
      const [grpc, gateway] = await Promise.all(
        sides.map(async (side) => {
          await side.prepare(method, request);
          const result = await side.call(method, request);
          await side.undo(method, request, result);
          return result;
        }),
      );
      expect.soft([grpcCode.internal, grpcCode.unavailable], path).not.toContain(grpc.code);
      expect.soft([gateway.code, gateway.message], path).toEqual([grpc.code, grpc.message]);
      // The responses of the other services contain random IDs.
      if (/^(KV|Watch)\./.test(method)) expect.soft(withoutIds(gateway), path).toEqual(withoutIds(grpc));
    }
    for (const { member } of sides) expect(member.output).not.toContain('"level":"error"');
  });

  it('keep every digit of a watch ID', async () => {
    for (const id of ['9223372036854775807', '-9223372036854775808', '9007199254740993']) {
      for (const result of await both('Watch.Watch', { create_request: { key, watch_id: id } }))
        expect(result).toMatchObject({ watch_id: id, created: true });
    }
  });

  it('are accepted up to the limits of size, depth and lease duration', async () => {
    const nested = (depth: number) => ({
      success: [depth === 0 ? { request_put: { key } } : { request_txn: nested(depth - 1) }],
    });
    const large = (bytes: number) => base64('x'.repeat(bytes));
    const compares = Array.from({ length: 20_000 }, () => ({}));
    for (const [method, request, code] of [
      ['KV.Put', { key: large(1_572_000) }],
      ['KV.Put', { key, value: large(1_572_000) }],
      ['KV.Put', { key, value: large(1_573_000) }, grpcCode.invalidArgument],
      ['KV.Txn', nested(127)],
      ['KV.Txn', nested(1001), grpcCode.invalidArgument],
      ['KV.Txn', { compare: compares }, grpcCode.invalidArgument],
      ['Lease.LeaseGrant', { ID: '-9223372036854775808', TTL: '9000000000' }],
      ['KV.Put', { key, lease: '-9223372036854775808' }],
      ['Lease.LeaseKeepAlive', { ID: '-9223372036854775808' }],
      ['Auth.RoleAdd', { name: 'x'.repeat(1_572_000) }],
      ['Auth.UserAdd', { name: 'é'.repeat(128) }, grpcCode.invalidArgument],
    ]) {
      for (const result of await both(method, request)) expect.soft(result.code, method).toBe(code);
    }
  });

  it('cannot remove the last voter, or stop a member with a URL that cannot be dialled', async () => {
    for (const side of sides) {
      const socket = `unix://${side.member.dataDirectory}/`;
      const { header, member } = await side.call('Cluster.MemberAdd', {
        peerURLs: [unusedUrl],
        isLearner: true,
      });
      for (const url of ['http://[:]:1', 'http://%:1', `${socket}\0`, socket + 'x'.repeat(65_536)]) {
        const { code } = await side.call('Cluster.MemberUpdate', { ID: member.ID, peerURLs: [url] });
        expect([undefined, grpcCode.invalidArgument]).toContain(code);
      }
      const { message } = await side.call('Cluster.MemberRemove', { ID: header.member_id });
      expect(message).toContain('not enough started members');
    }
  });

  it('leave data that can be saved, and a log that can be applied again', async () => {
    const side = sides[1];
    expect(await side.call('Maintenance.Snapshot')).toHaveProperty('blob');
    const { revision } = (await side.call('Maintenance.Status')).header;
    const { hash } = await side.call('Maintenance.HashKV', { revision });
    await side.member.stop('SIGKILL');
    await side.member.start();
    await side.logIn();
    expect(await side.call('Maintenance.HashKV', { revision })).toMatchObject({ hash });
  });
});

function withoutIds(response: object): string {
  return JSON.stringify(response, (field, value) =>
    /^(cluster|member)_id$/.test(field) ? undefined : value,
  );
}
