import { EtcdService } from '../../src/etcd/server/etcd-service.ts';
import type { MemberOptions } from '../../src/etcd/member/options.ts';
import type { Bcrypt } from '../../src/platform/credentials.ts';
import type { Address } from '../../src/platform/network.ts';
import type { Platform } from '../../src/platform/platform.ts';

/** Produces hashes in bcrypt's format without its cost. The real implementation also reads the clock. */
const fakeBcrypt: Bcrypt = async (password, salt) =>
  salt.slice(0, 29) + password.padEnd(31, '.').slice(0, 31);

/** Starts a member with etcd's gRPC services, as `drydock etcd` does. @throws the errors of Member.start */
export async function startService(
  platform: Platform,
  member: MemberOptions,
  listenClient: Address,
): Promise<EtcdService> {
  return await EtcdService.start(platform, {
    member,
    listenClient: [listenClient],
    authToken: 'simple',
    authTokenTtlSeconds: 300,
    bcrypt: fakeBcrypt,
    bcryptCost: 4,
    readFile: () => '',
    txnOpsMax: 128,
    requestBytesMax: 1_572_864,
    progressNotifyMillis: 3000,
    keepalive: { minTimeMillis: 500 },
  });
}
