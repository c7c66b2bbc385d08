import { join } from 'node:path';

import { clientTrust } from '../../apiserver/bootstrap/client-trust.ts';
import { deriveReloadable, latestOf } from '../../base/reloadable.ts';
import type { ApiClient } from '../../client/api-client.ts';
import type { Http } from '../../platform/http.ts';
import type { TlsMaterial } from '../../platform/network.ts';
import { OsHttp } from '../../platform/os/http/os-http.ts';
import type { Platform } from '../../platform/platform.ts';
import { watchCertificate } from './certificates.ts';
import type { ServerConfig } from '../supervisor/cluster-plan.ts';
import { readTextIfExists } from '../files/config-file.ts';
import { derivedCas, ensureCaCertificate, type ClusterCa } from './derived-cas.ts';
import { ensureFrontProxyCertificate, frontProxyDirectoryOf, requestHeaderOf } from './front-proxy.ts';
import { KubeletCaRollout } from '../../cluster/certificates/kubelet-ca-rollout.ts';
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
  readonly client: ApiClient;
  readonly listServers: () => Promise<readonly string[]>;
}

/**
 * Loads the CAs and client certificates that the API server needs, first creating those that a data directory
 * of an earlier release lacks.
 */
export async function openServerTrust(platform: Platform, options: ServerTrustOptions): Promise<ServerTrust> {
  const { config, clusterCa, client, listServers } = options;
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
  const rollout =
    kubeletCa === undefined
      ? undefined
      : new KubeletCaRollout(platform, { client, serverName: name, listServers, ca: kubeletCa });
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
    bootstrapObjects: authentication === undefined ? [] : [authentication],
    signCertificate:
      clusterCa &&
      rollout &&
      ((request, terms) => createSigner(clusterCa(), () => rollout.advance())(request, terms)),
    verifyRejoinProof: (proof, request) =>
      rejoinProofVerifier(clusterCa?.().cert ?? serverTls.ca)(proof, request),
    run: async (signal) => rollout?.run(signal),
  };
}

/**
 * Returns the HTTP client for kubelets, which is the only client that trusts the kubelet serving CA. It also
 * trusts the cluster CA, for agents of earlier releases.
 */
function openKubeletHttp(platform: Platform, pkiDirectory: string, serverTls: TlsMaterial): Http {
  const forKubelets = ({ ca, cert, key }: TlsMaterial): TlsMaterial => ({
    ca: `${ca}\n${readTextIfExists(join(pkiDirectory, derivedCas.kubeletServing.file)) ?? ''}`,
    cert,
    key,
  });
  const tls = deriveReloadable([serverTls], () => forKubelets(latestOf(serverTls)));
  return new OsHttp(tls, platform.containment);
}
