import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { AddressRange } from '../../apiserver/services/address-range.ts';
import { must } from '../../base/assert.ts';
import type { Authority } from '../../platform/os/pki.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { authorityKeyFile, tlsFiles } from '../../platform/os/tls.ts';
import { makeDirectory, writeFileAtomically } from '../files/atomic-file.ts';
import { tokenKeyFile, type ServerConfig } from '../supervisor/cluster-plan.ts';
import { serverComponents, serverUser } from '../../cluster/settings.ts';
import { UserError } from '../../base/user-error.ts';
import { DirectoryInUseError, withDirectoryLocked } from '../component.ts';
import { writeConfig } from '../files/config-file.ts';
import { derivedCas, ensureCaCertificate, readClusterCa } from '../pki/derived-cas.ts';
import { issueFrontProxyCertificate } from '../pki/front-proxy.ts';
import { kubeconfig } from '../files/kubeconfig.ts';
import { keepTokenKey } from '../pki/token-key.ts';
import { manifestsFolder } from './manifests.ts';

/** In a server's data directory. */
export const serverConfigFile = 'server.json';
export const kubeconfigFile = 'kubeconfig';

/** What makes certificates takes a fifth of a second to load, and a server that is there seldom needs it. */
const loadPki = () => import('../../platform/os/pki.ts');

/** Makes an authority and all that the first server of a cluster needs. `server.json` comes last: with it the server is there. */
export async function foundCluster(directory: string, config: ServerConfig): Promise<void> {
  const pki = config.pkiDirectory;
  const { createAuthority, loadAuthority } = await loadPki();
  // What an attempt has left that was cut off before the end is worth nothing yet, and as good as new.
  const authority = existsSync(join(pki, authorityKeyFile))
    ? await loadAuthority(pki)
    : await createAuthority(pki);
  keepTokenKey(join(pki, tokenKeyFile));
  await issueServerCertificates(authority, directory, config);
  writeConfig(join(directory, serverConfigFile), config);
}

/** The same for one that joins, with the keys that it was given. */
export async function keepJoinedServer(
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

/** New certificates for a server's parts and its administrator, and a kubeconfig with the latter's. */
export async function issueServerCertificates(
  authority: Authority,
  directory: string,
  { name, apiListen, serviceCidr, pkiDirectory }: ServerConfig,
): Promise<void> {
  const { issueCertificate, saveTlsMaterial } = await loadPki();
  const hosts = [
    name,
    apiListen.host,
    'localhost',
    '127.0.0.1',
    // As pods know it.
    new AddressRange(serviceCidr).first,
    ...['', '.default', '.default.svc', '.default.svc.cluster.local'].map((domain) => `kubernetes${domain}`),
  ];
  const issue = (
    folder: string,
    commonName: string,
    organizations: readonly string[],
    own: readonly string[],
  ) =>
    issueCertificate(authority, { commonName, organizations, hosts: own }).then(async (material) => {
      await saveTlsMaterial(folder, material);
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
  makeDirectory(join(directory, manifestsFolder));
  writeFileAtomically(join(directory, kubeconfigFile), kubeconfig([{ name, apiListen }], admin));
  // Last: its age tells when all are due, also after a crash in between.
  await issue(pkiDirectory, serverUser(name), ['system:masters'], [...new Set(hosts)]);
}

/** @throws UserError when a process uses the folder, which only one may */
export async function refuseRunning(directory: string, command: 'server' | 'agent'): Promise<void> {
  // A server's store locks its own folder.
  const locked = command === 'server' ? join(directory, 'etcd') : directory;
  if (!existsSync(locked)) return;
  try {
    await withDirectoryLocked(createOsPlatform({ hostname: command }), locked, async () => {});
  } catch (error) {
    if (!(error instanceof DirectoryInUseError)) throw error;
    throw new UserError(`the ${command} of ${directory} runs: stop it first`, { cause: error });
  }
}
