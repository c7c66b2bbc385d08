import { X509Certificate } from 'node:crypto';
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

import {
  createAuthority,
  issueCertificate,
  type Authority,
  loadAuthority,
  saveTlsMaterial,
} from '../../platform/os/crypto/pki.ts';
import { DiskError } from '../../platform/errors.ts';
import { diskError } from '../../platform/os/system-errors.ts';
import { authorityKeyFile, tlsFiles, type TlsMaterial } from '../../platform/os/net/tls.ts';
import { finishRenewals, loadCertificate } from '../pki/certificates.ts';
import { UserError } from '../../base/user-error.ts';
import { agentsMax, nodesOf, planCluster, tokenKeyFile } from './cluster-plan.ts';
import type { ClusterPlan, NamespaceSettings, SavedPlan } from './cluster-plan.ts';
import { localClusterFormat, migrateClusterPlan } from '../../migrations/local-cluster.ts';
import { adminUser, proxyComponent, serverComponents, serverUser } from '../../cluster/settings.ts';
import { savedPlanSchema } from '../files/config-schemas.ts';
import { writeConfig } from '../files/config-file.ts';
import { readConfig } from '../files/read-config.ts';
import { makeDirectory, writeFileAtomically } from '../files/atomic-file.ts';
import { deriveCa, derivedCas, ensureCaCertificate } from '../pki/derived-cas.ts';
import { ensureFrontProxyCertificate } from '../pki/front-proxy.ts';
import { needsKeyOfStore, requireKeyOfStore } from '../pki/key-encryption-key.ts';
import { saveNodeCertificate } from '../pki/node-certificate-files.ts';
import { ensureTokenKey, requireTokenKey } from '../pki/token-key.ts';
import { isValidNow } from '../pki/validity.ts';
import { integerOption } from '../options.ts';
import { readApiAccess } from '../server/api-access/api-access.ts';
import { coversHost, servedNamesOf } from '../server/server-files.ts';
import { checkDirectoryVersion, writeHostConfig } from '../files/directory-format.ts';
import type { ClusterFile } from './cluster-definition.ts';
import { checkMounts } from './node-files.ts';
import { numberNodes, plainNode } from './number-nodes.ts';
import { writeHostSettings } from './host-settings.ts';
import { cannotChange, checkDefinition } from './check-definition.ts';
import { equalJson } from '../../api/formats/json.ts';

/** The unparsed flags that define a local cluster. */
export interface PlanOptions {
  readonly servers: string;
  readonly agents: string;
  readonly basePort: string;
  readonly loopbackBlock: string;
  /** With absolute paths. Defaults to the policy of the last start. */
  readonly policy?: string | undefined;
  /** Puts a new cluster in namespaces. An existing cluster stays of its kind. */
  readonly namespaces?: NamespaceSettings | undefined;
  /** Without it, the definition of the last start stays. Its nodes replace `agents`. */
  readonly file?: ClusterFile | undefined;
}

/**
 * Returns the plan for the cluster in `dataDirectory`, resuming the saved one if it exists. Writes nothing,
 * so that a rejected start leaves no files behind.
 *
 * @throws UserError if the options conflict with the saved plan
 */
export function loadOrPlan(dataDirectory: string, options: PlanOptions): ClusterPlan {
  const servers = integerOption('--servers', options.servers, 1, 5);
  const agents = integerOption('--agents', options.agents, 1, agentsMax);
  const basePort = integerOption('--base-port', options.basePort, 1024, 65_000);
  if (servers % 2 === 0) {
    throw new UserError(
      `--servers ${servers} tolerates no more failures than ${servers - 1}: choose 1, 3 or 5`,
      { exitCode: 2 },
    );
  }
  const loopbackBlock = integerOption('--loopback-block', options.loopbackBlock, 1, 223);
  const saved = readSavedPlan(dataDirectory);
  if (saved === undefined) rejectOrphanedServers(dataDirectory);
  const namespaces =
    saved?.loopbackBlock === undefined ? (options.namespaces ?? saved?.namespaces) : undefined;
  const settings: SavedPlan = {
    version: localClusterFormat.version,
    token: saved?.token ?? randomBytes(16).toString('hex'),
    servers,
    ...planNodes(saved, options.file, agents),
    definition: options.file?.definition ?? saved?.definition,
    basePort,
    ...(namespaces === undefined ? { loopbackBlock } : { namespaces }),
    appliesManifestSubdirectories: saved === undefined || saved.appliesManifestSubdirectories,
    policy: options.policy ?? saved?.policy,
  };
  if (saved !== undefined && (options.file?.servers ?? saved.servers) !== saved.servers)
    throw cannotChange(options.file!.definition, 'cluster.servers', saved.servers);
  if (saved !== undefined && fixedFlagsOf(saved) !== fixedFlagsOf(settings)) {
    throw new UserError(
      `${dataDirectory} contains a cluster with different settings: start it with ${fixedFlagsOf(saved)}, or choose another --data-dir`,
    );
  }
  if (options.file !== undefined) checkDefinition(options.file.definition, saved, namespaces !== undefined);
  if (settings.definition !== undefined) checkMounts(dataDirectory, settings.definition);
  const plan = planCluster(dataDirectory, settings);
  for (const { name } of plan.servers) checkDirectoryVersion('server', join(dataDirectory, name));
  for (const { nodeName } of plan.agents) checkDirectoryVersion('agent', join(dataDirectory, nodeName));
  if (saved !== undefined) rejectMissingServers(dataDirectory, plan);
  return plan;
}

/** Without a file, the nodes that stay keep their labels, taints and capacity. */
function planNodes(
  saved: SavedPlan | undefined,
  file: ClusterFile | undefined,
  agents: number,
): Pick<SavedPlan, 'agents' | 'nodes'> {
  const existing = saved === undefined ? [] : nodesOf(saved);
  const kept = file === undefined ? existing : [];
  const nodes = numberNodes(
    file?.nodes ?? Array.from({ length: agents }, (_, i) => kept[i] ?? plainNode),
    existing,
  );
  return {
    agents: nodes.length,
    nodes: equalJson(nodes, nodesOf({ agents: nodes.length })) ? undefined : nodes,
  };
}

/** Returns the flags that cannot change. The store holds the servers' addresses, which on the loopback have ports. */
function fixedFlagsOf({ servers, basePort, loopbackBlock }: SavedPlan): string {
  if (loopbackBlock === undefined) return `--servers ${servers}`;
  return `--servers ${servers} --base-port ${basePort} --loopback-block ${loopbackBlock}`;
}

/** Rejects a saved cluster that has lost a server's directory, because that server would start with an empty store. */
function rejectMissingServers(dataDirectory: string, { servers }: ClusterPlan): void {
  const missing = servers.map(({ name }) => join(dataDirectory, name)).find((path) => !existsSync(path));
  if (missing === undefined) return;
  throw new UserError(
    `${missing} is missing: put it back, or remove ${dataDirectory} to create a new cluster`,
  );
}

/**
 * Saves a plan so that a later start can resume it, and writes each process's configuration file.
 *
 * @throws UserError, DiskError
 */
export function savePlan(dataDirectory: string, plan: ClusterPlan): void {
  // Once the plan is saved, a missing directory is an error.
  for (const { name } of plan.servers) makeDirectory(join(dataDirectory, name));
  writeConfig(join(dataDirectory, 'cluster.json'), plan.settings);
  for (const server of plan.servers) writeHostConfig('server', join(dataDirectory, server.name), server);
  for (const agent of plan.agents) writeHostConfig('agent', join(dataDirectory, agent.nodeName), agent);
  writeHostSettings(dataDirectory, plan);
}

export function isSaved(dataDirectory: string, { settings }: ClusterPlan): boolean {
  return equalJson(readSavedPlan(dataDirectory), JSON.parse(JSON.stringify(settings)));
}

/** Reads the saved plan in `dataDirectory`. Returns undefined if there is no cluster. @throws UserError */
export function readSavedPlan(dataDirectory: string): SavedPlan | undefined {
  const path = join(dataDirectory, 'cluster.json');
  const remedy = 'restore it from a backup, or choose another --data-dir';
  return readConfig(path, savedPlanSchema, remedy, (stored) =>
    migrateClusterPlan(stored, path, readdirSync(dataDirectory)),
  );
}

/** Rejects a directory that has server data but no plan. A new cluster token would not match that data. */
function rejectOrphanedServers(dataDirectory: string): void {
  if (statSync(dataDirectory, { throwIfNoEntry: false })?.isDirectory() !== true) return;
  let names: readonly string[];
  try {
    names = readdirSync(dataDirectory);
  } catch (error) {
    throw new UserError(`${diskError(error, 'list', dataDirectory).message}; choose another --data-dir`, {
      cause: error,
    });
  }
  const orphan = names.find((name) => existsSync(join(dataDirectory, name, 'server.json')));
  if (orphan === undefined) return;
  throw new UserError(
    `${dataDirectory} has ${orphan} but no cluster.json: restore that file from a backup, or choose another --data-dir`,
  );
}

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
