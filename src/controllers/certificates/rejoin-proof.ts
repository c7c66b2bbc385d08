/**
 * How a node whose client certificate has expired proves that a name is its own. It signs its new request with the key
 * of the expired certificate, and attaches both to the CertificateSigningRequest, which it creates with a join token.
 */

import { decodeBase64 } from '../../base/base64.ts';
import type { CertificateSigningRequest } from '../../api/types/certificates.ts';

const certificateAnnotation = 'drydock.dev/previous-certificate';
const signatureAnnotation = 'drydock.dev/previous-key-signature';

export interface RejoinProof {
  /** The previous client certificate, as PEM. */
  readonly certificate: string;
  /** The signature of the PEM of the new request by the key of `certificate`, in base64. */
  readonly signature: string;
}

/**
 * Returns the common name of the proof's certificate, if the cluster CA issued it and its key signed `request`.
 * The certificate's validity period is ignored. Both arguments are untrusted.
 */
export type VerifyRejoinProof = (proof: RejoinProof, request: Uint8Array) => string | undefined;

export function rejoinAnnotations({ certificate, signature }: RejoinProof): Record<string, string> {
  return { [certificateAnnotation]: certificate, [signatureAnnotation]: signature };
}

/** Returns the user that the request's author was before, or undefined if it has no valid proof. */
export function previousUserOf(
  { metadata, spec }: CertificateSigningRequest,
  verify: VerifyRejoinProof | undefined,
): string | undefined {
  const { [certificateAnnotation]: certificate, [signatureAnnotation]: signature } =
    metadata.annotations ?? {};
  const request = decodeBase64(spec.request);
  if (certificate === undefined || signature === undefined || request === undefined) return undefined;
  return verify?.({ certificate, signature }, request);
}
