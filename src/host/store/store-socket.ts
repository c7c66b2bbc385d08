import { chmodSync, rmSync } from 'node:fs';

import { EtcdService } from '../../etcd/server/etcd-service.ts';
import type { Member } from '../../etcd/member/member.ts';
import { createBcrypt } from '../../platform/os/os-bcrypt.ts';
import type { Platform } from '../../platform/platform.ts';

/**
 * Serves a member to etcd's clients on a Unix socket: who may open the file may do everything, so it is its owner's alone.
 *
 * @throws NetworkError when there can be no such file
 */
export async function serveOnSocket(platform: Platform, member: Member, path: string): Promise<EtcdService> {
  // Of a life that was killed.
  rmSync(path, { force: true });
  const service = await EtcdService.of(platform, member, {
    listenClient: [{ host: path, port: 0 }],
    authToken: 'simple',
    authTokenTtlSeconds: 300,
    bcrypt: createBcrypt(),
    bcryptCost: 10,
    readFile: () => '',
    txnOpsMax: 128,
    requestBytesMax: 1_572_864,
    progressNotifyMillis: 10_000,
    // Nobody is far away: pings cost nothing.
    keepalive: { minTimeMillis: 500 },
  });
  chmodSync(path, 0o600);
  return service;
}
