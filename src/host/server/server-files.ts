import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { AddressRange } from '../../apiserver/services/address-range.ts';
import { must } from '../../base/assert.ts';
import type { Authority } from '../../platform/os/crypto/pki.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { authorityKeyFile, tlsFiles } from '../../platform/os/net/tls.ts';
import { makeDirectory, writeFileAtomically } from '../files/atomic-file.ts';
import { tokenKeyFile, type ServerConfig } from '../supervisor/cluster-plan.ts';
import { serverComponents, serverUser } from '../../cluster/settings.ts';
import { UserError } from '../../base/user-error.ts';
import { DirectoryInUseError, withDirectoryLocked } from '../component.ts';
import { writeConfig } from '../files/config-file.ts';
import { derivedCas, ensureCaCertificate, readClusterCa } from '../pki/derived-cas.ts';
import { issueFrontProxyCertificate } from '../pki/front-proxy.ts';
import { kubeconfig } from '../files/kubeconfig.ts';
import { ensureTokenKey } from '../pki/token-key.ts';
import { manifestsDirectory } from './manifests.ts';

/** File names in a server's data directory. */
export const serverConfigFile = 'server.json';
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
  const { createAuthority, loadAuthority } = await loadPki();
  // Reuse the CA of an interrupted attempt. Nothing depends on it yet, so it is as good as a new one.
  const ca = existsSync(join(pki, authorityKeyFile)) ? await loadAuthority(pki) : await createAuthority(pki);
  await ensureTokenKey(join(pki, tokenKeyFile));
  await issueServerCertificates(ca, directory, config);
  writeConfig(join(directory, serverConfigFile), config);
}

/** Writes the files of a joining server, using the keys that it received. `server.json` is written last. */
export async function saveJoinedServer(
  directory: string,
  config: ServerConfig,
  keys: { readonly ca: string; readonly authorityKey: string; readonly tokenKey: string },
): Promise<void> {
  const pki = config.pkiDirectory;
  writeFileAtomically(join(pki, tlsFiles.ca), keys.ca);
  writeFileAtomically(join(pki, authorityKeyFile), keys.authorityKey);
  writeFileAtomically(join(pki, tokenKeyFile), keys.tokenKey);
  await issueServerCertificates(await (await loadPki()).loadAuthority(pki), directory, config);
  writeConfig(join(directory, serverConfigFile), config);
}

/** Issues new certificates for a server's components and its administrator, and rewrites the kubeconfig. */
export async function issueServerCertificates(
  ca: Authority,
  directory: string,
  { name, apiListen, serviceCidr, pkiDirectory }: ServerConfig,
): Promise<void> {
  const { issueCertificate, saveTlsMaterial } = await loadPki();
  const hosts = [
    name,
    apiListen.host,
    'localhost',
    '127.0.0.1',
    // The address and names by which pods reach the API server.
    new AddressRange(serviceCidr).first,
    ...['', '.default', '.default.svc', '.default.svc.cluster.local'].map((domain) => `kubernetes${domain}`),
  ];
  const issue = (
    target: string,
    commonName: string,
    organizations: readonly string[],
    certificateHosts: readonly string[],
  ) =>
    issueCertificate(ca, { commonName, organizations, hosts: certificateHosts }).then(async (material) => {
      await saveTlsMaterial(target, material);
      return material;
    });
  const [admin] = await Promise.all([
    issue(join(pkiDirectory, 'admin'), 'kubernetes-admin', ['system:masters'], []),
    ...serverComponents.map((component) =>
      issue(join(pkiDirectory, component), `system:${component}`, [], []),
    ),
  ]);
  const clusterCa = must(readClusterCa(pkiDirectory), 'the CA was loaded from this directory');
  await ensureCaCertificate(pkiDirectory, clusterCa, derivedCas.kubeletServing);
  await issueFrontProxyCertificate(pkiDirectory, clusterCa);
  makeDirectory(join(directory, manifestsDirectory));
  writeFileAtomically(join(directory, kubeconfigFile), kubeconfig([{ name, apiListen }], admin));
  // Issue this one last: its age decides when all are renewed, so a crash before this point causes a retry.
  await issue(pkiDirectory, serverUser(name), ['system:masters'], [...new Set(hosts)]);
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
