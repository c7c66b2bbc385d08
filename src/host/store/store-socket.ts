import { chmodSync, rmSync } from 'node:fs';

import type { Metrics } from '../../base/metrics.ts';
import { EtcdService } from '../../etcd/server/etcd-service.ts';
import type { Member } from '../../etcd/member/member.ts';
import { createBcrypt } from '../../platform/os/crypto/bcrypt.ts';
import type { Platform } from '../../platform/platform.ts';

/**
 * Serves a member to etcd clients on a Unix socket. Anyone who can open the socket has full access, so its
 * mode is 0600.
 *
 * @throws NetworkError if the socket cannot be created
 */
export async function serveOnSocket(
  platform: Platform,
  member: Member,
  path: string,
  metrics: Metrics,
): Promise<EtcdService> {
  // Remove the stale socket of a killed process.
  rmSync(path, { force: true });
  const service = await EtcdService.of(
    platform,
    member,
    {
      listenClient: [{ host: path, port: 0 }],
      authToken: 'simple',
      authTokenTtlSeconds: 300,
      bcrypt: createBcrypt(),
      bcryptCost: 10,
      readFile: () => '',
      txnOpsMax: 128,
      requestBytesMax: 1_572_864,
      progressNotifyMillis: 10_000,
      // Clients are local, so frequent pings are cheap.
      keepalive: { minTimeMillis: 500 },
    },
    metrics,
  );
  chmodSync(path, 0o600);
  return service;
}
