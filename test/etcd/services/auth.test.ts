import { describe, expect, test } from 'vitest';

import { encodeUtf8 } from '../../../src/base/bytes.ts';
import * as lockPb from '../../../src/etcd/proto/concurrency.ts';
import type { MessageType } from '../../../src/grpc/message-type.ts';
import * as pb from '../../../src/etcd/proto/rpc.ts';
import type { LeaseId } from '../../../src/mvcc/types.ts';
import { type Caller, TestServices, settled } from './single-member.ts';

type Types<Q extends object, S extends object> = readonly [MessageType<Q>, MessageType<S>];
const path = (method: string): string => `/etcdserverpb.Auth/${method}`;
const userAdd = [pb.AuthUserAddRequest, pb.AuthUserAddResponse] as const;
const changePassword = [pb.AuthUserChangePasswordRequest, pb.AuthUserChangePasswordResponse] as const;
const userGrant = [pb.AuthUserGrantRoleRequest, pb.AuthUserGrantRoleResponse] as const;
const userGet = [pb.AuthUserGetRequest, pb.AuthUserGetResponse] as const;
const userList = [pb.AuthUserListRequest, pb.AuthUserListResponse] as const;
const roleAdd = [pb.AuthRoleAddRequest, pb.AuthRoleAddResponse] as const;
const roleGet = [pb.AuthRoleGetRequest, pb.AuthRoleGetResponse] as const;
const roleGrant = [pb.AuthRoleGrantPermissionRequest, pb.AuthRoleGrantPermissionResponse] as const;
const enable = [pb.AuthEnableRequest, pb.AuthEnableResponse] as const;
const disable = [pb.AuthDisableRequest, pb.AuthDisableResponse] as const;
const status = [pb.AuthStatusRequest, pb.AuthStatusResponse] as const;
const authenticate = [pb.AuthenticateRequest, pb.AuthenticateResponse] as const;

/**
 * Returns services with auth enabled. root has the password `r`. User u has the password `p` and may read and
 * write the key k.
 */
async function servicesWithAuth(): Promise<TestServices> {
  const services = new TestServices();
  const set = <Q extends object, S extends object>(
    method: string,
    types: Types<Q, S>,
    value: Partial<Q> = {},
  ): Promise<S> => services.call(path(method), types, value);
  await set('UserAdd', userAdd, { name: 'root', password: 'r' });
  await set('UserGrantRole', userGrant, { user: 'root', role: 'root' });
  await set('UserAdd', userAdd, { name: 'u', password: 'p' });
  await set('RoleAdd', roleAdd, { name: 'r' });
  await set('RoleGrantPermission', roleGrant, {
    name: 'r',
    perm: { permType: 2, key: encodeUtf8('k'), rangeEnd: encodeUtf8('') },
  });
  await set('UserGrantRole', userGrant, { user: 'u', role: 'r' });
  await set('AuthEnable', enable);
  return services;
}

async function logIn(services: TestServices, name: string, password: string): Promise<Caller> {
  const { token } = await services.call(path('Authenticate'), authenticate, { name, password });
  return { token };
}

describe('Authenticate', () => {
  test('rejects each kind of invalid login', async () => {
    const services = await servicesWithAuth();
    const root = await logIn(services, 'root', 'r');
    await services.call(
      path('UserAdd'),
      userAdd,
      { name: 'cn', password: 'x', options: { noPassword: true } },
      root,
    );
    const failed = '3 etcdserver: authentication failed, invalid user ID or password';
    for (const [name, password, expected] of [
      ['root', 'x', failed],
      ['ghost', 'x', failed],
      ['', '', failed],
      ['cn', '', '2 auth: authentication failed, password was given for no password user'],
    ] as const) {
      await expect(logIn(services, name, password)).rejects.toThrow(expected);
    }
    await services.call(path('AuthDisable'), disable, {}, root);
    await expect(logIn(services, 'root', 'r')).rejects.toThrow('9 etcdserver: authentication is not enabled');
  });

  test('rejects a password that is changed while it is being compared', async () => {
    const services = await servicesWithAuth();
    const root = await logIn(services, 'root', 'r');
    const waiting = logIn(services, 'u', 'p');
    await services.call(path('UserChangePassword'), changePassword, { name: 'u', password: 'q' }, root);
    await expect(waiting).rejects.toThrow('authentication failed');
    expect((await logIn(services, 'u', 'q')).token).toMatch(/^[a-zA-Z]{16}\.\d+$/);
  });

  test('rejects every password after a change to the empty one', async () => {
    const services = await servicesWithAuth();
    const root = await logIn(services, 'root', 'r');
    await services.call(path('UserChangePassword'), changePassword, { name: 'u' }, root);
    await expect(logIn(services, 'u', '')).rejects.toThrow('authentication failed');
    await expect(logIn(services, 'u', 'p')).rejects.toThrow('authentication failed');
  });
});

describe('access to users and roles', () => {
  test('differs for anonymous callers, regular users and root', async () => {
    const services = await servicesWithAuth();
    const u = await logIn(services, 'u', 'p');
    const root = await logIn(services, 'root', 'r');
    const anonymous: Caller = {};
    const denied = '7 etcdserver: permission denied';
    for (const [caller, expected] of [
      [anonymous, '3 etcdserver: user name is empty'],
      [u, denied],
      [{ token: 'nonsense' }, '16 etcdserver: invalid auth token'],
      [{ certificate: 'ghost' }, '9 etcdserver: user name not found'],
    ] as const) {
      const callAs = <Q extends object, S extends object>(
        method: string,
        types: Types<Q, S>,
        value: Partial<Q> = {},
      ): Promise<S> => services.call(path(method), types, value, caller);
      await expect(callAs('AuthStatus', status)).rejects.toThrow(expected);
      await expect(callAs('UserList', userList)).rejects.toThrow(expected);
      await expect(callAs('AuthDisable', disable)).rejects.toThrow(expected);
      await expect(callAs('UserAdd', userAdd, { name: 'x', password: 'x' })).rejects.toThrow(expected);
      await expect(callAs('UserGet', userGet, { name: 'root' })).rejects.toThrow(expected);
      await expect(callAs('RoleGet', roleGet, { role: 'q' })).rejects.toThrow(expected);
    }
    expect((await services.call(path('UserGet'), userGet, { name: 'u' }, u)).roles).toEqual(['r']);
    expect((await services.call(path('RoleGet'), roleGet, { role: 'r' }, u)).perm).toEqual([
      { permType: 2, key: encodeUtf8('k'), rangeEnd: encodeUtf8('') },
    ]);
    expect(await services.call(path('AuthStatus'), status, {}, root)).toMatchObject({
      enabled: true,
      authRevision: 7,
    });
    expect((await services.call(path('UserList'), userList, {}, { certificate: 'root' })).users).toEqual([
      'root',
      'u',
    ]);
  });

  test('is checked before a password is hashed, and the password before the rest of the request', async () => {
    const services = await servicesWithAuth();
    const root = await logIn(services, 'root', 'r');
    const long = 'x'.repeat(73);
    await expect(services.call(path('UserAdd'), userAdd, { name: '', password: long })).rejects.toThrow(
      '3 etcdserver: user name is empty',
    );
    await expect(services.call(path('UserAdd'), userAdd, { name: '', password: long }, root)).rejects.toThrow(
      '2 bcrypt: password length exceeds 72 bytes',
    );
    await expect(services.call(path('RoleGrantPermission'), roleGrant, { name: 'r' }, root)).rejects.toThrow(
      '3 etcdserver: permission not given',
    );
  });
});

describe('Lease', () => {
  const leasePath = (method: string): string => `/etcdserverpb.Lease/${method}`;
  const grant = [pb.LeaseGrantRequest, pb.LeaseGrantResponse] as const;
  const revoke = [pb.LeaseRevokeRequest, pb.LeaseRevokeResponse] as const;
  const timeToLive = [pb.LeaseTimeToLiveRequest, pb.LeaseTimeToLiveResponse] as const;
  const leases = [pb.LeaseLeasesRequest, pb.LeaseLeasesResponse] as const;

  test('enforces the minimum and maximum TTL, and accepts chosen or given IDs', async () => {
    const services = new TestServices();
    for (const TTL of [-5, 0, 1]) {
      expect((await services.call(leasePath('LeaseGrant'), grant, { TTL })).TTL, 'ceil(1.5 × 1 s)').toBe(2);
    }
    expect(await services.call(leasePath('LeaseGrant'), grant, { TTL: 10, ID: -9n })).toMatchObject({
      ID: -9n,
      TTL: 10,
    });
    await expect(services.call(leasePath('LeaseGrant'), grant, { TTL: 10, ID: -9n })).rejects.toThrow(
      '9 etcdserver: lease already exists',
    );
    await expect(services.call(leasePath('LeaseGrant'), grant, { TTL: 9_000_000_001 })).rejects.toThrow(
      '11 etcdserver: too large lease TTL',
    );
    expect((await services.call(leasePath('LeaseLeases'), leases)).leases).toHaveLength(4);
  });

  test('treats an unknown lease as an error on revoke, TTL -1 on lookup, and TTL 0 on keep-alive', async () => {
    const services = new TestServices();
    await expect(services.call(leasePath('LeaseRevoke'), revoke, { ID: 1n })).rejects.toThrow(
      '5 etcdserver: requested lease not found',
    );
    expect(await services.call(leasePath('LeaseTimeToLive'), timeToLive, { ID: 1n })).toMatchObject({
      ID: 1n,
      TTL: -1,
      grantedTTL: 0,
    });
    await services.call(leasePath('LeaseGrant'), grant, { TTL: 10, ID: 2n });
    const stream = services.open(leasePath('LeaseKeepAlive'), pb.LeaseKeepAliveRequest, [
      { ID: 1n },
      { ID: 2n },
    ]);
    await stream.ended;
    expect(stream.decoded(pb.LeaseKeepAliveResponse).map(({ ID, TTL }) => [ID, TTL])).toEqual([
      [1n, 0],
      [2n, 10],
    ]);
  });

  test('requires authentication while auth is enabled, and read permission to list keys', async () => {
    const services = await servicesWithAuth();
    const u = await logIn(services, 'u', 'p');
    const root = await logIn(services, 'root', 'r');
    const anonymous = '3 etcdserver: user name is empty';
    await expect(services.call(leasePath('LeaseGrant'), grant, { TTL: 10 })).rejects.toThrow(anonymous);
    await expect(services.call(leasePath('LeaseLeases'), leases)).rejects.toThrow(anonymous);
    const stream = services.open(leasePath('LeaseKeepAlive'), pb.LeaseKeepAliveRequest, [{ ID: 1n }]);
    await settled();
    expect(stream.status).toEqual({ code: 3, message: 'etcdserver: user name is empty' });
    const value = encodeUtf8('v');
    for (const [lease, key] of [
      [1n, 'k'],
      [2n, 'secret'],
    ] as const) {
      await services.call(leasePath('LeaseGrant'), grant, { TTL: 10, ID: lease }, u);
      const put = { key, value, lease: lease as LeaseId };
      await services.member.propose({ type: 'put', request: put }, { auth: services.member.auth.rootInfo() });
    }
    const getKeys = (ID: bigint, caller: Caller): Promise<{ readonly keys: readonly Uint8Array[] }> =>
      services.call(leasePath('LeaseTimeToLive'), timeToLive, { ID, keys: true }, caller);
    expect((await getKeys(1n, u)).keys).toEqual([encodeUtf8('k')]);
    await expect(getKeys(2n, u)).rejects.toThrow('7 etcdserver: permission denied');
    expect((await getKeys(2n, root)).keys).toEqual([encodeUtf8('secret')]);
    const renew = (ID: bigint, caller: Caller) =>
      services.open(leasePath('LeaseKeepAlive'), pb.LeaseKeepAliveRequest, [{ ID }], caller).ended;
    const list = (caller: Caller) => services.call(leasePath('LeaseLeases'), leases, {}, caller);
    await Promise.all([renew(1n, u), renew(99n, u), renew(2n, root), list(root)]);
    await expect(list(u)).rejects.toThrow('7 etcdserver: permission denied');
    // Read permission is enough to list a lease, but not to renew it.
    const perm = { permType: 0, key: encodeUtf8('secret') };
    await services.call(path('RoleGrantPermission'), roleGrant, { name: 'r', perm }, root);
    expect((await list({ token: `Bearer ${u.token}` })).leases).toHaveLength(2);
    await expect(renew(2n, u)).rejects.toThrow('7 etcdserver: permission denied');
    await expect(services.call(leasePath('LeaseRevoke'), revoke, { ID: 2n }, u)).rejects.toThrow(
      'permission denied',
    );
    await services.call(leasePath('LeaseRevoke'), revoke, { ID: 1n }, u);
    // The cluster can revoke an expired lease whatever keys it has.
    await services.member.propose(
      { type: 'lease-revoke', id: 2n as LeaseId },
      { auth: services.member.auth.rootInfo() },
    );
  });

  test('locks and elections use the permissions of their caller', async () => {
    const services = await servicesWithAuth();
    const u = await logIn(services, 'u', 'p');
    const lock = [lockPb.LockRequest, lockPb.LockResponse] as const;
    const request = { name: encodeUtf8('l') };
    await expect(services.call('/v3lockpb.Lock/Lock', lock, request)).rejects.toThrow(
      '2 etcdserver: user name is empty',
    );
    await expect(services.call('/v3lockpb.Lock/Lock', lock, request, u)).rejects.toThrow(
      '2 etcdserver: permission denied',
    );
    const leader = [lockPb.LeaderRequest, lockPb.LeaderResponse] as const;
    await expect(services.call('/v3electionpb.Election/Leader', leader, request, u)).rejects.toThrow(
      '2 etcdserver: permission denied',
    );
  });
});

describe('an open watch', () => {
  const key = encodeUtf8('k');
  const watch = (services: TestServices, caller?: Caller) =>
    services.open('/etcdserverpb.Watch/Watch', pb.WatchRequest, [{ createRequest: { key } }], caller);
  const change = (services: TestServices, request: object) =>
    services.member.propose({ type: 'auth', request }, { auth: services.member.auth.rootInfo() });
  const invalid = 'etcdserver: invalid auth token';
  const denied = 'etcdserver: permission denied';

  test.each([
    [{ type: 'user-delete', name: 'u' }, invalid, denied],
    [{ type: 'user-change-password', name: 'u', passwordHash: 'other' }, invalid, undefined],
    [{ type: 'user-revoke-role', name: 'u', role: 'r' }, denied, denied],
    [{ type: 'role-delete', name: 'r' }, denied, denied],
    [{ type: 'role-revoke-permission', name: 'r', key: 'k', rangeEnd: '' }, denied, denied],
    [{ type: 'role-add', name: 'other' }, undefined, undefined],
    [{ type: 'disable' }, undefined, undefined],
  ])('ends if %j removes its access', async (request, ofToken, ofCertificate) => {
    const services = await servicesWithAuth();
    const callers = [await logIn(services, 'u', 'p'), { certificate: 'u' }, { certificate: 'root' }];
    const calls = callers.map((caller) => watch(services, caller));
    await settled();
    await change(services, request);
    expect(calls.map(({ status }) => status?.message)).toEqual([ofToken, ofCertificate, undefined]);
  });

  test('of an anonymous client ends when auth is enabled', async () => {
    const services = await servicesWithAuth();
    await change(services, { type: 'disable' });
    const calls = [watch(services), watch(services, { certificate: 'u' })];
    await settled();
    await change(services, { type: 'enable' });
    expect(calls.map(({ status }) => status?.message)).toEqual(['etcdserver: user name is empty', undefined]);
  });
});
