import { listOf, mapOf, textOf } from '../../../src/api/formats/json.ts';
import type { Container } from '../../../src/api/types/pod.ts';
import type { BehaviourEvent } from '../../cluster/containers/behaviour-effects.ts';
import type { Behaviour } from '../../cluster/containers/behaviour.ts';
import type { Host } from '../../engine/host.ts';
import type { ItemEffect } from '../effects.ts';
import type { Scenario, Step } from '../scenario.ts';
import { inlineYaml, inOrder, namesText, type ChainLink } from './link.ts';
import type { Author } from './object-symptoms.ts';
import { Redaction } from '../../manifests/redaction.ts';

/** The chain of a long timeline has only this many of its first and last faults. */
const faultsShown = { first: 3, last: 5 };

/** Records when the steps and behaviours of a scenario acted. Each acts once, so the file bounds its size. */
export class FaultLog {
  readonly #scenario: Scenario;
  readonly #behaviours: ChainLink[] = [];
  readonly #steps: { readonly step: Step; readonly atMillis: number; hosts?: readonly string[] }[] = [];

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
  }

  stepStarted(atMillis: number, step: Step): void {
    this.#steps.push({ step, atMillis });
  }

  stepCompleted(action: string, hosts: readonly Host[]): void {
    const started = this.#steps.findLast(({ step }) => step.action.name === action);
    if (started !== undefined) started.hosts ??= hosts.map(({ name }) => name);
  }

  /** Returns the author of a request that the operator sends now. It is certain only while one step runs. */
  get author(): Author {
    const running = this.#steps.filter(({ hosts }) => hosts === undefined).map(({ step }) => step);
    const { actions } = this.#scenario.extensions;
    // Only an extension's action writes what its step does not state, and may continue after the step.
    const candidates =
      running.length > 0
        ? running
        : this.#steps.map(({ step }) => step).filter(({ action }) => actions.includes(action));
    const [step] = candidates;
    return {
      name: candidates.length === 1 ? `the step ${step!.action.name} on line ${step!.line}` : 'a step',
      isListed: !candidates.some(({ action }) => actions.includes(action)),
    };
  }

  hasStepAt(millis: number): boolean {
    return this.#steps.some(({ atMillis }) => atMillis === millis);
  }

  /** Returns whether the event is a fault. */
  behaviourActed(
    atMillis: number,
    behaviour: Behaviour,
    [key, part, used]: BehaviourEvent,
    { name }: Container,
  ): boolean {
    if (key === 'serve') return false;
    const whole = used === undefined ? behaviour[key] : behaviour.uses![used];
    const value =
      key === 'exit' ? whole : key === 'fail' ? { [part]: mapOf(whole)[part] } : listOf(whole)[part];
    const { at, after } = mapOf(value);
    // The usage with which a container starts is not a fault.
    if (typeof part === 'number' && (at ?? after) === undefined) return false;
    const text = `${used ?? key}: ${inlineYaml(value)} (in container ${name})`;
    this.#behaviours.push({ atMillis, kind: 'behaviour', text });
    return true;
  }

  links(violatedMillis: number, stepEffects: readonly ItemEffect[]): readonly ChainLink[] {
    const steps = this.#steps.map(({ step, atMillis, hosts = [] }): ChainLink => {
      const text = stepText(step);
      const reason = stepEffects[this.#scenario.timeline.indexOf(step)]?.reason;
      const place = hosts.every((host) => text.includes(host)) ? '' : `on ${namesText(hosts)}`;
      const notes = [place, reason].filter(Boolean).join('; ');
      return { atMillis, kind: 'step', text: notes === '' ? text : `${text} (${notes})` };
    });
    const links = inOrder([...steps, ...this.#behaviours], violatedMillis);
    const omitted = links.slice(faultsShown.first, -faultsShown.last);
    if (omitted.length < 2) return links;
    return links.toSpliced(faultsShown.first, omitted.length, {
      atMillis: omitted[0]!.atMillis,
      kind: 'step',
      text: `${omitted.length} more steps or behaviours`,
      untilMillis: omitted.at(-1)!.atMillis,
    });
  }
}

/** Returns a step as it was written, but only the kind and name of an object. */
function stepText({ action, written }: Step): string {
  const { kind, metadata } = mapOf(written);
  const name = textOf(mapOf(metadata)['name']);
  return `${action.name}: ${name === '' ? inlineYaml(new Redaction(action.schema).data(written)) : `${textOf(kind)} ${name}`}`;
}
