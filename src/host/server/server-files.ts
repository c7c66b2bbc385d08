import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';

import { AddressRange } from '../../apiserver/services/address-range.ts';
import { must } from '../../base/assert.ts';
import { parseIpAddress } from '../../linux/command-values.ts';
import type { Address } from '../../platform/network.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { authorityKeyFile, tlsFiles } from '../../platform/os/net/tls.ts';
import { makeDirectory, writeFileAtomically, removeDurably } from '../files/atomic-file.ts';
import { plannedServiceBlocks, tokenKeyFile, type ServerConfig } from '../supervisor/cluster-plan.ts';
import { domainOf } from '../../cluster/cluster-network.ts';
import { adminUser, serverComponents, serverUser } from '../../cluster/settings.ts';
import { UserError } from '../../base/user-error.ts';
import { DirectoryInUseError, withDirectoryLocked } from '../../platform/locked-directory.ts';
import { writeConfig } from '../files/config-file.ts';
import { finishRenewals, loadCertificate } from '../pki/certificates.ts';
import { derivedCas, ensureCaCertificate, readClusterCa } from '../pki/derived-cas.ts';
import { issueFrontProxyCertificate } from '../pki/front-proxy.ts';
import { kubeconfig } from '../files/kubeconfig.ts';
import { ensureTokenKey } from '../pki/token-key.ts';
import {
  readApiAccess,
  serversOf,
  sharedNamesOf,
  virtualIpOf,
  type ApiAccess,
} from './api-access/api-access.ts';
import { manifestsDirectory } from './manifests.ts';
import { serverConfigFile } from '../../cluster/backup/replace-data.ts';
import type { RootKeys } from '../../cluster/ca-rotation/root-keys.ts';
import { rootKeysFile, writeSigningFiles } from '../pki/root-key-files.ts';
import { writeHostConfig } from '../files/directory-format.ts';

/** File names in a server's data directory. */
export { serverConfigFile };
export const kubeconfigFile = 'kubeconfig';

/**
 * Imports the certificate library lazily. It takes 200 ms to load, and an existing server rarely needs it.
 */
const loadPki = () => import('../../platform/os/crypto/pki.ts');

/**
 * Creates the CA and all files of a new cluster's first server. `server.json` is written last, because its
 * presence marks the server as initialized.
 */
export async function bootstrapCluster(directory: string, config: ServerConfig): Promise<void> {
  const pki = config.pkiDirectory;
  const { createAuthority } = await loadPki();
  // Reuse the CA of an interrupted attempt. Nothing depends on it yet, so it is as good as a new one.
  finishRenewals(pki);
  if (!existsSync(join(pki, authorityKeyFile))) await createAuthority(pki);
  await ensureTokenKey(join(pki, tokenKeyFile));
  await issueServerCertificates(directory, config);
  writeHostConfig('server', directory, config);
}

/** Writes the files of a joining server, using the keys that it received. `server.json` is written last. */
export async function saveJoinedServer(
  directory: string,
  config: ServerConfig,
  { ca, authorityKey, tokenKey, rotation }: RootKeys,
): Promise<void> {
  const keys = { ca, authorityKey, tokenKey, ...(rotation && { rotation }) };
  const path = join(config.pkiDirectory, rootKeysFile);
  if (rotation === undefined) removeDurably(path);
  else writeConfig(path, keys);
  await issueServerCertificates(directory, config, keys);
  writeHostConfig('server', directory, config);
}

/** Returns the names and addresses that a server's certificate must have. */
export function servedNamesOf(
  { name, apiListen, bindHost, serviceCidr, network }: ServerConfig,
  access: ApiAccess,
): readonly string[] {
  // Only the servers of `drydock up` have no bindHost.
  const serviceBlocks = bindHost === undefined ? plannedServiceBlocks(serviceCidr) : [serviceCidr];
  const hosts = [
    name,
    apiListen.host,
    'localhost',
    '127.0.0.1',
    // The address and names by which pods reach the API server.
    ...serviceBlocks.map((block) => new AddressRange(block).first),
    ...['', '.default', '.default.svc', `.default.svc.${domainOf(network)}`].map(
      (domain) => `kubernetes${domain}`,
    ),
    ...sharedNamesOf(access),
    virtualIpOf(access),
  ];
  return [...new Set(hosts.filter((host) => host !== undefined))];
}

function readServingCertificate({ pkiDirectory }: ServerConfig): X509Certificate {
  return new X509Certificate(readFileSync(join(pkiDirectory, tlsFiles.cert)));
}

/** Reports whether the server's certificate is valid for a DNS name or an IP address. */
export function isServedName(config: ServerConfig, host: string): boolean {
  return coversHost(readServingCertificate(config), host);
}

/** Reports whether a certificate is valid for a DNS name or an IP address. */
export function coversHost(certificate: X509Certificate, host: string): boolean {
  return (isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)) !== undefined;
}

/**
 * Issues new certificates if the server's has other names than it must have, or if `isForced` is set. Reports whether
 * it did.
 *
 * @throws UserError or DiskError
 */
export async function ensureServerCertificates(
  directory: string,
  config: ServerConfig,
  isForced = false,
): Promise<boolean> {
  const canonical = (hosts: readonly string[]): string =>
    [...new Set(hosts.map((host) => parseIpAddress(host) ?? host))].toSorted().join(' ');
  const present = (readServingCertificate(config).subjectAltName ?? '')
    .split(', ')
    .map((entry) => entry.replace(/^(DNS|IP Address):/, ''));
  const required = servedNamesOf(config, readApiAccess(directory, config));
  if (!isForced && canonical(present) === canonical(required)) return false;
  await issueServerCertificates(directory, config);
  return true;
}

/** Renders a server's kubeconfig. If `url` is set, the default context uses it. @throws UserError */
export async function renderServerKubeconfig(
  config: ServerConfig,
  access: ApiAccess,
  url?: Address,
): Promise<string> {
  const front = access.front === undefined ? undefined : { ...config.apiListen, host: access.front };
  const admin = loadCertificate(adminUser, join(config.pkiDirectory, 'admin'));
  return kubeconfig(serversOf(access, config), admin, url ?? front ?? config.apiListen);
}

export async function writeServerKubeconfig(
  directory: string,
  config: ServerConfig,
  access: ApiAccess,
): Promise<void> {
  writeFileAtomically(join(directory, kubeconfigFile), await renderServerKubeconfig(config, access));
}

/** Serializes the issuing in this process, because a renewal and a change of names write the same files. */
let issuing: Promise<unknown> = Promise.resolve();

/**
 * Issues new certificates for a server's components and its administrator, and rewrites the kubeconfig. With `keys`,
 * it first replaces the server's CAs.
 */
export function issueServerCertificates(
  directory: string,
  config: ServerConfig,
  keys?: RootKeys,
): Promise<void> {
  const issued = issuing.then(() => issueAll(directory, config, keys));
  // The caller handles the failure.
  issuing = issued.catch(() => {});
  return issued;
}

async function issueAll(directory: string, config: ServerConfig, keys: RootKeys | undefined): Promise<void> {
  const { name, pkiDirectory } = config;
  const { issueCertificate, loadAuthority, saveTlsMaterial } = await loadPki();
  if (keys !== undefined) await writeSigningFiles(pkiDirectory, keys);
  const ca = await loadAuthority(pkiDirectory);
  const issue = (
    target: string,
    commonName: string,
    organizations: readonly string[],
    certificateHosts: readonly string[],
  ) =>
    issueCertificate(ca, {
      commonName,
      organizations,
      hosts: certificateHosts,
      holder: commonName === serverUser(name) ? undefined : serverUser(name),
    }).then((material) => saveTlsMaterial(target, material));
  await Promise.all([
    issue(join(pkiDirectory, 'admin'), adminUser, ['system:masters'], []),
    ...serverComponents.map((component) =>
      issue(join(pkiDirectory, component), `system:${component}`, [], []),
    ),
  ]);
  const clusterCa = must(readClusterCa(pkiDirectory), 'the CA was loaded from this directory');
  await ensureCaCertificate(pkiDirectory, clusterCa, derivedCas.kubeletServing);
  await issueFrontProxyCertificate(pkiDirectory, clusterCa);
  makeDirectory(join(directory, manifestsDirectory));
  const access = readApiAccess(directory, config);
  await writeServerKubeconfig(directory, config, access);
  // Issue this one last: its age decides when all are renewed, so a crash before this point causes a retry.
  await issue(pkiDirectory, serverUser(name), ['system:masters'], servedNamesOf(config, access));
}

/** Checks that no process is using the data directory. @throws UserError if one is */
export async function requireStopped(directory: string, command: 'server' | 'agent'): Promise<void> {
  // On a server, the store locks its own subdirectory.
  const locked = command === 'server' ? join(directory, 'etcd') : directory;
  if (!existsSync(locked)) return;
  try {
    await withDirectoryLocked(createOsPlatform({ hostname: command }), locked, async () => {});
  } catch (error) {
    if (!(error instanceof DirectoryInUseError)) throw error;
    throw new UserError(`the ${command} in ${directory} is running: stop it first`, { cause: error });
  }
}
