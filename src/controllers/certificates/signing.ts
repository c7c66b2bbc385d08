import { readRequest, requestBytes } from '../../api/certificates/request.ts';
import type { CertificateSigningRequest } from '../../api/types/certificates.ts';
import { emptyBytes, encodeUtf8 } from '../../base/bytes.ts';
import { certificateSigningRequests } from '../../client/resources.ts';
import { backdateMillis, type SigningOptions } from '../../platform/credentials.ts';
import type { Controller } from '../controller.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { enqueueFrom } from '../triggers.ts';
import { writeStatus } from '../status.ts';
import { decisionOf, hasFailed } from './request-state.ts';
import { signerRules } from './signers.ts';
import { isRequestError } from '../request-error.ts';

const workers = 5;

const minuteMillis = 60_000;
const hourMillis = 60 * minuteMillis;
/** The maximum lifetime: kube-controller-manager's `--cluster-signing-duration`. */
const lifetimeMillisMax = 365 * 24 * hourMillis;
const lifetimeMillisMin = 10 * minuteMillis;
/** For lifetimes of at least this long, the backdating counts towards the lifetime. */
const longLifetimeMillis = 8 * hourMillis;

/** Signs approved requests according to the rules of their signer. */
export const certificateSigning: Controller = reconcilingController(
  'certificatesigningrequest-signing-controller',
  workers,
  ({ client, informers, platform, signCertificate, logger }, queue) => {
    // Without a CA, an external signer is responsible.
    if (signCertificate === undefined) return async () => {};
    const requests = enqueueFrom(informers.get(certificateSigningRequests), queue);
    return async (key) => {
      const request = requests.get(key);
      if (request === undefined || request.status?.certificate !== undefined) return;
      if (decisionOf(request) !== 'Approved' || hasFailed(request)) return;
      const rule = signerRules.get(request.spec.signerName);
      if (rule === undefined) return;
      const { signerName, usages = [], expirationSeconds } = request.spec;
      const bytes = requestBytes(request.spec.request) ?? emptyBytes;
      const requested = readRequest(bytes);
      const problem =
        requested === undefined ? 'x509: malformed certificate request' : rule(requested, new Set(usages));
      const nowMillis = platform.clock.wallMillis();
      let signed: string | undefined;
      let rejection = problem;
      if (problem === undefined) {
        try {
          signed = await signCertificate(bytes, {
            signerName,
            usages,
            requester: {
              user: request.spec.username ?? '',
              atMillis: Date.parse(request.metadata.creationTimestamp),
            },
            ...validityOf(expirationSeconds, nowMillis),
          });
        } catch (error) {
          // A failed API request says nothing about the certificate request, so it is retried.
          if (isRequestError(error)) throw error;
          rejection = (error as Error).message;
        }
      }
      if (rejection !== undefined)
        logger.info('rejected certificate signing request', { request: key, reason: rejection });
      await writeStatus(client.resource(certificateSigningRequests), request, (current) =>
        current.status?.certificate === undefined && !hasFailed(current)
          ? withOutcome(current, signed, rejection)
          : undefined,
      );
    };
  },
  'certificate-controller',
);

function withOutcome(
  request: CertificateSigningRequest,
  signed: string | undefined,
  rejection: string | undefined,
): CertificateSigningRequest {
  const { status = {} } = request;
  if (signed !== undefined)
    return { ...request, status: { ...status, certificate: encodeUtf8(signed).toBase64() } };
  const failure = {
    type: 'Failed',
    status: 'True',
    reason: 'SignerValidationFailure',
    message: rejection ?? '',
  } as const;
  return { ...request, status: { ...status, conditions: [...(status.conditions ?? []), failure] } };
}

/**
 * Returns the validity period of a certificate requested at `nowMillis` for `expirationSeconds`
 * (authority/policies.go).
 */
export function validityOf(
  expirationSeconds: number | undefined,
  nowMillis: number,
): Pick<SigningOptions, 'notBeforeMillis' | 'notAfterMillis'> {
  const requestedMillis = expirationSeconds === undefined ? lifetimeMillisMax : expirationSeconds * 1000;
  const lifetimeMillis = Math.max(lifetimeMillisMin, Math.min(lifetimeMillisMax, requestedMillis));
  const notBeforeMillis = nowMillis - backdateMillis;
  return {
    notBeforeMillis,
    notAfterMillis: (lifetimeMillis < longLifetimeMillis ? nowMillis : notBeforeMillis) + lifetimeMillis,
  };
}
