/**
 * Combines concurrent requests into batches, for work with a high fixed cost. One batch runs at a time, and
 * requests that arrive meanwhile form the next one, so a lone request never waits.
 */
export class Batcher<Request, Response> {
  readonly #sizeMax: number;
  readonly #runBatch: (requests: readonly Request[]) => Promise<readonly Response[]>;
  readonly #waiting: { readonly request: Request; readonly response: PromiseWithResolvers<Response> }[] = [];
  #isRunning = false;

  /** `runBatch` returns one response per request, in order. If it throws, all requests of the batch fail. */
  constructor(sizeMax: number, runBatch: (requests: readonly Request[]) => Promise<readonly Response[]>) {
    this.#sizeMax = sizeMax;
    this.#runBatch = runBatch;
  }

  run(request: Request): Promise<Response> {
    const response = Promise.withResolvers<Response>();
    this.#waiting.push({ request, response });
    if (!this.#isRunning) void this.#drain();
    return response.promise;
  }

  async #drain(): Promise<void> {
    this.#isRunning = true;
    while (this.#waiting.length > 0) {
      const batch = this.#waiting.splice(0, this.#sizeMax);
      try {
        const responses = await this.#runBatch(batch.map(({ request }) => request));
        for (const [i, { response }] of batch.entries()) response.resolve(responses[i]!);
      } catch (error) {
        for (const { response } of batch) response.reject(error);
      }
    }
    this.#isRunning = false;
  }
}
