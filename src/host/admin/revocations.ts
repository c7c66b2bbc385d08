/** The requests of `drydock certs revoke`, `reinstate` and `revocations`, and the files that they read. */

import { textOf } from '../../api/formats/json.ts';
import { must } from '../../base/assert.ts';
import { encodeUtf8 } from '../../base/bytes.ts';
import { UserError } from '../../base/user-error.ts';
import { readAll } from '../../client/server-pool.ts';
import { revocationsFile } from '../../cluster/revocation/host-revocations.ts';
import {
  revocationsPath,
  type RevocationChange,
  type RevocationReport,
} from '../../cluster/revocation/revocation-api.ts';
import { parseObject, readList, type RevocationList } from '../../cluster/revocation/revocation-list.ts';
import { certificateBlocks } from '../../base/pem.ts';
import { readTextFile } from '../files/input-file.ts';
import { loadKubeconfig } from '../files/kubeconfig-file.ts';
import { credentialIn, parseCertificate } from '../revocation/certificate-files.ts';
import type { Administrator } from './administrator.ts';

/** Applies `change`, if there is one, and waits for the hosts to confirm the list. @throws UserError, NetworkError */
export async function requestRevocations(
  admin: Administrator,
  change?: RevocationChange,
): Promise<RevocationReport> {
  const request = {
    method: change === undefined ? 'GET' : 'POST',
    path: revocationsPath,
    headers: { 'content-type': 'application/json' },
    body: encodeUtf8(change === undefined ? '' : JSON.stringify(change)),
  };
  const response = await admin.http.request(admin.server, request, { tls: 'mutual' });
  const result = parseObject(await readAll(response));
  const { status } = response;
  if (status === 200 && 'revocations' in result) return result as unknown as RevocationReport;
  if ([200, 404, 405].includes(status))
    throw new UserError(
      `${admin.serverUrl()} does not support revocations: use the kubeconfig of a \`drydock server\``,
    );
  const message = textOf(result['message']) || `status ${status}`;
  throw new UserError(status === 400 ? message : `${admin.serverUrl()} rejected the request: ${message}`);
}

/**
 * Reads the certificate in a PEM file, or that of a kubeconfig's current context. `ca` is the cluster's CA bundle, and
 * is empty if the administrator's kubeconfig has none.
 *
 * @throws UserError
 */
export function readCertificateToRevoke(
  path: string,
  ca: string,
): { readonly user: string; readonly serial: string } {
  const text = readTextFile('certificate', path);
  const pem = text.includes('-----BEGIN ') ? text : loadKubeconfig({ files: [path] }).client.cert;
  const leaves = certificateBlocks(pem)
    .map((block) => parseCertificate(block, path))
    .filter((each) => !each.ca);
  const [certificate] = leaves;
  if (certificate === undefined || leaves.length > 1) {
    throw new UserError(
      `invalid --certificate ${path}: expected one client certificate, but found ${leaves.length}. For a token use --user, and for a CA \`drydock certs rotate-ca\``,
    );
  }
  const { user, serial } = credentialIn(certificate);
  const isOwn = certificateBlocks(ca).some((block) =>
    certificate.verify(parseCertificate(block, 'the kubeconfig').publicKey),
  );
  if (ca !== '' && !isOwn) {
    throw new UserError(
      `the CA of this cluster did not issue ${path}: check --kubeconfig, or revoke it anyway with --serial ${serial}`,
    );
  }
  return { user, serial: must(serial) };
}

/** Reads the list in the file of a host. @throws UserError */
export function readListToImport(path: string): RevocationList {
  const list = readList(parseObject(encodeUtf8(readTextFile('from', path)))['list']);
  if (list !== undefined) return list;
  throw new UserError(`invalid --from ${path}: expected the ${revocationsFile} of a server or an agent`);
}
