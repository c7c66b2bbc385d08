import { expiryMillis } from '../../api/certificates/certificate.ts';
import { isApiError } from '../../api/meta/status.ts';
import { parseTime } from '../../api/formats/time.ts';
import type { CertificateSigningRequest } from '../../api/types/certificates.ts';
import { certificateSigningRequests } from '../../client/resources.ts';
import type { Controller } from '../controller.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { enqueueFrom } from '../triggers.ts';
import { conditionOf } from './request-state.ts';

const hourMillis = 3_600_000;
/** Retention of a completed request, which gives the requester time to read the outcome. */
const completedMillisMax = hourMillis;
const pendingMillisMax = 24 * hourMillis;

/** Deletes completed certificate signing requests, and those that stay pending too long. */
export const certificateCleaner: Controller = reconcilingController(
  'certificatesigningrequest-cleaner-controller',
  1,
  ({ client, informers, platform }, queue) => {
    const requests = enqueueFrom(informers.get(certificateSigningRequests), queue);
    return async (key) => {
      const request = requests.get(key);
      if (request === undefined) return;
      const remainingMillis = deletionTimeOf(request) - platform.clock.wallMillis();
      if (remainingMillis > 0) {
        if (Number.isFinite(remainingMillis)) queue.addAfter(key, remainingMillis);
        return;
      }
      const { name, uid } = request.metadata;
      try {
        await client.resource(certificateSigningRequests).delete(name, { uid });
      } catch (error) {
        if (!isApiError(error, 'NotFound') && !isApiError(error, 'Conflict')) throw error;
      }
    };
  },
  'certificate-controller',
);

/**
 * Returns the wall-clock time at which the request can be deleted. Infinity if it is approved but not yet
 * signed.
 */
export function deletionTimeOf(request: CertificateSigningRequest): number {
  const { creationTimestamp } = request.metadata;
  const { conditions = [], certificate } = request.status ?? {};
  if (conditions.length === 0) return (parseTime(creationTimestamp) ?? 0) + pendingMillisMax;
  const after = (type: string): number => {
    const at = parseTime(conditionOf(request, type)?.lastUpdateTime ?? '');
    return at === undefined ? Infinity : at + completedMillisMax;
  };
  const deadlines = [after('Denied'), after('Failed')];
  if (certificate !== undefined) deadlines.push(after('Approved'), expiryMillis(certificate) ?? Infinity);
  return Math.min(...deadlines);
}
