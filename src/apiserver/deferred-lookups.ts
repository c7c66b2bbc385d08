/** Thrown to abort an evaluation that needs a result which has not been fetched yet. */
class Unanswered {
  readonly answer: () => Promise<void>;
  constructor(answer: () => Promise<void>) {
    this.answer = answer;
  }
}

/**
 * Lets synchronous code use asynchronous lookups. When the code needs a result that is not cached, it is
 * aborted, the result is fetched, and the code runs again. The code must therefore have no side effects, and
 * should make few lookups.
 */
export class Answers<Question, Answer> {
  readonly #find: (question: Question) => Promise<Answer>;
  readonly #known = new Map<string, Answer>();

  /** If `find` rejects, `settled` rejects with the same error. */
  constructor(find: (question: Question) => Promise<Answer>) {
    this.#find = find;
  }

  /**
   * Returns the result for a query. Queries with equal JSON share a result. Call it only within `settled`.
   */
  readonly ask = (question: Question): Answer => {
    const key = JSON.stringify(question);
    if (!this.#known.has(key)) {
      throw new Unanswered(async () => void this.#known.set(key, await this.#find(question)));
    }
    return this.#known.get(key) as Answer;
  };

  /** Runs `evaluate` until all of its lookups are resolved, and returns its result. */
  async settled<T>(evaluate: () => T): Promise<T> {
    for (;;) {
      try {
        return evaluate();
      } catch (error) {
        if (!(error instanceof Unanswered)) throw error;
        await error.answer();
      }
    }
  }
}
