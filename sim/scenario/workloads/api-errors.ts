import { ApiError } from '../../../src/api/meta/status.ts';
import { NetworkError } from '../../../src/platform/errors.ts';

/** Runs `act`, ignoring the API and network errors that are expected under faults. */
export async function ignoreExpectedErrors(act: () => Promise<unknown>): Promise<void> {
  try {
    await act();
  } catch (error) {
    if (!(error instanceof ApiError || error instanceof NetworkError)) throw error;
  }
}
