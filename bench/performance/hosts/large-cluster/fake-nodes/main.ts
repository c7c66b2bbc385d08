/** Runs fake nodes on a test host until stopped. Arguments: COUNT WATCH CA_DIRECTORY OWN_ADDRESS SERVER_ADDRESS... */

import { apiPort } from '../../../../../sim/test-hosts/hosted-cluster.ts';
import { fakeNodeOf } from '../../../../../sim/test-control-plane/fake-nodes.ts';
import { nodeUser } from '../../../../../src/apiserver/authentication/well-known-users.ts';
import { inParallel } from '../../../../../src/base/parallel.ts';
import { createApiClient } from '../../../../../src/client/http-api-client.ts';
import { ConsoleLogger } from '../../../../../src/platform/os/console-logger.ts';
import { issueCertificate, loadAuthority } from '../../../../../src/platform/os/crypto/pki.ts';
import { createOsPlatform } from '../../../../../src/platform/os/os-platform.ts';
import { watchAndDiscard, watchedPaths } from './agent-watches.ts';
import { startFakeNode } from './fake-node.ts';
import { nodeReports } from './reports.ts';

const registrationsInFlight = 16;

const [count, watch, caDirectory = '', address = '', ...hosts] = process.argv.slice(2);
const authority = await loadAuthority(caDirectory);
const paths = watchedPaths[watch as keyof typeof watchedPaths];
const proxy = await issueCertificate(authority, {
  commonName: 'system:kube-proxy',
  organizations: [],
  hosts: [],
});
const logger = new ConsoleLogger({ level: 'error' });
const indexes = Array.from({ length: Number(count) }, (_, index) => index);
await inParallel(indexes, registrationsInFlight, async (index) => {
  const node = fakeNodeOf(index, Date.now());
  const hostname = node.metadata.name!;
  const identity = { commonName: nodeUser(hostname), organizations: ['system:nodes'], hosts: [] };
  const platform = createOsPlatform({ hostname, logger, tls: await issueCertificate(authority, identity) });
  const servers = hosts.map((_, i) => ({ host: hosts[(index + i) % hosts.length]!, port: apiPort }));
  const client = createApiClient(platform, { servers, tls: 'mutual', userAgent: 'kubelet' });
  await startFakeNode(platform, client, node, address);
  const urls = servers.map(({ host, port }) => `https://${host}:${port}`);
  if (paths.length > 0) watchAndDiscard(urls, proxy, paths);
});
console.log(nodeReports.registered);
