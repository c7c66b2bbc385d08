import { join } from 'node:path';

import type { ApiServerOptions } from '../../../apiserver/api-server.ts';
import { deriveReloadable, latestOf, type Reloadable } from '../../../base/reloadable.ts';
import type { KeyPair } from '../../../host/pki/key-pair.ts';
import type { ServerTls } from '../../../platform/http.ts';
import type { Address, TlsMaterial } from '../../../platform/network.ts';
import { ensureAdministrator } from '../../../host/pki/apiserver-administrator.ts';
import { listValue } from '../flag-set.ts';
import {
  certificateHosts,
  combineTls,
  ensureSelfSigned,
  flagFile,
  loadCa,
  loadKeyPair,
} from '../../../host/pki/tls-files.ts';
import { readServingPolicy } from '../serving-policy.ts';
import type { ApiServerFlags } from './flag-table.ts';

/** Validity of a self-signed certificate: one year, as in kube-apiserver. */
const selfSignedDays = 365;

/** Reads the serving certificate and the client CA, and generates either if its flags are unset. */
export async function readServingTls(
  flags: ApiServerFlags,
  addresses: readonly string[],
  advertised: Address,
): Promise<ServerTls> {
  const configured = loadKeyPair(flagFile(flags, 'tls-cert-file'), flagFile(flags, 'tls-private-key-file'));
  const directory = String(flags['cert-dir']);
  const pair =
    configured.cert !== ''
      ? configured
      : await ensureSelfSigned(
          'cert-dir',
          { cert: join(directory, 'apiserver.crt'), key: join(directory, 'apiserver.key') },
          { commonName: 'kube-apiserver', hosts: servingCertificateHosts(addresses), days: selfSignedDays },
        );
  const clientCa = loadCa(flagFile(flags, 'client-ca-file'));
  const trust =
    clientCa.ca === '' ? { ca: await ensureAdministrator(directory, advertised, pair.cert) } : clientCa;
  return combineTls(pair, trust, { clientCertificates: 'asked', policy: readServingPolicy(flags) });
}

/** Reads the TLS settings for connections to kubelets. Without a CA, any kubelet certificate is accepted. */
export function readKubeletTls(flags: ApiServerFlags): TlsMaterial {
  const trust = loadCa(flagFile(flags, 'kubelet-certificate-authority'));
  const pair = loadClientPair(flags, 'kubelet-client-certificate', 'kubelet-client-key');
  return combineTls(pair, trust, { policy: { unchecked: trust.ca === '' } });
}

/** Reads the TLS settings for connections to etcd. */
export function readStoreTls(flags: ApiServerFlags): TlsMaterial {
  const pair = loadClientPair(flags, 'etcd-certfile', 'etcd-keyfile');
  return combineTls(pair, loadCa(flagFile(flags, 'etcd-cafile')), {});
}

/**
 * Reads the client certificate for proxied requests to aggregated API servers. Returns undefined if none is
 * set.
 */
export function readProxyClient(flags: ApiServerFlags): Reloadable<KeyPair> | undefined {
  const pair = loadClientPair(flags, 'proxy-client-cert-file', 'proxy-client-key-file');
  return pair.cert === '' ? undefined : pair;
}

/** Reads the settings for front proxies, which pass the user's identity in request headers. */
export function readRequestHeader(flags: ApiServerFlags): Pick<ApiServerOptions, 'requestHeader'> {
  const trust = loadCa(flagFile(flags, 'requestheader-client-ca-file'));
  if (trust.ca === '') return {};
  return {
    requestHeader: deriveReloadable([trust], () => ({
      ca: latestOf(trust).ca,
      allowedNames: listValue(flags['requestheader-allowed-names']),
      usernameHeaders: listValue(flags['requestheader-username-headers']),
      uidHeaders: listValue(flags['requestheader-uid-headers']),
      groupHeaders: listValue(flags['requestheader-group-headers']),
      extraHeadersPrefix: listValue(flags['requestheader-extra-headers-prefix']),
    })),
  };
}

/**
 * Returns the hosts for the serving certificate, including the DNS names that pods use for the API server.
 */
function servingCertificateHosts(addresses: readonly string[]): readonly string[] {
  const service = ['kubernetes', 'kubernetes.default', 'kubernetes.default.svc'];
  return [...certificateHosts(addresses), ...service];
}

function loadClientPair(
  flags: ApiServerFlags,
  cert: keyof ApiServerFlags,
  key: keyof ApiServerFlags,
): Reloadable<KeyPair> {
  return loadKeyPair(flagFile(flags, cert), flagFile(flags, key));
}
