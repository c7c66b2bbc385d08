import { kubeletServingSigner } from '../../controllers/certificates/signers.ts';
import type { SignCertificate } from '../../platform/credentials.ts';
import { deriveCa, derivedCas, type ClusterCa } from './derived-cas.ts';

/**
 * Returns the signer for CertificateSigningRequests. It signs kubelet serving certificates with the kubelet
 * serving CA, and all others with the cluster CA.
 */
export function createSigner(cluster: ClusterCa): SignCertificate {
  return async (request, options) => {
    // The X.509 library is slow to load, and a server may never have to sign.
    const { authorityOf } = await import('../../platform/os/crypto/pki.ts');
    const { certificateSignerOf } = await import('../../platform/os/crypto/certificate-signer.ts');
    const authority =
      options.signerName === kubeletServingSigner
        ? await deriveCa(cluster, derivedCas.kubeletServing)
        : await authorityOf(cluster.cert, cluster.key);
    return certificateSignerOf(authority)(request, options);
  };
}
