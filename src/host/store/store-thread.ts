import { once } from 'node:events';
import { dirname } from 'node:path';
import { parentPort } from 'node:worker_threads';

import { must } from '../../base/assert.ts';
import { Metrics } from '../../base/metrics.ts';
import { withGuardedLinks } from '../../cluster/revocation/guarded-network.ts';
import { matcherOf } from '../../cluster/revocation/revocation-list.ts';
import { EtcdError } from '../../etcd/errors.ts';
import { LocalEtcdClient } from '../../etcd/client/local-client.ts';
import { serveEtcdLink } from '../../etcd/server/link-server.ts';
import { startMeasuredMember } from '../../etcd/member/measured-member.ts';
import { serverCommitMillis, type MemberOptions } from '../../etcd/member/options.ts';
import { CredentialGate } from '../../platform/credential-gate.ts';
import { shortageCodeOf } from '../../platform/errors.ts';
import type { LinkEvents } from '../../platform/links.ts';
import { configureProcessLogging } from '../../platform/os/console-logger.ts';
import { LmdbBackends } from './lmdb/lmdb-backend.ts';
import { useReservedSpace } from '../../platform/os/disk/reserved-space.ts';
import { releaseMemoryWhenIdle } from '../../platform/os/idle-memory.ts';
import { storeMemoryQuotaBytes } from '../../platform/os/memory-limits.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { addConnectionMetric } from '../../platform/os/net/connection-limits.ts';
import { linkOverPort } from '../../platform/os/net/port-links.ts';
import { UserError } from '../../base/user-error.ts';
import { isEnvironmentError } from '../environment-error.ts';
import { createComponentPlatform } from '../component.ts';
import { administrationOf, type StoreAdministration } from './store-administration.ts';
import type { StoreRequest, StoreThreadData, StoreThreadCommand, StoreThreadReport } from './store-worker.ts';

/**
 * Entry point of the store member's thread. The member has its own thread so that a large list in the API
 * server cannot delay heartbeats. It serves etcd calls on the given port and reports its state on the parent
 * port.
 */
const report = (message: StoreThreadReport): void => must(parentPort).postMessage(message);

async function main(): Promise<void> {
  report({ type: 'loaded' });
  const [data] = (await once(must(parentPort), 'message')) as [StoreThreadData];
  const { hostname, pkiDirectory } = data;
  configureProcessLogging(data.logging);
  useReservedSpace(dirname(data.member.dataDirectory));
  const platform =
    pkiDirectory === undefined
      ? createOsPlatform({ hostname, plainLinks: true })
      : await createComponentPlatform(hostname, pkiDirectory);
  const options: MemberOptions = {
    ...data.member,
    backends: new LmdbBackends({ commitMillis: serverCommitMillis }),
    memoryQuotaBytes: storeMemoryQuotaBytes(),
  };
  // Not the platform's registry, because the main thread already reports the metrics of the process.
  const metrics = new Metrics();
  addConnectionMetric(metrics);
  const gate = new CredentialGate();
  if (data.revocations !== undefined) gate.enforce(matcherOf(data.revocations));
  const member = await startMeasuredMember(withGuardedLinks(platform, gate), options, metrics);
  const client = new LocalEtcdClient(member);
  let events: LinkEvents | undefined;
  const link = linkOverPort(data.port, {
    message: (message) => events?.message(message),
    closed: (reason) => events?.closed(reason),
  });
  events = serveEtcdLink(client, link, platform.containment, metrics);
  void member.failed.then((error) => report({ type: 'failed', message: error.message }));
  const administration = administrationOf(member, metrics, gate);
  const stop = async (): Promise<never> => {
    await member.resign();
    await member.stop();
    link.close();
    // A pending connection attempt to a peer would keep the thread alive until it times out.
    process.exit(0);
  };
  must(parentPort).on('message', (command: StoreThreadCommand) => {
    void (command.type === 'request' ? handleRequest(administration, command) : stop());
  });
  report({ type: 'started' });
  releaseMemoryWhenIdle();
  if (data.clientSocket === undefined) return;
  // Import lazily, because this module is large and rarely used.
  const { serveOnSocket } = await import('./store-socket.ts');
  try {
    await serveOnSocket(platform, member, data.clientSocket, metrics);
  } catch (error) {
    if (!isEnvironmentError(error)) throw error;
    report({ type: 'failed', message: error.message });
  }
}

async function handleRequest(
  administration: StoreAdministration,
  { id, method, args }: StoreRequest,
): Promise<void> {
  const call = administration[method] as (...rest: readonly unknown[]) => Promise<unknown>;
  try {
    report({ type: 'response', id, value: await call(...args) });
  } catch (error) {
    if (!(error instanceof EtcdError || error instanceof UserError) && !isEnvironmentError(error))
      throw error;
    const code = error instanceof EtcdError ? error.code : 'internal';
    report({ type: 'response', id, error: { code, message: error.message } });
  }
}

main().catch((error: unknown) => {
  // Rethrow bugs, so that the thread exits and the parent prints the stack.
  if (!(error instanceof UserError) && !isEnvironmentError(error)) throw error;
  report({ type: 'start-failed', message: error.message, code: shortageCodeOf(error) });
  process.exit(1);
});
