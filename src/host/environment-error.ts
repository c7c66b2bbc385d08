import { ApiError } from '../api/meta/status.ts';
import { DataDirectoryError } from '../etcd/storage/data-directory.ts';
import { DiskError, NetworkError, ProcessError } from '../platform/errors.ts';
import { WalError } from '../wal/errors.ts';

/**
 * Reports whether `error` comes from the environment, such as a disk, a port, a corrupt file or an API
 * server. The message of such an error is meant for the user. Any other error is a bug, and is printed with
 * its stack.
 */
export function isEnvironmentError(error: unknown): error is Error {
  return [ApiError, DiskError, NetworkError, ProcessError, WalError, DataDirectoryError].some(
    (kind) => error instanceof kind,
  );
}
