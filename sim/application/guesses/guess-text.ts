/** Describes the guesses in a report, and as a behaviours file. */

import { formatYaml } from '../../../src/api/yaml/format.ts';
import type { Behaviour, Dependency } from '../../cluster/containers/behaviour.ts';
import { heapFillTime } from '../../cluster/containers/infer-behaviour.ts';
import type { Workload } from '../../manifests/workloads.ts';
import { guessesMax } from '../../cluster/traffic/resolve-calls.ts';
import { placeholderValue } from '../../manifests/placeholders.ts';
import type { Assumption } from '../assumptions.ts';
import type { ContainerFacts } from '../container-facts.ts';
import { selectorOf, subjectOf, type Trait } from './trait.ts';

/** Returns the line of a behaviours file that states the trait. */
export function lineOf(trait: Trait): string {
  return entryLine({ ...selectorOf(trait), ...trait.statement });
}

function entryLine(entry: Behaviour): string {
  return formatYaml([entry], { isInline: (depth) => depth > 0 }).trimEnd();
}

export function guessText(trait: Trait): string {
  return `${subjectOf(trait)} ${claimOf(trait.statement)}, because ${trait.evidence}`;
}

function claimOf({
  'depends-on': dependencies,
  memory,
  exit,
  start,
  stop,
  port,
  quorum,
  metrics,
}: Trait['statement']): string {
  if (dependencies !== undefined)
    return `needs ${dependencies.map(dependencyText).join(', ') || 'no Service'}`;
  if (memory !== undefined) return `uses all its configured heap after ${heapFillTime}`;
  if (exit !== undefined) return exit === 'never' ? 'does not exit by itself' : 'exits';
  if (start !== undefined) return `may take ${start} to start`;
  if (stop !== undefined) return `keeps serving for ${stop} when it is stopped`;
  if (port !== undefined) return `listens on ${[port].flat().join(', ') || 'no port'}`;
  if (quorum !== undefined) return `needs a quorum of ${quorum} pods`;
  return metrics === undefined
    ? 'cannot run two pods at once'
    : `serves only metrics on ${metrics.join(', ')}`;
}

function dependencyText(dependency: Dependency): string {
  if ('dns' in dependency) return 'DNS';
  if ('container' in dependency) return `its container ${dependency.container}`;
  const uses = { start: ' to start', readiness: ' to be ready', requests: '', nothing: ' for nothing' };
  return dependency.service + uses[dependency.for ?? 'start'];
}

/** Quorums are left out, because the report lists them for each Service. */
export function guessAssumptions(traits: readonly Trait[]): readonly Assumption[] {
  return traits
    .filter(
      ({ basis, statement }) =>
        basis === 'inferred' && !('quorum' in statement) && statement['depends-on']?.length !== 0,
    )
    .map((trait) => ({
      topic: 'depends-on' in trait.statement ? 'dependency' : 'container',
      text: `${guessText(trait).replace(/^container /, 'Container ')}${trait.inRuns === undefined ? '' : '; the runs do not apply that'}.`,
    }));
}

/** Lists the references for which no run sends a request, and the stated dependencies that have no address. */
export function unusedReferences(facts: ContainerFacts): readonly Assumption[] {
  const { workload, container, references, localReferences, calls, localCalls, stated } = facts;
  const reasons = new Map<string, string>();
  const add = (
    target: string,
    source: string | undefined,
    reason = stated['depends-on'] === undefined
      ? `at most ${guessesMax} dependencies are guessed`
      : 'its depends-on does not list it',
  ): void => {
    if (!reasons.has(target)) reasons.set(target, `${target} (${source}), because ${reason}`);
  };
  for (const { service, namespace, source, ignored, isExternal } of references)
    if (
      namespace !== undefined &&
      service !== placeholderValue &&
      !calls.some((one) => one.service === service)
    )
      add(
        service,
        source,
        isExternal === true ? `the manifests have no such Service in ${namespace}` : ignored,
      );
  for (const { callee, source, ignored } of localReferences)
    if (!localCalls.some((one) => one.callee === callee))
      add(`its container ${callee.name}`, source, ignored);
  for (const one of stated['depends-on'] ?? [])
    if ('service' in one && !calls.some(({ service }) => service === one.service))
      add(one.service, 'depends-on', 'no setting has its address');
  return [...reasons.values()].map((text) => ({
    topic: 'reference',
    text: `Container ${container.name} of ${subjectOf({ workload })} does not need ${text}.`,
  }));
}

interface Guesses {
  readonly traits: readonly Trait[];
  readonly workloads: readonly Workload[];
  readonly assumptions: readonly Assumption[];
}

/** Returns a behaviours file with the `stated` entries and the guesses. */
export function behavioursText(
  { traits, workloads, assumptions }: Guesses,
  stated: readonly Behaviour[],
): string {
  const comment = (text: string): string => `# ${text.replaceAll(/\s/g, ' ')}`;
  const guesses = traits
    .filter(({ basis, workload }) => basis === 'inferred' && workloads.includes(workload))
    .map((trait) => `\n${comment(`Guess: ${guessText(trait)}.`)}\n${lineOf(trait)}`);
  const entries = [...stated.map(entryLine), ...new Set(guesses.toSorted())];
  const notes = assumptions.flatMap(({ topic, text }) => (topic === 'reference' ? comment(text) : []));
  return [
    '# `drydock sim test --behaviours` takes each entry as a fact. Correct it, or delete it to keep it a guess.',
    ...(entries.length === 0 ? ['[]'] : entries),
    ...(notes.length === 0 ? [] : ['', ...notes.toSorted()]),
    '',
  ].join('\n');
}
