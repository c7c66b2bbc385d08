import { ApiError } from '../api/meta/status.ts';
import { NetworkError } from '../platform/errors.ts';

/** Reports whether `error` is an expected request failure, as opposed to a bug. */
export function isRequestError(error: unknown): error is ApiError | NetworkError {
  return error instanceof ApiError || error instanceof NetworkError;
}
