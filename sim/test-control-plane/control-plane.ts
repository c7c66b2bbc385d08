/**
 * sim/test-control-plane is a real control plane for tests, in one thread and on a free loopback port. It serves
 * `drydock/testing` and the native runs of `drydock sim test`. `drydock envtest` uses its components.
 */

import { join } from 'node:path';

import { ApiServer } from '../../src/apiserver/api-server.ts';
import type { ApiClient } from '../../src/client/api-client.ts';
import { withHttp2 } from '../../src/cluster/http2.ts';
import { serviceCidrDefault, tokenIssuerOf } from '../../src/cluster/settings.ts';
import type { EtcdClient } from '../../src/etcd/client/client.ts';
import { LocalEtcdClient } from '../../src/etcd/client/local-client.ts';
import { Member } from '../../src/etcd/member/member.ts';
import { MemoryBackend } from '../../src/mvcc/memory-backend.ts';
import type { HttpHandler, ServerTls } from '../../src/platform/http.ts';
import type { Logger } from '../../src/platform/logger.ts';
import type { Address, Listener } from '../../src/platform/network.ts';
import { checkCertificateRequest } from '../../src/platform/os/crypto/certificate-request.ts';
import { openKeyRing } from '../../src/platform/os/crypto/key-ring.ts';
import { withoutSync } from '../../src/platform/os/disk/os-disk.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import type { Platform } from '../../src/platform/platform.ts';
import type { FakeNodes } from './components.ts';
import { createDirectClient } from './direct-client.ts';
import { rejectingFakeAddresses } from './fake-nodes.ts';
import { generatePrivateKey, TestAuthority } from './test-authority.ts';

const loopback = '127.0.0.1';
/** The log's files are allocated in advance, so small ones start sooner. */
const segmentBytes = 1024 * 1024;

export interface TestControlPlaneOptions {
  /** An empty directory for the store's log. The caller removes it. */
  readonly directory: string;
  readonly logger: Logger;
  /** If undefined, there are no controllers and no scheduler either. */
  readonly nodes: FakeNodes | undefined;
  readonly disabledAdmission: readonly string[];
}

export interface TestControlPlane {
  readonly platform: Platform;
  readonly address: Address;
  /** Signs the certificates of the server and of its clients. */
  readonly authority: TestAuthority;
  /** An administrator's client. */
  readonly client: ApiClient;
  readonly store: EtcdClient;
  /** The API server's handler. */
  readonly handle: HttpHandler;
  /** Serves `handler` on another free port, with the API server's certificate. */
  serve(handler: HttpHandler): Promise<Listener>;
  stop(): Promise<void>;
}

/** Resolves when the control plane is ready. Its data is not durable. */
export async function startTestControlPlane(options: TestControlPlaneOptions): Promise<TestControlPlane> {
  const { directory, logger, nodes } = options;
  const os = createOsPlatform({ hostname: 'control-plane', logger, plainLinks: true });
  const platform = withHttp2(rejectingFakeAddresses(os));
  const [member, tokenKeys, extras] = await Promise.all([
    startMember(platform, join(directory, 'store')),
    openKeyRing([], generatePrivateKey()),
    // Loaded only if needed, because the time until the first test counts.
    nodes && import('./components.ts'),
  ]);
  const authority = new TestAuthority();
  const tls: ServerTls = {
    ...authority.issueServer(),
    ca: authority.certificatePem,
    clientCertificates: 'asked',
  };
  const store = new LocalEtcdClient(member);
  const bootstrapped = Promise.withResolvers<void>();
  // The server reads the port only after it has started to listen.
  const address = { host: loopback, port: 0 };
  const server = new ApiServer(platform, {
    ...extras?.componentServerOptions,
    etcd: store,
    listen: { host: loopback, port: 0 },
    advertise: address,
    tls,
    serviceCidrs: [serviceCidrDefault],
    serviceAccounts: { keys: tokenKeys, issuers: [tokenIssuerOf()] },
    admission: { disable: options.disabledAdmission },
    checkCertificateRequest,
    routesToEndpoints: true,
    onBootstrapped: () => bootstrapped.resolve(),
  });
  address.port = (await server.start()).address.port;
  await bootstrapped.promise;
  const handle: HttpHandler = (request) => server.handle(request);
  const components =
    nodes &&
    extras?.startComponents(platform, { handle, nodes, rootCa: authority.certificatePem, tokenKeys });
  await components?.ready;
  return {
    platform,
    address,
    authority,
    client: createDirectClient(platform, handle, 'admin'),
    store,
    handle,
    serve: (handler) =>
      platform.network.http.serve({ host: loopback, port: 0 }, handler, {
        tls,
        upgrades: true,
        reportsLargeBodies: true,
      }),
    async stop() {
      await components?.stop();
      await server.stop();
      await member.stop();
    },
  };
}

/** Starts a store member without peers, whose state is in memory. */
function startMember(platform: Platform, dataDirectory: string): Promise<Member> {
  const name = platform.hostname;
  return Member.start(
    { ...platform, disk: withoutSync(platform.disk) },
    {
      name,
      cluster: { token: name, members: [{ name, peerAddress: { host: loopback, port: 0 } }] },
      listenPeer: [],
      dataDirectory,
      segmentBytes,
      backends: { open: () => Promise.resolve(new MemoryBackend()) },
    },
  );
}
