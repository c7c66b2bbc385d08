/** Thrown to abort an evaluation that needs a result which has not been fetched yet. */
class MissingResult {
  readonly fetch: () => Promise<void>;
  constructor(fetch: () => Promise<void>) {
    this.fetch = fetch;
  }
}

/**
 * Lets synchronous code use asynchronous lookups. When the code needs a result that is not cached, it is
 * aborted, the result is fetched, and the code runs again. The code must therefore have no side effects, and
 * should make few lookups.
 */
export class DeferredLookups<Query, Value> {
  readonly #find: (query: Query) => Promise<Value>;
  readonly #results = new Map<string, Value>();

  /** If `find` rejects, `settled` rejects with the same error. */
  constructor(find: (query: Query) => Promise<Value>) {
    this.#find = find;
  }

  /**
   * Returns the result for a query. Queries with equal JSON share a result. Call it only within `settled`.
   */
  readonly lookUp = (query: Query): Value => {
    const key = JSON.stringify(query);
    if (!this.#results.has(key)) {
      throw new MissingResult(async () => void this.#results.set(key, await this.#find(query)));
    }
    return this.#results.get(key) as Value;
  };

  /** Runs `evaluate` until all of its lookups are resolved, and returns its result. */
  async settled<T>(evaluate: () => T | Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await evaluate();
      } catch (error) {
        if (!(error instanceof MissingResult)) throw error;
        await error.fetch();
      }
    }
  }
}
