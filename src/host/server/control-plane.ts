/** The control plane and its Node.js adapters. A server loads this module while its store opens. */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import type { QuotaOptions } from '../../apiserver/storage/object-quota.ts';
import {
  runControlPlane,
  type ConfiguredApiServer,
  type ControlPlaneAdapters,
} from '../../cluster/server/control-plane.ts';
import { runTool } from '../../kubelet/volumes/host-tools.ts';
import { DiskError } from '../../platform/errors.ts';
import { osCiphers } from '../../platform/os/crypto/ciphers.ts';
import { gzipIfLarge } from '../../platform/os/http/gzip.ts';
import { physicalMemoryBytes } from '../../platform/os/memory-limits.ts';
import { authorityKeyFile, tlsFiles } from '../../platform/os/net/tls.ts';
import type { Platform } from '../../platform/platform.ts';
import { consoleFiles } from '../console-files.ts';
import { isOfLocalCluster, localHostVariable } from '../data-directory.ts';
import { writeFileAtomically } from '../files/atomic-file.ts';
import { decisionLogName, openDecisionLog } from '../files/decision-log.ts';
import type { ClusterCa } from '../pki/derived-cas.ts';
import { deriveKeyEncryptionKey, recordKeyOfStore } from '../pki/key-encryption-key.ts';
import { openServerTrust } from '../pki/server-trust.ts';
import { tokenKeyFile, type ServerConfig } from '../supervisor/cluster-plan.ts';
import { caBundleOf, trustedSetsOf } from '../../cluster/ca-rotation/root-keys.ts';

/** Maximum size of the decision log and of its one backup, which `drydock explain` reads. */
const decisionLogMegabytesMax = 16;
/**
 * The components start after this time even if a step of the bootstrap keeps failing, because the wait only
 * spares them a backoff.
 */
const bootstrapMillisMax = 3000;
/** A fence command that takes longer is killed, and counts as failed. */
const fenceMillisMax = 60_000;

interface ControlPlaneHost extends Pick<
  ControlPlaneAdapters,
  | 'identities'
  | 'rootKeys'
  | 'tokenKeys'
  | 'scheduler'
  | 'serveBackups'
  | 'disablesServiceLb'
  | 'disablesLocalStorage'
  | 'revocations'
  | 'virtualIpHosts'
> {
  readonly platform: Platform;
  readonly directory: string;
  readonly config: ServerConfig;
  readonly apiServer: ConfiguredApiServer | undefined;
  /** The cluster CA. Undefined on a server without its key. */
  readonly clusterCa: ClusterCa | undefined;
  readonly quota: QuotaOptions;
  readonly fenceCommand: string | undefined;
  readonly purgeStore: () => Promise<void>;
  readonly onListening: () => void;
}

export function prepareControlPlane(host: ControlPlaneHost): {
  readonly run: typeof runControlPlane;
  readonly adapters: ControlPlaneAdapters;
} {
  const { platform, directory, config, clusterCa, rootKeys } = host;
  const currentCa =
    clusterCa &&
    ((): ClusterCa =>
      rootKeys === undefined
        ? clusterCa
        : { cert: caBundleOf(rootKeys.current), key: trustedSetsOf(rootKeys.current)[0].authorityKey });
  const fixedKeys =
    rootKeys !== undefined || clusterCa === undefined ? [] : [deriveKeyEncryptionKey(clusterCa.key)];
  const readPkiFile = (name: string): string => readFileSync(join(config.pkiDirectory, name), 'utf8');
  // The user of a local cluster owns its hosts.
  const isLocal =
    localHostVariable in process.env || (config.mode === 'single-host' && isOfLocalCluster(directory));
  const bootstrapped = Promise.withResolvers<void>();
  const adapters: ControlPlaneAdapters = {
    identities: host.identities,
    rootKeys,
    tokenKeys: rootKeys?.tokenKeys ?? host.tokenKeys,
    scheduler: host.scheduler,
    revocations: host.revocations,
    disablesServiceLb: host.disablesServiceLb ?? false,
    virtualIpHosts: host.virtualIpHosts,
    disablesLocalStorage: host.disablesLocalStorage ?? false,
    suspectsHosts: true,
    fence: fenceOf(host),
    defaultsToExtraPods: true,
    enforcesBaseline: !isLocal,
    sharedVolumesDirectory: isLocal ? config.volumesDirectory : undefined,
    rootCa: readPkiFile(tlsFiles.ca),
    openTrust: () => openServerTrust(platform, { config, clusterCa: currentCa }),
    apiServer: {
      files: consoleFiles(),
      compress: gzipIfLarge,
      memoryBytes: physicalMemoryBytes(),
      quota: host.quota,
      ...host.apiServer,
      onBootstrapped: () => bootstrapped.resolve(),
    },
    // On a new cluster, the components would otherwise be denied their Leases, and back off for seconds.
    componentsGate: Promise.race([bootstrapped.promise, platform.clock.sleep(bootstrapMillisMax)]).then(
      () => {},
    ),
    secretsEncryption: {
      ciphers: osCiphers,
      keyEncryptionKeys: () => rootKeys?.keyEncryptionKeys ?? fixedKeys,
      keyFile: join(config.pkiDirectory, authorityKeyFile),
      recordKeyId: (id) => recordKeyOfStore(directory, id),
      purgeStore: host.purgeStore,
    },
    readClusterKeys: () =>
      rootKeys?.current ?? {
        authorityKey: readPkiFile(authorityKeyFile),
        tokenKey: readPkiFile(tokenKeyFile),
      },
    serveBackups: host.serveBackups,
    openDecisionLog: () => openDecisionLog(join(directory, decisionLogName), decisionLogMegabytesMax),
    onListening() {
      writePidFile(join(directory, 'pid'), platform);
      host.onListening();
    },
  };
  return { run: runControlPlane, adapters };
}

function fenceOf({ platform, config, fenceCommand }: ControlPlaneHost): ControlPlaneAdapters['fence'] {
  if (fenceCommand === undefined) return undefined;
  if (config.copyOf === undefined)
    return (node, signal) => runTool(platform, [fenceCommand, node], { millisMax: fenceMillisMax, signal });
  platform.logger.info('ignoring --fence-command, because the nodes of a copy belong to its original');
  return undefined;
}

/** The file also records that this member has served, which guards against a lost WAL. Its first write must succeed. */
function writePidFile(path: string, { logger }: Platform): void {
  try {
    writeFileAtomically(path, `${process.pid}\n`);
  } catch (error) {
    if (!(error instanceof DiskError) || !existsSync(path)) throw error;
    logger.warn('failed to update the PID file', { problem: error.message });
  }
}
