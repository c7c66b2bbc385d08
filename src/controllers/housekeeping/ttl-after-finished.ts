import { isApiError } from '../../api/meta/status.ts';
import { parseTime } from '../../api/formats/time.ts';
import type { Job } from '../../api/types/batch.ts';
import { jobs } from '../../client/resources.ts';
import type { Controller } from '../controller.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { enqueueFrom } from '../triggers.ts';

const workers = 5;

/** Deletes finished Jobs and their pods once `ttlSecondsAfterFinished` has passed. */
export const ttlAfterFinished: Controller = reconcilingController(
  'ttl-after-finished-controller',
  workers,
  ({ informers, client, platform }, queue) => {
    const lister = enqueueFrom(informers.get(jobs), queue);
    return async (key) => {
      const job = lister.get(key);
      const dueMillis = job === undefined ? undefined : expiryOf(job);
      if (job === undefined || dueMillis === undefined) return;
      const remainingMillis = dueMillis - platform.clock.wallMillis();
      if (remainingMillis > 0) return queue.addAfter(key, remainingMillis);
      const { name, namespace = '', uid, resourceVersion } = job.metadata;
      try {
        // The precondition fails if the TTL has been changed in the meantime.
        const options = { namespace, uid, resourceVersion, propagationPolicy: 'Foreground' as const };
        await client.resource(jobs).delete(name, options);
      } catch (error) {
        if (!isApiError(error, 'NotFound')) throw error;
      }
    };
  },
);

/** Returns the wall-clock time at which the Job expires, or undefined if it does not. */
function expiryOf({ spec, status, metadata }: Job): number | undefined {
  if (spec.ttlSecondsAfterFinished === undefined || metadata.deletionTimestamp !== undefined)
    return undefined;
  const end = status?.conditions?.find(
    ({ type, status: is }) => (type === 'Complete' || type === 'Failed') && is === 'True',
  );
  const endMillis = parseTime(end?.lastTransitionTime ?? '');
  return endMillis === undefined ? undefined : endMillis + spec.ttlSecondsAfterFinished * 1000;
}
