import { ApiError } from '../../../src/api/meta/status.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import { Denial, ScenarioError } from '../input/scenario-error.ts';
import type { Task } from './task.ts';

/** The limit for a caller without a task, and so without a timeout. */
const attemptsMax = 300;
const retryMillis = 200;
/** How often a request is sent if an object that it needs is missing, which may be due to a stale cache. */
const missingAttemptsMax = 10;

export interface Sleeper {
  sleep(millis: number): Promise<unknown>;
  readonly task?: Task;
}

/**
 * Retries an API call until it succeeds.
 *
 * @throws ScenarioError if the API server rejects the request, or the task times out
 */
export async function retry<T>(operation: string, sleeper: Sleeper, attempt: () => Promise<T>): Promise<T> {
  const { task } = sleeper;
  let missing = 0;
  for (let count = 1; ; count++) {
    try {
      const result = await attempt();
      if (task !== undefined) task.isFailing = false;
      return result;
    } catch (error) {
      if (!(error instanceof NetworkError || error instanceof ApiError)) throw error;
      const failure = error instanceof ApiError ? classify(error) : 'unavailable';
      if (failure === 'rejected' || (failure === 'missing' && ++missing === missingAttemptsMax)) {
        const Rejection = failure === 'rejected' && isDenial(error) ? Denial : ScenarioError;
        throw new Rejection(`${operation} was rejected: ${error.message}`, { cause: error });
      }
      if (task?.isOverdue ?? count === attemptsMax) {
        const limit = task === undefined ? `${count} times` : `for ${task.timeoutMillis / 1000}s`;
        throw new ScenarioError(`${operation} failed ${limit}: ${error.message}`, { cause: error });
      }
      if (task !== undefined) task.isFailing = failure === 'unavailable';
      await sleeper.sleep(retryMillis);
    }
  }
}

/**
 * Polls until `obstacle` returns undefined. Later operations may start in the meantime.
 *
 * @throws ScenarioError with the last obstacle if the task times out
 */
export async function waitUntil(
  sleeper: Required<Sleeper>,
  intervalMillis: number,
  obstacle: () => Promise<string | undefined>,
  Timeout = ScenarioError,
): Promise<void> {
  const { task } = sleeper;
  for (let found = await obstacle(); found !== undefined; found = await obstacle()) {
    if (task.isOverdue) throw new Timeout(`timed out after ${task.timeoutMillis / 1000}s: ${found}`);
    task.release();
    await sleeper.sleep(intervalMillis);
  }
}

/** Admission fails with these messages until a controller has done its work. */
const awaitsController = /serviceaccount "default" not found|status unknown for quota|is being terminated/;
/** The API server reports these mistakes of the client with status 500. */
const invalidRequest = /failed to create typed patch object|more than one PodDisruptionBudget/;

/** An admission policy chooses its own status, and an immutable object responds with 422. */
function isDenial(error: Error): boolean {
  return (
    (error instanceof ApiError && error.code === 403) ||
    /denied (the )?request|: Forbidden: /.test(error.message)
  );
}

function classify({ code, message }: ApiError): 'rejected' | 'missing' | 'busy' | 'unavailable' {
  if (code === 409 || code === 429 || awaitsController.test(message)) return 'busy';
  if (code >= 500) return invalidRequest.test(message) ? 'rejected' : 'unavailable';
  if (code === 401 || code === 408 || code === 410) return 'unavailable';
  return code === 404 || (code === 403 && /not found|was found/.test(message)) ? 'missing' : 'rejected';
}
