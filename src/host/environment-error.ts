import { ApiError } from '../api/meta/status.ts';
import { DataDirectoryError } from '../etcd/storage/data-directory.ts';
import { DiskError, NetworkError, ProcessError } from '../platform/errors.ts';
import { WalError } from '../wal/errors.ts';

/**
 * Whether `error` is a refusal by the environment (a disk, a port, a damaged file, an API server): its message is a sentence for
 * whoever runs drydock. Everything else is a bug, and bugs show their stack.
 */
export function isEnvironmentError(error: unknown): error is Error {
  return [ApiError, DiskError, NetworkError, ProcessError, WalError, DataDirectoryError].some(
    (kind) => error instanceof kind,
  );
}
