import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import {
  createAuthority,
  issueCertificate,
  type Authority,
  loadAuthority,
  saveTlsMaterial,
} from '../../platform/os/crypto/pki.ts';
import { DiskError } from '../../platform/errors.ts';
import { authorityKeyFile, tlsFiles, type TlsMaterial } from '../../platform/os/net/tls.ts';
import { finishRenewals, loadCertificate } from '../pki/certificates.ts';
import { UserError } from '../../base/user-error.ts';
import { tokenKeyFile } from './cluster-plan.ts';
import type { ClusterPlan } from './cluster-plan.ts';
import { adminUser, proxyComponent, serverComponents, serverUser } from '../../cluster/settings.ts';
import { writeFileAtomically } from '../files/atomic-file.ts';
import { deriveCa, derivedCas, ensureCaCertificate } from '../pki/derived-cas.ts';
import { ensureFrontProxyCertificate } from '../pki/front-proxy.ts';
import { needsKeyOfStore, requireKeyOfStore } from '../pki/key-encryption-key.ts';
import { saveNodeCertificate } from '../pki/node-certificate-files.ts';
import { ensureTokenKey, requireTokenKey } from '../pki/token-key.ts';
import { isValidNow } from '../pki/validity.ts';
import { readApiAccess } from '../server/api-access/api-access.ts';
import { coversHost, servedNamesOf } from '../server/server-files.ts';

/**
 * Creates the cluster CA and each process's certificates, unless they are usable. Returns the administrator's
 * credentials.
 *
 * @throws UserError if the existing files are incomplete or inconsistent
 */
export async function prepareCertificates(dataDirectory: string, plan: ClusterPlan): Promise<TlsMaterial> {
  const serverDirectories = plan.servers.map(({ name }) => join(dataDirectory, name));
  const ca = await prepareCa(join(dataDirectory, 'pki'), serverDirectories.find(needsKeyOfStore));
  const ensure = async (
    directory: string,
    commonName: string,
    organization?: string,
    { hosts = [], holder }: { readonly hosts?: readonly string[]; readonly holder?: string } = {},
  ): Promise<TlsMaterial> => {
    const isStored = existsSync(join(directory, tlsFiles.cert));
    const stored = isStored ? new X509Certificate(loadCertificate(commonName, directory).cert) : undefined;
    if (stored === undefined || !isValidNow(stored) || !hosts.every((host) => coversHost(stored, host))) {
      const material = await issueCertificate(ca, {
        commonName,
        organizations: organization === undefined ? [] : [organization],
        hosts,
        holder,
      });
      await saveTlsMaterial(directory, material);
    }
    const material = loadCertificate(commonName, directory);
    if (material.ca !== ca.certificatePem) {
      throw new UserError(
        `the certificate in ${directory} was not issued by the CA in ${dataDirectory}/pki: remove that directory, and \`drydock up\` will issue a new one`,
      );
    }
    return material;
  };
  const clusterCa = {
    cert: ca.certificatePem,
    key: readFileSync(join(dataDirectory, 'pki', authorityKeyFile), 'utf8'),
  };
  // The servers' copies of the key are overwritten below, and may be the only right ones.
  for (const server of serverDirectories)
    requireKeyOfStore(server, join(dataDirectory, 'pki'), { authorityKey: clusterCa.key });
  const kubeletCa = await deriveCa(clusterCa, derivedCas.kubeletServing);
  const prepareServer = async (server: ClusterPlan['servers'][number]): Promise<void> => {
    const { name, pkiDirectory } = server;
    const hosts = servedNamesOf(server, readApiAccess(join(dataDirectory, name), server));
    // Every server needs the CA key, because whichever one leads the controllers signs certificate requests.
    writeFileAtomically(join(pkiDirectory, authorityKeyFile), clusterCa.key);
    await ensure(pkiDirectory, serverUser(name), 'system:masters', { hosts });
    await ensureCaCertificate(pkiDirectory, clusterCa, derivedCas.kubeletServing);
    await ensureFrontProxyCertificate(pkiDirectory, clusterCa);
    for (const component of serverComponents)
      await ensure(join(pkiDirectory, component), `system:${component}`, undefined, {
        holder: serverUser(name),
      });
  };
  const prepareAgent = async (agent: ClusterPlan['agents'][number]): Promise<void> => {
    const { nodeName, pkiDirectory, kubeletListen } = agent;
    const commonName = `system:node:${nodeName}`;
    // The agent replaces the certificates of an earlier release itself.
    if (!existsSync(join(pkiDirectory, tlsFiles.cert))) {
      const request = {
        commonName,
        organizations: ['system:nodes'],
        hosts: [kubeletListen.host, 'localhost', nodeName],
        isServerOnly: true,
      };
      saveNodeCertificate(pkiDirectory, 'serving', await issueCertificate(kubeletCa, request));
    }
    await ensure(pkiDirectory, commonName, 'system:nodes');
    await ensure(join(pkiDirectory, proxyComponent), `system:${proxyComponent}`, undefined, {
      holder: commonName,
    });
  };
  const prepareHosts = async (): Promise<TlsMaterial> => {
    for (const server of plan.servers) await prepareServer(server);
    for (const agent of plan.agents) await prepareAgent(agent);
    return ensure(join(dataDirectory, 'pki/admin'), adminUser, 'system:masters');
  };
  const tokenKeyPath = join(dataDirectory, 'pki', tokenKeyFile);
  const hasTokenKey = plan.servers.some(({ pkiDirectory }) => existsSync(join(pkiDirectory, tokenKeyFile)));
  // Generating the RSA key takes about as long as all certificates, and runs on another thread.
  const [tokenKey, admin] = await Promise.all([
    hasTokenKey ? requireTokenKey(tokenKeyPath) : ensureTokenKey(tokenKeyPath),
    prepareHosts(),
  ]);
  for (const { pkiDirectory } of plan.servers)
    writeFileAtomically(join(pkiDirectory, tokenKeyFile), tokenKey);
  return admin;
}

/** `encryptedServer` is the directory of a server with encrypted Secrets, which a new CA could not decrypt. */
async function prepareCa(directory: string, encryptedServer: string | undefined): Promise<Authority> {
  const remedy =
    encryptedServer !== undefined
      ? `copy ca.crt and ca.key from ${join(encryptedServer, 'pki')} or from a backup, because that key protects the cluster's Secrets`
      : `restore ${directory} from a backup, or remove every pki directory under ${join(directory, '..')} to generate new certificates`;
  finishRenewals(directory);
  const [hasCertificate, hasKey] = [tlsFiles.ca, authorityKeyFile].map((name) =>
    existsSync(join(directory, name)),
  );
  if (hasKey === false && hasCertificate === false && encryptedServer === undefined)
    return createAuthority(directory);
  if (hasKey === false || hasCertificate === false) {
    throw new UserError(`${directory} is missing ${hasKey === true ? tlsFiles.ca : 'ca.key'}: ${remedy}`);
  }
  try {
    return await loadAuthority(directory);
  } catch (error) {
    if (error instanceof DiskError) throw error;
    throw new UserError(`the CA in ${directory} is corrupt (failed to parse ca.crt or ca.key): ${remedy}`, {
      cause: error,
    });
  }
}
