import { ApiError, isApiError } from '../../api/meta/status.ts';
import { localPathProvisioner } from '../../api/storage/binding.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { storageClasses } from '../../client/resources.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';

const name = 'local-path';
const retryMillis = 2000;

/**
 * Deletes the StorageClass that a start without `--disable local-storage` has created. Its volumes remain, and so does
 * a class of that name with another provisioner.
 */
export async function removeLocalPathClass(
  { clock, logger }: Platform,
  client: ApiClient,
  signal: AbortSignal,
): Promise<void> {
  const classes = client.resource(storageClasses);
  do {
    try {
      const { provisioner, metadata } = await classes.get(name);
      if (provisioner !== localPathProvisioner) return;
      await classes.delete(name, { uid: metadata.uid! });
      return logger.info('deleted the StorageClass, because local-storage is disabled', { name });
    } catch (error) {
      if (isApiError(error, 'NotFound')) return;
      if (!(error instanceof ApiError || error instanceof NetworkError)) throw error;
    }
  } while (await clock.sleep(retryMillis, signal));
}
