import { kubeletServingSigner } from '../../controllers/certificates/signers.ts';
import type { SignCertificate } from '../../platform/credentials.ts';
import { deriveCa, derivedCas, type ClusterCa } from './derived-cas.ts';

/** The lifetime of a kubelet serving certificate that the cluster CA signs during a rolling upgrade. */
const transitionalLifetimeMillis = 60 * 60 * 1000;

/**
 * Returns the signer for CertificateSigningRequests. It signs kubelet serving certificates with the kubelet
 * serving CA, and all others with the cluster CA. Until `isKubeletCaTrusted` returns true, the cluster CA
 * also signs kubelet serving certificates, with a lifetime of one hour.
 */
export function createSigner(
  cluster: ClusterCa,
  isKubeletCaTrusted: () => Promise<boolean>,
): SignCertificate {
  return async (request, options) => {
    // The X.509 library is slow to load, and a server may never have to sign.
    const { authorityOf } = await import('../../platform/os/crypto/pki.ts');
    const { certificateSignerOf } = await import('../../platform/os/crypto/certificate-signer.ts');
    const isServing = options.signerName === kubeletServingSigner;
    if (isServing && (await isKubeletCaTrusted())) {
      return certificateSignerOf(await deriveCa(cluster, derivedCas.kubeletServing))(request, options);
    }
    const notAfterMillis = isServing
      ? Math.min(options.notAfterMillis, options.notBeforeMillis + transitionalLifetimeMillis)
      : options.notAfterMillis;
    return certificateSignerOf(await authorityOf(cluster.cert, cluster.key))(request, {
      ...options,
      notAfterMillis,
    });
  };
}
