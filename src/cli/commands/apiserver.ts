import { hostname } from 'node:os';
import { join } from 'node:path';

import { Option, type Command } from 'commander';

import { ApiServer, defaultVersion, type ApiServerOptions } from '../../apiserver/api-server.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { ServerTls } from '../../platform/http.ts';
import { checkCertificateRequest } from '../../platform/os/crypto/certificate-request.ts';
import { gzipIfLarge } from '../../platform/os/http/gzip.ts';
import { physicalMemoryBytes } from '../../platform/os/memory-limits.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import type { Platform } from '../../platform/platform.ts';
import type { StorageMediaType } from '../../apiserver/storage/stored-value.ts';
import { flagGroups, type FlagName } from '../flags/apiserver/flag-table.ts';
import { readAdmission } from '../flags/apiserver/admission.ts';
import { administratorFile } from '../../host/pki/apiserver-administrator.ts';
import { readAuthentication } from '../flags/apiserver/authentication.ts';
import { readAuthorization } from '../flags/apiserver/authorization.ts';
import { checkAuditLog, readAudit } from '../flags/apiserver/audit.ts';
import { readServedApis } from '../flags/apiserver/served-apis.ts';
import { readServiceAccounts, readTokenTable } from '../flags/apiserver/tokens.ts';
import { openStore, readStoreLocation } from '../flags/apiserver/store.ts';
import {
  readKubeletTls,
  readProxyClient,
  readRequestHeader,
  readServingTls,
} from '../flags/apiserver/tls.ts';
import { readTuning } from '../flags/apiserver/tuning.ts';
import { UserError } from '../../base/user-error.ts';
import { aborted, runUntilSignal } from '../../host/component.ts';
import { consoleFiles } from '../../host/console-files.ts';
import { withCors } from '../../host/cors.ts';
import { withHttp2 } from '../../cluster/http2.ts';
import { durationMillis, FlagSet, listValue } from '../flags/flag-set.ts';
import { addComponentFlags, componentLogger } from '../flags/kube-command.ts';
import { integerOption } from '../../host/options.ts';
import {
  readMaxInflight,
  parseNodePortRange,
  defaultAdvertiseAddress,
  readServiceRanges,
  readMaxStreams,
} from '../flags/apiserver/serving.ts';

const flagSet = new FlagSet<FlagName>(flagGroups);

/** Creates the API server that the flags describe. `drydock envtest` wraps it with further components. */
export type CreateApiServer = (
  platform: Platform,
  options: ApiServerOptions & { readonly tls: ServerTls },
) => Pick<ApiServer, 'start' | 'retire' | 'stop'>;

/** Adds `drydock apiserver`, which runs one API server with the flags of kube-apiserver. */
export function addApiServerCommand(
  program: Command,
  create: CreateApiServer = (...args) => new ApiServer(...args),
): void {
  const command = program
    .command('apiserver')
    .description('run a standalone API server; accepts the flags of kube-apiserver')
    .addOption(
      new Option(
        '--version [version]',
        'print the version and exit; with a value vX.Y.Z, report that version to clients instead',
      ),
    )
    .addHelpText(
      'after',
      `
Running drydock through a link named kube-apiserver is equivalent to this command. Use such a link for tools
that look for that binary. For controller-runtime's envtest, see \`drydock envtest\`.

Examples:
  With an embedded store, for clients on this host:
    drydock apiserver --cert-dir /tmp/lab --data-dir /tmp/lab/store
    kubectl --kubeconfig /tmp/lab/admin.kubeconfig get namespaces
  With an external etcd:
    drydock apiserver --etcd-servers http://127.0.0.1:2379 --client-ca-file ca.crt --tls-cert-file server.crt --tls-private-key-file server.key`,
    )
    .action(async () => {
      const version = command.getOptionValue('version') as string | boolean | undefined;
      if (version === true || version === 'true') {
        process.stdout.write(`Kubernetes ${defaultVersion}\n`);
        return;
      }
      await runUntilSignal((...shutdown) =>
        runApiServer(command, create, version ?? defaultVersion, ...shutdown),
      );
      // A pending connection attempt to the store would keep the process alive until it times out.
      process.exit(0);
    });
  addComponentFlags(command, flagSet);
}

async function runApiServer(
  command: Command,
  create: CreateApiServer,
  version: string | false,
  signal: AbortSignal,
  extendShutdown: (millis: number) => void,
): Promise<void> {
  const warnings: string[] = [];
  const flags = flagSet.values(flagSet.explicitFlags(command), (warning) => warnings.push(warning));
  const logger = componentLogger(flags);
  for (const warning of warnings) logger.warn(warning);
  const storeLocation = readStoreLocation(flags);
  const port = integerOption('--secure-port', String(flags['secure-port']), 1, 65_535);
  const bindAddress = String(flags['bind-address']);
  const advertiseAddress = String(flags['advertise-address'] ?? defaultAdvertiseAddress(bindAddress));
  const advertise = { host: advertiseAddress, port };
  const serviceCidrs = readServiceRanges(flags);
  const authorization = readAuthorization(flags);
  const modes = authorization.authorizationMode;
  const os = createOsPlatform({ hostname: hostname(), logger, tls: readKubeletTls(flags) });
  const platform = withCors(
    flags['disable-http2-serving'] === true ? os : withHttp2(os, readMaxStreams(flags)),
    listValue(flags['cors-allowed-origins']),
  );
  const delayMillis = durationMillis('shutdown-delay-duration', String(flags['shutdown-delay-duration']));
  extendShutdown(delayMillis);
  const proxyClient = readProxyClient(flags);
  const serviceAccounts = await readServiceAccounts(flags);
  const { anonymousAuth, ...authentication } = readAuthentication(flags, serviceAccounts.issuers);
  // The settings are validated first, so that an invalid one leaves the kubeconfig and the store as they are.
  const options = {
    listen: { host: bindAddress, port },
    advertise,
    serviceCidrs,
    nodePorts: parseNodePortRange(String(flags['service-node-port-range'])),
    admission: readAdmission(flags),
    ...readTuning(flags),
    version: version === false ? defaultVersion : version,
    serviceAccounts,
    checkCertificateRequest,
    storageMediaType: flags['storage-media-type'] as StorageMediaType,
    ...authorization,
    // As in kube-apiserver, AlwaysAllow disables anonymous requests, because they would have full access.
    anonymousAuth: !modes.includes('AlwaysAllow') && anonymousAuth,
    ...authentication,
    maxRequestsInflight: readMaxInflight(flags),
    allowPrivileged: flags['allow-privileged'] === true,
    ...readServedApis(flags),
    ...readRequestHeader(flags),
    ...readTokenTable(flags),
    enableBootstrapTokenAuth: flags['enable-bootstrap-token-auth'] === true,
    files: consoleFiles(),
    compress: gzipIfLarge,
    memoryBytes: physicalMemoryBytes(),
    ...(proxyClient !== undefined && { proxyClient }),
  };
  const logProblem = await checkAuditLog(flags);
  if (logProblem !== undefined) logger.warn(logProblem);
  const audit = readAudit(flags);
  const tls = await readServingTls(flags, [bindAddress, advertiseAddress], advertise);
  if (flags['client-ca-file'] === undefined) {
    logger.info('--client-ca-file is not set, using the generated administrator kubeconfig', {
      path: join(String(flags['cert-dir']), administratorFile),
    });
  }
  const store = await openStore(platform, storeLocation, flags);
  const server = create(platform, { ...options, ...audit, tls, etcd: store.client });
  let failure: string | undefined;
  try {
    await server.start();
    failure = await Promise.race([aborted(signal).then(() => undefined), store.failed]);
    if (failure === undefined && delayMillis > 0) {
      server.retire();
      failure = await Promise.race([platform.clock.sleep(delayMillis).then(() => undefined), store.failed]);
    }
  } catch (error) {
    throw error instanceof NetworkError ? new UserError(error.message, { cause: error }) : error;
  } finally {
    await server.stop();
    await store.stop();
  }
  if (failure !== undefined) throw new UserError(`the API server stopped: ${failure}`);
}
