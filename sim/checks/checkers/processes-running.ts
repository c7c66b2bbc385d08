import { FinalState } from './final-state.ts';

/**
 * Checks the number of container processes on the agents at the end, which detects processes that outlive
 * their pods.
 */
export class ProcessesRunning extends FinalState {
  override readonly name = 'processes-running';
  readonly #expected: number;
  readonly #running: () => number;

  constructor(options: { readonly count: number }, running: () => number) {
    super();
    this.#expected = options.count;
    this.#running = running;
  }

  protected override difference(): string | undefined {
    const running = this.#running();
    if (running === this.#expected) return undefined;
    return `${running} container processes are running on the agents, expected ${this.#expected}`;
  }
}
