import type { CertificateCondition, CertificateSigningRequest } from '../../api/types/certificates.ts';

/** Returns whether the request was approved or denied. A decision is final. */
export function decisionOf(request: CertificateSigningRequest): 'Approved' | 'Denied' | undefined {
  if (conditionOf(request, 'Denied') !== undefined) return 'Denied';
  return conditionOf(request, 'Approved') === undefined ? undefined : 'Approved';
}

/** Reports whether the signer permanently rejected the request. */
export function hasFailed(request: CertificateSigningRequest): boolean {
  return conditionOf(request, 'Failed') !== undefined;
}

export function conditionOf(
  request: CertificateSigningRequest,
  type: string,
): CertificateCondition | undefined {
  return request.status?.conditions?.find((condition) => condition.type === type);
}
