import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { ResourceRef } from '../../../src/client/api-client.ts';
import type { ApiRequest } from '../../cluster/api-request.ts';
import { isKind } from '../../cluster/cluster-state.ts';
import { isFromActor } from '../checkers/control-plane-users.ts';
import { WorkloadChecker, type Problem, type Write } from '../checkers/workloads/workload-checker.ts';
import { declareRule, type SharedRule } from './rule.ts';

/** A rule on each stored write of its actors. It does not apply to guests. */
export interface WriteRule<T extends ApiObject = ApiObject> extends SharedRule {
  /** The kind and the verbs default to all. */
  readonly ref?: ResourceRef<T>;
  readonly verbs?: readonly ApiRequest['verb'][];
  check(write: Write<T>): Problem;
}

export function defineWriteRule<T extends ApiObject>(rule: WriteRule<T>): WriteRule {
  return declareRule('Writes', rule);
}

export class WriteChecker extends WorkloadChecker {
  readonly name: string;
  readonly #rule: WriteRule;

  constructor(rule: WriteRule) {
    super();
    this.name = rule.name;
    this.#rule = rule;
  }

  protected check(write: Write): Problem {
    const { ref, verbs, of } = this.#rule;
    const { object, request } = write;
    if ((ref !== undefined && !isKind(object, ref)) || verbs?.includes(request.verb) === false)
      return undefined;
    if (!of.some((actor) => isFromActor(request, actor))) return undefined;
    this.exercised = true;
    return this.#rule.check(write);
  }
}
