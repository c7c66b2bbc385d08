import { must } from '../../../src/base/assert.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { prefixEnd } from '../../../src/etcd/client/client.ts';
import * as pb from '../../../src/etcd/proto/rpc.ts';
import { permissionTypes } from '../../../src/mvcc/auth/auth-types.ts';
import type { Address } from '../../../src/platform/network.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import { objectSchema } from '../../cluster/input/schema.ts';
import { callMember, isTransient } from './grpc-call.ts';
import { actorsNamed, Session, type Workload, type WorkloadContext } from './workload.ts';

/**
 * Users read and write keys, including forbidden ones, while an administrator grants and revokes permissions
 * and toggles authentication. Members must serve gRPC.
 */
export interface AuthWorkload {
  readonly users: number;
  /** Also deletes and recreates users and roles, resets passwords, and sends transactions. */
  readonly churn?: boolean;
  /** Also reads users and roles, and uses write-only permissions and a user without a password. */
  readonly queries?: boolean;
}

/** Role `role-N` may write under `/auth/N/`. Every user tries every prefix. */
const authPrefix = '/auth/';
const rootPassword = 'root-password';
/** Credentials that can read all keys, regardless of the administrator's changes. */
export const auditor = { username: 'root', password: rootPassword };
const rolesMax = 3;
const adminPauseMillis = 400;
const userPauseMillis = 60;
const retryMillis = 200;
const attemptsMax = 30;
/** Errors that a new token resolves (clientv3's shouldRefreshToken). */
const tokenErrors: ReadonlySet<string> = new Set([
  'etcdserver: invalid auth token',
  'etcdserver: revision of auth store is old',
  'etcdserver: user name is empty',
]);

export const authWorkload: Workload = {
  name: 'auth',
  schema: objectSchema(
    {
      users: { type: 'integer', minimum: 1, maximum: 20 },
      churn: { type: 'boolean' },
      queries: { type: 'boolean' },
    },
    ['users'],
  ),
  actors: (value) => {
    const { users, churn = false } = value as AuthWorkload;
    return [
      {
        name: 'administrator',
        run: (platform, context) => administer(platform, context, value as AuthWorkload),
      },
      ...actorsNamed('user', users, (platform, context) => runUser(platform, context, churn)),
    ];
  },
};

/** Runs one user, whose name and password are both its hostname. */
async function runUser(platform: Platform, context: WorkloadContext, churn: boolean): Promise<void> {
  const { clock, random, hostname } = platform;
  const session = new Session(platform, context, 'grpc', { username: hostname, password: hostname });
  while (!context.stopped()) {
    await clock.sleep(random.float() * 2 * userPauseMillis);
    const key = `${authPrefix}${random.integer(rolesMax)}/${random.integer(2)}`;
    if (random.integer(3) === 0) await session.perform({ type: 'get', key });
    else if (churn && random.integer(2) === 0) {
      const put = { type: 'put', key, value: session.newValue() } as const;
      await session.perform({
        type: 'txn',
        compare: [{ key, value: undefined }],
        success: [put],
        failure: [{ type: 'delete', key }],
      });
    } else await session.perform({ type: 'put', key, value: session.newValue() });
  }
}

async function administer(
  platform: Platform,
  context: WorkloadContext,
  { users, churn = false, queries = false }: AuthWorkload,
): Promise<void> {
  const { clock, random } = platform;
  const admin = new Administrator(platform, context);
  await admin.prepare(users);
  while (!context.stopped()) {
    await clock.sleep(random.float() * 2 * adminPauseMillis);
    const user = `user-${1 + random.integer(users)}`;
    const role = `role-${random.integer(rolesMax)}`;
    if (queries) await admin.query(user, role);
    switch (random.integer(churn ? 9 : 6)) {
      case 0:
        await admin.call('UserRevokeRole', pb.AuthUserRevokeRoleRequest.encode({ name: user, role }));
        break;
      case 1:
      case 2:
        await admin.call('UserGrantRole', pb.AuthUserGrantRoleRequest.encode({ user, role }));
        break;
      case 3:
        await admin.grant(role, random.integer(2) === 0 ? permissionTypes.read : permissionTypes.readWrite);
        break;
      case 4:
        await admin.revoke(role);
        break;
      case 6:
        await admin.call('UserDelete', pb.AuthUserDeleteRequest.encode({ name: user }));
        await admin.call('UserAdd', pb.AuthUserAddRequest.encode({ name: user, password: user }));
        break;
      case 7:
        await admin.call('RoleDelete', pb.AuthRoleDeleteRequest.encode({ role }));
        await clock.sleep(random.float() * adminPauseMillis);
        await admin.call('RoleAdd', pb.AuthRoleAddRequest.encode({ name: role }));
        await admin.grant(role, permissionTypes.readWrite);
        break;
      case 8:
        await admin.call(
          'UserChangePassword',
          pb.AuthUserChangePasswordRequest.encode({ name: user, password: user }),
        );
        break;
      default:
        await admin.call('AuthDisable', pb.AuthDisableRequest.encode({}));
        await clock.sleep(adminPauseMillis);
        await admin.call('AuthEnable', pb.AuthEnableRequest.encode({}));
    }
  }
  // Disable authentication so that other clients can read the store at the end.
  await admin.call('AuthDisable', pb.AuthDisableRequest.encode({}));
}

class Administrator {
  readonly #platform: Platform;
  readonly #context: WorkloadContext;
  #next = 0;
  #token: string | undefined;

  constructor(platform: Platform, context: WorkloadContext) {
    this.#platform = platform;
    this.#context = context;
  }

  /** Creates the roles, root and the users (whose passwords are their names), then enables authentication. */
  async prepare(users: number): Promise<void> {
    await this.call('RoleAdd', pb.AuthRoleAddRequest.encode({ name: 'root' }));
    for (let i = 0; i < rolesMax; i++) {
      await this.call('RoleAdd', pb.AuthRoleAddRequest.encode({ name: `role-${i}` }));
      await this.grant(`role-${i}`, permissionTypes.readWrite);
    }
    for (let i = 1; i <= users; i++) {
      const name = `user-${i}`;
      await this.call('UserAdd', pb.AuthUserAddRequest.encode({ name, password: name }));
      await this.call(
        'UserGrantRole',
        pb.AuthUserGrantRoleRequest.encode({ user: name, role: `role-${i % rolesMax}` }),
      );
    }
    await this.call('UserAdd', pb.AuthUserAddRequest.encode({ name: 'root', password: rootPassword }));
    await this.call('UserGrantRole', pb.AuthUserGrantRoleRequest.encode({ user: 'root', role: 'root' }));
    await this.call('AuthEnable', pb.AuthEnableRequest.encode({}));
  }

  async grant(role: string, permType: number): Promise<void> {
    const perm = { permType, ...keysOf(role) };
    await this.call('RoleGrantPermission', pb.AuthRoleGrantPermissionRequest.encode({ name: role, perm }));
  }

  async query(name: string, role: string): Promise<void> {
    const { random } = this.#platform;
    const options = { noPassword: true };
    const calls = [
      ['AuthStatus', pb.AuthStatusRequest.encode({})],
      ['UserGet', pb.AuthUserGetRequest.encode({ name })],
      ['UserList', pb.AuthUserListRequest.encode({})],
      ['RoleGet', pb.AuthRoleGetRequest.encode({ role })],
      ['RoleList', pb.AuthRoleListRequest.encode({})],
      ['UserAdd', pb.AuthUserAddRequest.encode({ name: 'certified', options })],
    ] as const;
    for (const [method, message] of calls) if (random.integer(3) === 0) await this.call(method, message);
    if (random.integer(4) === 0) await this.grant(role, permissionTypes.write);
  }

  async revoke(role: string): Promise<void> {
    await this.call(
      'RoleRevokePermission',
      pb.AuthRoleRevokePermissionRequest.encode({ role, ...keysOf(role) }),
    );
  }

  /** Calls an Auth method on each member in turn until one gives a definite response. */
  async call(method: string, message: Uint8Array): Promise<void> {
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const result = await callMember(
        this.#platform,
        this.#address(),
        `Auth/${method}`,
        message,
        this.#token,
      );
      if (result.ok) return;
      if (isTransient(result.error)) await this.#platform.clock.sleep(retryMillis);
      else if (tokenErrors.has(result.error.message)) await this.#authenticate();
      else return;
    }
  }

  async #authenticate(): Promise<void> {
    const result = await callMember(
      this.#platform,
      this.#address(),
      'Auth/Authenticate',
      pb.AuthenticateRequest.encode({ name: 'root', password: rootPassword }),
    );
    this.#token = result.ok ? pb.AuthenticateResponse.decode(result.value).token : undefined;
  }

  #address(): Address {
    const { grpcAddresses } = this.#context;
    return must(
      grpcAddresses[this.#next++ % grpcAddresses.length],
      'the auth workload requires members that serve gRPC',
    );
  }
}

/** Returns the key range `/auth/N/` of `role-N`. */
function keysOf(role: string): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
  const prefix = `${authPrefix}${role.slice('role-'.length)}/`;
  return { key: encodeUtf8(prefix), rangeEnd: encodeUtf8(prefixEnd(prefix)) };
}
