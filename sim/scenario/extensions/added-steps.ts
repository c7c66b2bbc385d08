/**
 * Validates the steps that extensions add during a run, by parsing the scenario again with the step at the end of its
 * timeline. A step thus gets the errors and gaps that it would get in the file, and the scenario itself never changes.
 */

import { callAs } from '../../engine/core/user-code.ts';
import { nodeNameOf } from '../../cluster/node-groups.ts';
import { join } from '../actions/join.ts';
import { impliedCheckers } from '../implied-checkers.ts';
import type { Scenario, Step } from '../scenario.ts';
import type { GapSet } from '../../manifests/gap.ts';

const withoutPlace = (text: string): string => text.replace(/^.*?:\d+: (timeline\[\d+\][. ])?/, '');

export class AddedSteps {
  readonly #scenario: Scenario;
  readonly #gaps: GapSet;
  /** The earlier steps that decide whether a later one is valid. */
  readonly #written: object[] = [];
  /** The agents with `joined: false` that no step has joined, and no step of the file will. */
  readonly spares: Set<string>;

  constructor(scenario: Scenario, gaps: GapSet) {
    this.#scenario = scenario;
    this.#gaps = gaps;
    const waiting = scenario.cluster.nodes.flatMap((node, i) =>
      node.joined === false ? nodeNameOf(node, i) : [],
    );
    this.spares = new Set(waiting);
    for (const step of scenario.timeline) this.#noteJoin(step);
  }

  /** Returns the step, which the report attributes to `line`. @throws Error if it is invalid */
  read(action: string, value: unknown, line: number): Step {
    const scenario = this.#scenario;
    const written = { [action]: value, at: '+0s' };
    const parsed = callAs(undefined, () => scenario.withSteps([...this.#written, written]));
    if (!parsed.ok) throw new Error(`invalid step: ${parsed.error.map(withoutPlace).join('; ')}`);
    const step = { ...parsed.value.timeline.at(-1)!, line };
    const location = `${scenario.file}:${line}`;
    const known = new Set(scenario.gaps.map(({ id }) => id));
    for (const gap of parsed.value.gaps)
      if (!known.has(gap.id)) this.#gaps.add({ ...gap, text: `${location}: ${withoutPlace(gap.text)}` });
    const { checker } = step.action.touches(value);
    if (checker !== undefined && ![...impliedCheckers(scenario), ...scenario.expect.always].includes(checker))
      this.#gaps.add({
        location,
        subject: `nothing checks the \`${action}\` of an extension`,
        remedy: `add ${checker} to expect.always`,
      });
    if (this.#noteJoin(step) || step.action.targets(step.value).writes === 'manifests')
      this.#written.push(written);
    return step;
  }

  #noteJoin({ action, written }: Step): boolean {
    if (action === join) this.spares.delete(written as string);
    return action === join;
  }
}
