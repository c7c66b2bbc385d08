/** Checkers that apply to every component, whatever its job. */

import type { ClusterState } from '../../cluster/cluster-state.ts';
import type { FactType, Observation } from '../../cluster/observations.ts';
import { FactChecker } from './store/fact-checker.ts';

/** The messages of V8's errors for mistakes in a program. */
const programmingError =
  /(Type|Reference|Assertion)Error|Cannot (read|set) properties|Cannot (assign to read only|add|delete) property|is not (a function|iterable|defined)$/;

export class NoSwallowedError extends FactChecker {
  readonly name = 'no-swallowed-error';
  readonly factTypes: readonly FactType[] = ['logged'];

  protected check({ line: { host, message, fields } }: Observation & { type: 'logged' }): string | undefined {
    this.exercised = true;
    const error = Object.values(fields).find((one) => typeof one === 'string' && programmingError.test(one));
    return error === undefined ? undefined : `${host} logged ${message}: ${error}`;
  }
}

const callsMax = 400;
const windowMillis = 10_000;

/** Detects the loops that store nothing, which `no-hot-loop` cannot observe. */
export class NoRepeatedCalls extends FactChecker {
  readonly name = 'no-repeated-calls';
  readonly factTypes: readonly FactType[] = ['request-ended'];
  /** By call, its count in this window, and the most commands that its sender was serving at one of them. */
  readonly #counts = new Map<string, { readonly count: number; readonly commands: number }>();
  #windowEndMillis = 0;

  protected check(
    fact: Observation & { type: 'request-ended' },
    { exemptions }: ClusterState,
  ): string | undefined {
    if (fact.guest !== undefined || !fact.user.startsWith('system:')) return undefined;
    this.exercised = true;
    if (fact.atMillis >= this.#windowEndMillis) {
      this.#counts.clear();
      this.#windowEndMillis = fact.atMillis + windowMillis;
    }
    const call = `${fact.method} ${fact.path} by ${fact.user} on ${fact.host}`;
    const before = this.#counts.get(call) ?? { count: 0, commands: 0 };
    const [count, commands] = [before.count + 1, Math.max(before.commands, fact.commands ?? 0)];
    this.#counts.set(call, { count, commands });
    if (count <= callsMax) return undefined;
    const isExempt = exemptions.grant('exempt-concurrent-commands', call, count <= callsMax * commands);
    return isExempt ? undefined : `${count} calls within ${windowMillis} ms: ${call}`;
  }
}
