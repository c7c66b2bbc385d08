import { ApiError } from '../../src/api/meta/status.ts';
import { NetworkError } from '../../src/platform/errors.ts';
import { ScenarioError } from './action.ts';

const attemptsMax = 300;
const retryMillis = 200;

export interface Sleeper {
  sleep(millis: number): Promise<unknown>;
}

/**
 * Retries an API call until it succeeds. Throws ScenarioError if the request is invalid or attempts run out.
 */
export async function retry<T>(operation: string, sleeper: Sleeper, attempt: () => Promise<T>): Promise<T> {
  for (let count = 1; ; count++) {
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof NetworkError || error instanceof ApiError)) throw error;
      if (error instanceof ApiError && isFinal(error)) {
        throw new ScenarioError(`${operation} was rejected: ${error.message}`, { cause: error });
      }
      if (count === attemptsMax) {
        throw new ScenarioError(`${operation} failed ${count} times: ${error.message}`, {
          cause: error,
        });
      }
      await sleeper.sleep(retryMillis);
    }
  }
}

function isFinal(error: ApiError): boolean {
  return error.code === 400 || error.code === 422;
}
