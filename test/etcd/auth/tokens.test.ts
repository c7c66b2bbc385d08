import { generateKeyPairSync } from 'node:crypto';
import { describe, expect, test } from 'vitest';

import { Authenticator } from '../../../src/etcd/auth/authenticator.ts';
import { inlineBcrypt } from './inline-bcrypt.ts';
import { Passwords } from '../../../src/etcd/auth/passwords.ts';
import { SignedTokens } from '../../../src/etcd/auth/signed-tokens.ts';
import { SimpleTokens } from '../../../src/etcd/auth/simple-tokens.ts';
import { openTokenProvider } from '../../../src/etcd/auth/token-options.ts';
import { type EtcdError, timeoutError } from '../../../src/etcd/errors.ts';
import type { GrpcMethod, ServerCall, StreamingMethod, UnaryMethod } from '../../../src/grpc/service.ts';
import type { GrpcStatus } from '../../../src/grpc/status.ts';
import { type AuthInfo, AuthStore } from '../../../src/mvcc/auth/auth-store.ts';
import { MemoryBackend } from '../../../src/mvcc/memory-backend.ts';
import type { Clock } from '../../../src/platform/clock.ts';
import { createBcrypt } from '../../../src/platform/os/crypto/bcrypt.ts';
import { OsRandom } from '../../../src/platform/os/os-random.ts';
import { openTokenSigner } from '../../../src/platform/os/crypto/token-signer.ts';
import type { Index } from '../../../src/raft/types.ts';

class ManualClock implements Clock {
  millis = 1_700_000_000_000;
  wallMillis(): number {
    return this.millis;
  }
  monotonicMillis(): number {
    return this.millis;
  }
  setTimer(): never {
    throw new Error('timers are not supported');
  }
  sleep(): never {
    throw new Error('sleep is not supported');
  }
}

/** A member that applies requests directly, and applies the `behind` ones on a linearizable read. */
class FakeMember {
  auth = new AuthStore(new MemoryBackend());
  applied = 0 as Index;
  reads = 0;
  quorum = true;
  behind: (() => void)[] = [];

  constructor() {
    this.apply({ type: 'user-add', name: 'root', passwordHash: '', noPassword: false });
    this.apply({ type: 'user-grant-role', name: 'root', role: 'root' });
    this.apply({ type: 'enable' });
  }

  apply(request: Parameters<AuthStore['apply']>[0]): string {
    this.applied = (this.applied + 1) as Index;
    const result = this.auth.apply(request, this.applied);
    return result.ok ? result.value.token : result.error;
  }

  linearizableRead(): Promise<void> {
    this.reads++;
    if (!this.quorum) return Promise.reject(timeoutError());
    for (const apply of this.behind.splice(0)) apply();
    return Promise.resolve();
  }
}

function setUp(ttlSeconds = 300): {
  clock: ManualClock;
  member: FakeMember;
  tokens: SimpleTokens;
  get(): string;
} {
  const clock = new ManualClock();
  const member = new FakeMember();
  const tokens = new SimpleTokens(member, { clock, random: new OsRandom() }, ttlSeconds);
  const get = (): string =>
    member.apply({ type: 'authenticate', name: 'root', tokenPrefix: tokens.prefix() });
  return { clock, member, tokens, get };
}

describe('simple tokens', () => {
  test('have etcd’s format and expire 300 s after their last use', async () => {
    const { clock, member, tokens, get } = setUp();
    const token = get();
    expect(token).toMatch(/^[a-zA-Z]{16}\.4$/);
    expect(tokens.identify(token)).toEqual({ username: 'root', authRevision: member.auth.revision });
    clock.millis += 299_000;
    expect(tokens.identify(token)).toBeDefined();
    clock.millis += 299_000;
    expect(tokens.identify(token)).toBeDefined();
    clock.millis += 300_000;
    expect(tokens.identify(token)).toBeUndefined();
    expect(tokens.size).toBe(0);
  });

  test('accept another member’s token once its entry is applied, and reject an invented one', async () => {
    const { member, tokens } = setUp();
    expect(tokens.identify('nonsense')).toBeUndefined();
    expect(tokens.identify('made.up.5')).toBeUndefined();
    expect(tokens.identify('madeup.1'), 'the entry at that index issued no such token').toBeUndefined();
    expect(member.reads).toBe(0);
    member.behind.push(() => member.apply({ type: 'authenticate', name: 'root', tokenPrefix: 'elsewhere' }));
    expect(await tokens.identify('elsewhere.4')).toMatchObject({ username: 'root' });
    expect(await tokens.identify('madeup.999')).toBeUndefined();
  });

  test('are invalidated by a password change, by disabling auth, and by a snapshot', () => {
    const { member, tokens, get } = setUp();
    const ended = [get()];
    member.apply({ type: 'user-change-password', name: 'root', passwordHash: '' });
    ended.push(get());
    member.apply({ type: 'disable' });
    member.apply({ type: 'enable' });
    ended.push(get());
    member.auth = new AuthStore(new MemoryBackend());
    expect(ended.map((token) => tokens.identify(token))).toEqual([undefined, undefined, undefined]);
  });
});

describe('signed tokens', () => {
  const pem = { type: 'spki', format: 'pem' } as const;
  const privatePem = { type: 'pkcs8', format: 'pem' } as const;
  const rsa = generateKeyPairSync('rsa', {
    modulusLength: 2048,
    publicKeyEncoding: pem,
    // As `openssl genrsa -traditional` writes it.
    privateKeyEncoding: { type: 'pkcs1', format: 'pem' },
  });
  const ec = generateKeyPairSync('ec', {
    namedCurve: 'P-256',
    publicKeyEncoding: pem,
    privateKeyEncoding: privatePem,
  });
  const ed = generateKeyPairSync('ed25519', { publicKeyEncoding: pem, privateKeyEncoding: privatePem });

  test.each([
    ['RS256', rsa],
    ['PS384', rsa],
    ['ES256', ec],
    ['EdDSA', ed],
    ['HS256', { publicKey: undefined, privateKey: 'a secret of thirty-two bytes, at least' }],
  ])(
    '%s: signs and verifies a token with the user and revision',
    async (signMethod, { publicKey, privateKey }) => {
      const clock = new ManualClock();
      clock.millis = Date.now();
      const signer = await openTokenSigner({ signMethod, publicKey, privateKey });
      const tokens = new SignedTokens(signer, clock, 300);
      const token = await tokens.issue('alice', 7);
      expect(await tokens.identify(token)).toMatchObject({ username: 'alice', authRevision: 7 });
      expect(tokens.identify(token), 'remembered').toMatchObject({ username: 'alice' });
      expect(await tokens.identify(`${token}x`)).toBeUndefined();
      expect(await tokens.identify('no.token.atall')).toBeUndefined();
      const [header, , signature] = token.split('.');
      const forged = btoa(JSON.stringify({ username: 'root', revision: 7, exp: 9_999_999_999 })).replaceAll(
        '=',
        '',
      );
      expect(await tokens.identify(`${header}.${forged}.${signature}`)).toBeUndefined();
      expect(JSON.parse(atob(header!))).toEqual({ alg: signMethod, typ: 'JWT' });
    },
  );

  test('reject an expired token, and one signed with another algorithm', async () => {
    const clock = new ManualClock();
    clock.millis = Date.now() - 600_000;
    const signer = await openTokenSigner({
      signMethod: 'RS256',
      publicKey: undefined,
      privateKey: rsa.privateKey,
    });
    const old = await new SignedTokens(signer, clock, 300).issue('alice', 7);
    clock.millis = Date.now();
    expect(await new SignedTokens(signer, clock, 300).identify(old)).toBeUndefined();
    const other = await openTokenSigner({
      signMethod: 'PS256',
      publicKey: undefined,
      privateKey: rsa.privateKey,
    });
    const token = await new SignedTokens(signer, clock, 300).issue('alice', 7);
    expect(await new SignedTokens(other, clock, 300).identify(token)).toBeUndefined();
    // Algorithm confusion: the public key is used as an HMAC secret.
    const confused = await openTokenSigner({
      signMethod: 'HS256',
      publicKey: undefined,
      privateKey: rsa.publicKey,
    });
    const forged = await new SignedTokens(confused, clock, 300).issue('root', 7);
    expect(await new SignedTokens(signer, clock, 300).identify(forged)).toBeUndefined();
  });

  test('report invalid keys at startup', async () => {
    const none = undefined;
    await expect(openTokenSigner({ signMethod: 'XX', publicKey: none, privateKey: none })).rejects.toThrow(
      'invalid auth signature method: XX',
    );
    await expect(openTokenSigner({ signMethod: 'RS256', publicKey: none, privateKey: none })).rejects.toThrow(
      'missing key data',
    );
    await expect(
      openTokenSigner({ signMethod: 'ES256', publicKey: rsa.publicKey, privateKey: ec.privateKey }),
    ).rejects.toThrow("don't match");
    await expect(
      openTokenSigner({ signMethod: 'ES256', publicKey: none, privateKey: rsa.privateKey }),
    ).rejects.toThrow();
    await expect(openTokenSigner({ signMethod: 'RS256', publicKey: 'x', privateKey: none })).rejects.toThrow(
      'pub-key holds no key',
    );
    const verifyOnly = await openTokenSigner({
      signMethod: 'RS256',
      publicKey: rsa.publicKey,
      privateKey: none,
    });
    await expect(new SignedTokens(verifyOnly, new ManualClock(), 1).issue('a', 1)).rejects.toMatchObject({
      code: 'unknown',
      message: 'auth: token signing attempted with verify-only key',
    });
  });

  test('--auth-token', async () => {
    const member = new FakeMember();
    const platform = { clock: new ManualClock(), random: new OsRandom() };
    const open = (authToken: string): Promise<unknown> =>
      openTokenProvider(member, platform, {
        authToken,
        ttlSeconds: 300,
        readFile: (path) => (path === 'k' ? rsa.privateKey : rsa.publicKey),
        openSigner: openTokenSigner,
      });
    expect(await open('simple')).toBeInstanceOf(SimpleTokens);
    expect(await open('jwt,pub-key=p,priv-key=k,sign-method=RS256,ttl=1h30m')).toBeInstanceOf(SignedTokens);
    await expect(open('jwt,pub-key=p')).rejects.toThrow('invalid auth signature method');
    await expect(open('jwt,pub-key')).rejects.toThrow('"pub-key" in jwt,pub-key: expected NAME=VALUE');
    await expect(open('jwt,ttl=1m,ttl=2m')).rejects.toThrow('ttl is given twice');
    await expect(open('jwt,priv-key=k,sign-method=RS256,ttl=soon')).rejects.toThrow(
      'ttl=soon: expected a duration',
    );
    await expect(open('magic')).rejects.toThrow('unknown token type "magic"');
  });
});

describe('passwords', () => {
  const passwords = new Passwords(inlineBcrypt, new OsRandom(), 4);

  test('a hash matches only its password, and is salted', async () => {
    const hash = await passwords.hash('geheim é');
    expect(hash).toMatch(/^\$2a\$04\$[./A-Za-z0-9]{53}$/);
    expect(await passwords.hash('geheim é')).not.toBe(hash);
    expect(await passwords.matches('geheim é', hash)).toBe(true);
    expect(await passwords.matches('geheim e', hash)).toBe(false);
    expect(await passwords.matches('', '')).toBe(false);
    expect(await passwords.matches('', await passwords.hash(''))).toBe(true);
  });

  test('match a hash created by Go', async () => {
    // From golang.org/x/crypto/bcrypt's tests: the password is "allmine".
    const hash = '$2a$10$XajjQvNhvvRt5GSeFk1xFeyqRrsxkhBkUiQeg0dt.wU1qD4aFDcga';
    expect(await passwords.matches('allmine', hash)).toBe(true);
  });

  test('are limited to 72 bytes', async () => {
    await passwords.hash('x'.repeat(72));
    await expect(passwords.hash('é'.repeat(37))).rejects.toMatchObject({
      code: 'unknown',
      message: 'bcrypt: password length exceeds 72 bytes',
    } satisfies Partial<EtcdError>);
  });

  test('the host’s bcrypt gives the same hash without blocking the event loop', async () => {
    const bcrypt = createBcrypt();
    const salt = '$2a$08$XajjQvNhvvRt5GSeFk1xFe';
    expect(await bcrypt('allmine', salt)).toBe(await inlineBcrypt('allmine', salt));
    let ticks = 0;
    const timer = setInterval(() => ticks++, 1);
    await bcrypt('allmine', '$2a$11$XajjQvNhvvRt5GSeFk1xFe');
    clearInterval(timer);
    expect(ticks).toBeGreaterThan(5);
    await expect(bcrypt('x', 'no salt')).rejects.toThrow();
  });
});

describe('identifying the caller', () => {
  const { member, tokens, get } = setUp();
  const identify = (
    metadata: Readonly<Record<string, string>>,
    user: string | undefined,
    byCertificate = true,
  ): AuthInfo | string | undefined => {
    const authenticator = new Authenticator(member, tokens, byCertificate);
    try {
      return authenticator.authenticate({
        metadata: { get: (name) => metadata[name] },
        identity: user === undefined ? undefined : { user, groups: [] },
      });
    } catch (error) {
      return (error as EtcdError).message;
    }
  };

  test('uses the token, then a required client certificate, but never a certificate at the gateway', () => {
    const root = { username: 'root', authRevision: member.auth.revision };
    const cn = { username: 'cn', authRevision: member.auth.revision };
    expect(identify({ token: get() }, 'cn')).toEqual(root);
    expect(identify({ authorization: get() }, undefined)).toEqual(root);
    expect(identify({ token: 'bad' }, 'cn')).toBe('etcdserver: invalid auth token');
    expect(identify({}, 'cn')).toEqual(cn);
    expect(identify({}, 'cn', false)).toBeUndefined();
    expect(identify({ 'grpcgateway-accept': '*/*' }, 'cn')).toBeUndefined();
    expect(identify({}, undefined)).toBeUndefined();
    member.apply({ type: 'disable' });
    expect(
      identify({ token: 'bad' }, 'cn'),
      'credentials are ignored while auth is disabled',
    ).toBeUndefined();
  });

  test('holds a call and its messages until its token has been looked up', async () => {
    const { member: behind, tokens: laggingTokens } = setUp();
    const authenticator = new Authenticator(behind, laggingTokens, false);
    const received: string[] = [];
    const callerOf = (call: ServerCall): string => {
      try {
        return authenticator.authenticate(call)?.username ?? 'nobody';
      } catch (error) {
        return (error as EtcdError).message;
      }
    };
    const methods = authenticator.admit(
      new Map<string, GrpcMethod>([
        ['/unary', { handle: (request, call) => received.push(`${callerOf(call)} ${request.length}`) }],
        [
          '/stream',
          {
            open: (call) => ({
              message: (bytes) => received.push(`${callerOf(call)} ${bytes.length}`),
              halfClosed: () => received.push('end'),
              cancelled: () => received.push('cancelled'),
              drained: () => received.push('drained'),
            }),
          },
        ],
      ]),
    );
    const call = (token: string): ServerCall =>
      ({
        metadata: { get: (name: string) => (name === 'token' ? token : undefined) },
        identity: undefined,
        fail: ({ code, message }: GrpcStatus) => received.push(`${code} ${message}`),
        end: (status: GrpcStatus) => received.push(`end ${status.code} ${status.message}`),
      }) as unknown as ServerCall;
    behind.behind.push(() => behind.apply({ type: 'authenticate', name: 'root', tokenPrefix: 'elsewhere' }));
    const unaryMethod = methods.get('/unary') as UnaryMethod;
    const stream = methods.get('/stream') as StreamingMethod;
    const events = stream.open(call('elsewhere.4'));
    events.message(new Uint8Array(1));
    events.message(new Uint8Array(2));
    events.halfClosed();
    unaryMethod.handle(new Uint8Array(3), call('elsewhere.4'));
    unaryMethod.handle(new Uint8Array(4), call('madeup.999'));
    stream.open(call('madeup.999')).cancelled('gone');
    expect(received).not.toContain('root 1');
    await new Promise((resolve) => setTimeout(resolve, 5));
    expect(received).toEqual(['root 3', 'root 1', 'root 2', 'end', 'etcdserver: invalid auth token 4']);

    // Without a quorum the lookup fails. The call reports that, and no unhandled rejection crashes the
    // process.
    behind.quorum = false;
    received.length = 0;
    unaryMethod.handle(new Uint8Array(5), call('madeup.999'));
    stream.open(call('madeup.999')).message(new Uint8Array(6));
    await new Promise((resolve) => setTimeout(resolve, 5));
    expect(received).toEqual(['14 etcdserver: request timed out', 'end 14 etcdserver: request timed out']);
    expect(callerOf(call('madeup.999'))).toBe('etcdserver: invalid auth token');
    await new Promise((resolve) => setTimeout(resolve, 5));
  });
});
