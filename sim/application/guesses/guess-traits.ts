/** The step that decides all guesses. */

import type { Service } from '../../../src/api/types/service.ts';
import { appliedEntries, workloadKeys, type Behaviour } from '../../cluster/containers/behaviour.ts';
import { daemonExit, excessHeap, promptExit } from '../../cluster/containers/infer-behaviour.ts';
import { selects } from '../../cluster/containers/pod-ports.ts';
import { repeatsReadinessProbe } from '../../cluster/containers/probe-targets.ts';
import type { Manifest } from '../../manifests/manifest.ts';
import { serviceKey } from '../../cluster/traffic/endpoint-index.ts';
import { guessDependencies } from '../../cluster/traffic/resolve-calls.ts';
import type { TestSettings } from '../application.ts';
import { podOf, servicesIn, type ContainerFacts } from '../container-facts.ts';
import { isNamed } from '../select-services.ts';
import { guessPorts } from './ports.ts';
import { fatalStartOf } from './probes.ts';
import { guessStopDelay } from './stop-delay.ts';
import { selectorOf, type Trait } from './trait.ts';
import { workloadTraits } from './workload-traits.ts';

/** `previous` has the containers of the version from which a rollout starts. */
export function guessTraits(
  manifests: readonly Manifest[],
  containers: readonly ContainerFacts[],
  previous: readonly ContainerFacts[],
  quorums: TestSettings['quorums'],
): readonly Trait[] {
  const services = servicesIn(manifests);
  const flagged = services.filter((one) => quorums.some(({ service }) => isNamed(serviceKey(one), service)));
  const isReplacedByFlag = ({ workload, statement }: Trait): boolean =>
    'quorum' in statement && flagged.some((one) => selects(one, podOf(workload)));
  const all = [...containers, ...previous];
  const versions = Map.groupBy(all, (one) => `${podOf(one.workload).workload} ${one.container.name}`);
  return [
    ...[...new Set(containers.map(({ workload }) => workload))]
      .flatMap((one) => workloadTraits(one, containers, manifests))
      .filter((one) => !isReplacedByFlag(one)),
    ...[...versions.values()].flatMap((one) => containerTraits(one, all, services)),
  ];
}

/** An entry cannot select a version, so the guesses cover all `versions` of a container, of which the newest is first. */
function containerTraits(
  versions: readonly ContainerFacts[],
  all: readonly ContainerFacts[],
  services: readonly Service[],
): readonly Trait[] {
  const { workload, container, stated } = versions[0]!;
  const references = versions.flatMap((one) => one.references);
  const localReferences = versions.flatMap((one) => one.localReferences);
  const dependencies = guessDependencies({ references, localReferences });
  const sources = [...new Set(dependencies.map(({ source }) => source))];
  const [heap] = versions.flatMap((one) => excessHeap(one.workload, one.container, one.settings) ?? []);
  const daemon = daemonExit(
    workload,
    container,
    (other) => all.find((one) => one.container === other)!.settings,
  );
  const delay = versions.map(guessStopDelay).reduce((a, b) => a && b && (b.millis < a.millis ? b : a));
  const start = fatalStartOf(versions[0]!);
  const isShallow =
    repeatsReadinessProbe(container, 'liveness') && references.some((one) => one.for === 'requests');
  const caveat = isShallow ? '; the request that both probes send is assumed to check no dependency' : '';
  const guesses: readonly (Pick<Trait, 'statement' | 'evidence' | 'inRuns'> | undefined)[] = [
    (references[0] ?? localReferences[0]) && {
      statement: { 'depends-on': dependencies.map(({ dependency }) => dependency) },
      evidence:
        sources.length === 0
          ? 'no setting has an address that it needs'
          : `there is an address in ${sources.join(', ')}${caveat}`,
    },
    heap && {
      statement: { memory: 'heap' },
      evidence: `${heap.source} allows a heap that exceeds the memory limit`,
      inRuns: { memory: '1Mi' },
    },
    start && {
      statement: { start: `${start.seconds}s` },
      evidence: 'its readiness probe waits that long',
      inRuns: {},
    },
    daemon && {
      statement: { exit: daemon.exit },
      evidence: daemon.evidence,
      ...(workload.manifest.hook && { inRuns: { exit: promptExit } }),
    },
    delay && { statement: { stop: `${delay.millis / 1000}s` }, evidence: delay.evidence },
    guessPorts(versions[0]!, all, services),
  ];
  return guesses.flatMap((guess) =>
    guess === undefined || Object.keys(guess.statement).some((key) => key in stated)
      ? []
      : { ...guess, workload, container: container.name, basis: 'inferred' },
  );
}

/** Leaves out the entries that apply only to the previous version, because a scenario without it rejects them. */
export function currentBehaviours(
  stated: readonly Behaviour[],
  containers: readonly ContainerFacts[],
  previous: readonly ContainerFacts[],
): readonly Behaviour[] {
  const [current, old] = [containers, previous].map(
    (all) =>
      new Set(all.flatMap(({ workload, container }) => appliedEntries(stated, podOf(workload), container))),
  );
  return stated.filter((one) => current!.has(one) || !old!.has(one));
}

/** Returns the behaviours of a run: what the user states, and one entry with the guesses about each container. */
export function scenarioBehaviours(
  stated: readonly Behaviour[],
  traits: readonly Trait[],
): readonly Behaviour[] {
  const entries = new Map<string, Behaviour>();
  for (const trait of traits) {
    const statement = trait.inRuns ?? trait.statement;
    if (trait.container === undefined || Object.keys(statement).length === 0) continue;
    const key = JSON.stringify(selectorOf(trait));
    const { guessed = [], ...entry } = entries.get(key) ?? selectorOf(trait);
    entries.set(key, {
      ...entry,
      ...statement,
      guessed: [...guessed, ...Object.keys(statement)],
    });
  }
  const isForRuns = ([key]: readonly [string, unknown]): boolean => !workloadKeys.some((one) => one === key);
  return [
    // The test itself checks the images of measured entries, so the runs do not look for their archives.
    ...stated.map(({ measured, ...one }) => ({
      ...Object.fromEntries(Object.entries(one).filter(isForRuns)),
      ...(measured && { measured: { image: measured.image, digest: measured.digest } }),
    })),
    ...entries.values(),
  ];
}
