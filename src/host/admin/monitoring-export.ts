/** Writes what a Prometheus needs in order to monitor the cluster: configuration, rules and credentials. */

import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { replaceAnchoredLists } from '../../api/yaml/edit.ts';
import { UserError } from '../../base/user-error.ts';
import { formatAddress, httpsUrl } from '../../cluster/address.ts';
import type { Address } from '../../platform/network.ts';
import { issueCertificate, loadAuthority } from '../../platform/os/crypto/pki.ts';
import { diskError } from '../../platform/os/system-errors.ts';
import { writeFileAtomically } from '../files/atomic-file.ts';
import { readTextIfExists } from '../files/config-file.ts';
import { derivedCas } from '../pki/derived-cas.ts';
import { packageDirectory } from '../program.ts';
import { readApiAccess, serversOf } from '../server/api-access/api-access.ts';
import { manifestsDirectory } from '../server/manifests.ts';
import { readServerConfig } from '../server/server-config.ts';

/** The user that monitoring/rbac.yaml binds, and the group that may read metrics. */
const scraper = { commonName: 'drydock:prometheus', organizations: ['system:monitoring'], hosts: [] };

const readShipped = (name: string): string =>
  readFileSync(join(packageDirectory, 'monitoring', name), 'utf8');

/**
 * Writes the files to `target`, and adds the scraper's RBAC objects to the server's manifests. It sends no request,
 * so it also works without a quorum. Returns the servers that the configuration lists.
 *
 * @throws UserError or DiskError
 */
export async function exportMonitoring(serverDirectory: string, target: string): Promise<readonly Address[]> {
  const config = readServerConfig(serverDirectory);
  if (config === undefined) {
    throw new UserError(
      `${serverDirectory} is not the data directory of a server: run this on a server's host, as the user who runs the server`,
    );
  }
  // Only the servers of `drydock up` have no `bindHost`, and their list of servers is complete.
  const servers =
    config.bindHost === undefined
      ? config.apiServers
      : serversOf(readApiAccess(serverDirectory, config), config).map(({ apiListen }) => apiListen);
  const configuration = renderConfiguration(join(target, 'prometheus.yml'), servers);
  const { ca, cert, key } = await issueCertificate(await loadAuthority(config.pkiDirectory), scraper);
  const kubeletCa = readTextIfExists(join(config.pkiDirectory, derivedCas.kubeletServing.file)) ?? '';
  const files = {
    'prometheus.yml': configuration,
    'ca.crt': ca,
    'kubelet-ca.crt': kubeletCa,
    'client.key': key,
    'client.crt': cert,
    'alerts.yml': readShipped('alerts.yml'),
  };
  // An earlier export has prometheus.yml. Without it, these files belong to the user or to the cluster.
  const foreign = Object.keys(files).find((name) => existsSync(join(target, name)));
  if (foreign !== undefined && !existsSync(join(target, 'prometheus.yml')))
    throw new UserError(`${join(target, foreign)} was not written by this command: choose another directory`);
  try {
    mkdirSync(target, { mode: 0o700 });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST')
      throw diskError(error, 'create directory', target);
  }
  for (const [name, text] of Object.entries(files)) writeFileAtomically(join(target, name), text);
  writeFileAtomically(
    join(serverDirectory, manifestsDirectory, 'prometheus-rbac.yaml'),
    readShipped('rbac.yaml'),
  );
  return servers;
}

/** Returns the configuration at `path`, or else the shipped one, with the addresses of `servers`. */
function renderConfiguration(path: string, servers: readonly Address[]): string {
  const tls = { ca_file: 'ca.crt', cert_file: 'client.crt', key_file: 'client.key' };
  const edited = replaceAnchoredLists(readTextIfExists(path) ?? readShipped('prometheus.yml'), {
    servers: [{ targets: servers.map(formatAddress) }],
    nodes: servers.map((server) => ({ role: 'node', api_server: httpsUrl(server), tls_config: tls })),
  });
  if (!edited.ok) throw new UserError(`failed to update ${path}: ${edited.error}`);
  if (edited.value === undefined) {
    throw new UserError(
      `${path} was not written by this command, because it lacks the anchors &servers and &nodes: choose another directory`,
    );
  }
  return edited.value;
}
