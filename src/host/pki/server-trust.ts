import { join } from 'node:path';

import { clientTrust } from '../../apiserver/bootstrap/client-trust.ts';
import { deriveReloadable, latestOf } from '../../base/reloadable.ts';
import type { Http } from '../../platform/http.ts';
import type { TlsMaterial } from '../../platform/network.ts';
import { OsHttp } from '../../platform/os/http/os-http.ts';
import type { Platform } from '../../platform/platform.ts';
import { watchCertificate } from './certificates.ts';
import type { ServerConfig } from '../supervisor/cluster-plan.ts';
import { readTextIfExists } from '../files/config-file.ts';
import { derivedCas, ensureCaCertificate, type ClusterCa } from './derived-cas.ts';
import { ensureFrontProxyCertificate, frontProxyDirectoryOf, requestHeaderOf } from './front-proxy.ts';
import { publishedKubeletCa } from '../../cluster/server/bootstrap-objects.ts';
import { rejoinProofVerifier } from './rejoin-proof.ts';
import { createSigner } from './server-signer.ts';
import type { ServerTrust } from '../../cluster/server/control-plane.ts';
import { checkCertificateRequest } from '../../platform/os/crypto/certificate-request.ts';
import { authorityKeyFile } from '../../platform/os/net/tls.ts';

export interface ServerTrustOptions {
  readonly config: ServerConfig;
  /**
   * Returns the cluster CA that signs now. Undefined on a server without its key, which then uses any
   * certificates that it has stored.
   */
  readonly clusterCa: (() => ClusterCa) | undefined;
}

/**
 * Loads the CAs and client certificates that the API server needs, first creating those that a data directory
 * of an earlier release lacks.
 */
export async function openServerTrust(platform: Platform, options: ServerTrustOptions): Promise<ServerTrust> {
  const { config, clusterCa } = options;
  const { name, pkiDirectory } = config;
  if (clusterCa === undefined) {
    const remedy = `copy the cluster's ${authorityKeyFile} to ${pkiDirectory}`;
    platform.logger.warn(
      'cluster CA key is missing, certificate requests will stay pending while this server leads',
      { remedy },
    );
  } else {
    await ensureCaCertificate(pkiDirectory, clusterCa(), derivedCas.kubeletServing);
    await ensureFrontProxyCertificate(pkiDirectory, clusterCa());
  }
  const serverTls = watchCertificate(name, pkiDirectory, [derivedCas.kubeletServing.file]);
  const kubeletCa = readTextIfExists(join(pkiDirectory, derivedCas.kubeletServing.file));
  const frontProxyCa = readTextIfExists(join(pkiDirectory, derivedCas.frontProxy.file));
  const authentication = clientTrust(
    serverTls.ca,
    frontProxyCa === undefined ? undefined : requestHeaderOf(frontProxyCa),
  );
  return {
    apiServer: {
      checkCertificateRequest,
      kubelets: { http: openKubeletHttp(platform, pkiDirectory, serverTls) },
      ...(frontProxyCa !== undefined && {
        proxyClient: watchCertificate(name, frontProxyDirectoryOf(pkiDirectory)),
      }),
    },
    bootstrapObjects: [
      ...(authentication === undefined ? [] : [authentication]),
      ...(kubeletCa === undefined ? [] : [publishedKubeletCa(kubeletCa)]),
    ],
    signCertificate: clusterCa && ((request, terms) => createSigner(clusterCa())(request, terms)),
    verifyRejoinProof: (proof, request) =>
      rejoinProofVerifier(clusterCa?.().cert ?? serverTls.ca)(proof, request),
  };
}

/** Returns the HTTP client for kubelets. It is the only client that trusts the kubelet serving CA. */
function openKubeletHttp(platform: Platform, pkiDirectory: string, serverTls: TlsMaterial): Http {
  const forKubelets = ({ ca, cert, key }: TlsMaterial): TlsMaterial => ({
    // A server that has never had the key of the cluster CA lacks the file.
    ca: readTextIfExists(join(pkiDirectory, derivedCas.kubeletServing.file)) ?? ca,
    cert,
    key,
  });
  const tls = deriveReloadable([serverTls], () => forKubelets(latestOf(serverTls)));
  return new OsHttp(tls, platform.containment);
}
