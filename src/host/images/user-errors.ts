import { UserError } from '../../base/user-error.ts';
import { RuntimeError } from '../../kubelet/runtime/runtime.ts';
import { DiskError } from '../../platform/errors.ts';

/** Awaits `work`, converting a RuntimeError or DiskError to a UserError. */
export async function withUserErrors<T>(work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    const isExpected = error instanceof RuntimeError || error instanceof DiskError;
    throw isExpected ? new UserError(error.message, { cause: error }) : error;
  }
}
