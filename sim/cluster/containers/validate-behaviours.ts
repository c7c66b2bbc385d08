import { mapOf } from '../../../src/api/formats/json.ts';
import type { YamlPath } from '../../../src/api/yaml/node.ts';
import { allContainers } from '../../../src/api/pods/all-containers.ts';
import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import type { Container } from '../../../src/api/types/pod.ts';
import type { Service } from '../../../src/api/types/service.ts';
import { suggestion } from '../../../src/base/nearest.ts';
import { matchesGlob } from '../../../src/base/text.ts';
import { millisBounds, validateRange } from '../input/ranges.ts';
import type { Manifest } from '../../manifests/manifest.ts';
import { annotationsOf, labelsOf, podTemplateOf } from '../../manifests/pod-templates.ts';
import { validateLabels, type ScenarioScope } from '../input/scenario-scope.ts';
import type { Report } from '../input/schema.ts';
import {
  appliedEntries,
  findBehaviour,
  matchesImage,
  repositoryOf,
  selectorKeys,
  withoutSetting,
  workloadId,
  workloadKeys,
  type Behaviour,
  type ServiceDependency,
  type PodLike,
} from './behaviour.ts';
import { siblingsOf } from './pod-ports.ts';

/** How many of the scenario's containers an error lists. */
const listedMax = 8;
const durationKeys = new Set(['pull', 'start', 'ready', 'stop', 'at', 'after', 'for', 'wait', 'backoff']);

export interface Candidate {
  readonly pod: PodLike;
  readonly container: Container;
}

/**
 * Reports what the schema cannot: contradictions, and behaviours that can have no effect. `scope` must include
 * the objects of all steps. `reportUnused` gets the errors that depend on those objects or on other entries.
 */
export function validateBehaviours(
  behaviours: readonly Behaviour[],
  scope: ScenarioScope,
  report: Report,
  reportUnused = report,
): void {
  const { objects, catalog } = scope;
  const written = objects === undefined ? [] : catalog.versions.flatMap(containersOf);
  const pushed = catalog.pushes.flatMap(({ image, from }) =>
    written
      .filter((one) => hasRepository(one, image))
      .map(({ pod, container }) => ({
        pod: { ...pod, inputs: new Map([[container.name, { image: from, settings: [] }]]) },
        container,
      })),
  );
  const candidates = [...written, ...pushed];
  for (const [i, behaviour] of behaviours.entries()) {
    const path = ['behaviours', i];
    validateTimes({ ...behaviour, labels: {}, exec: [], http: [] }, path, report);
    if (behaviour.workload === undefined || (behaviour.container ?? behaviour.image) !== undefined)
      for (const key of workloadKeys.filter((one) => one in behaviour))
        report([...path, key], ' describes a whole workload; select it with `workload` only');
    for (const [j, dependency] of (behaviour['depends-on'] ?? []).entries()) {
      if ('timeout' in dependency && millisBounds(dependency.timeout!)[0] === 0)
        report([...path, 'depends-on', j, 'timeout'], ' is 0; use a positive duration');
      if ('backoff' in dependency && !('retries' in dependency))
        report([...path, 'depends-on', j, 'backoff'], ' has no effect; add `retries`');
    }
    // A guess or a measurement may concern a version or a hook that this scenario does not apply.
    if (
      objects === undefined ||
      !catalog.isComplete ||
      (behaviour.guessed ?? behaviour.measured) !== undefined
    )
      continue;
    for (const key of ['exec', 'http'].filter((one) => one in behaviour))
      reportUnused([...path, key], ' responds only to your own controllers, but there are none; remove it');
    const { labels = {} } = behaviour;
    const labelProblem = validateLabels({ labels }, scope);
    if (labelProblem !== undefined) {
      reportUnused([...path, 'labels'], `: ${labelProblem}`);
      continue;
    }
    // The labels are valid, so controllers add those that no template has.
    const declared = Object.entries(labels).filter(([key]) =>
      candidates.some(({ pod }) => key in (pod.metadata?.labels ?? {})),
    );
    const selector = { ...withoutSetting(behaviour), labels: Object.fromEntries(declared) };
    const matches = candidates.filter(({ pod, container }) => findBehaviour([selector], pod, container));
    if (matches.length === 0) {
      reportUnused(path, ` matches no container: ${describe(behaviour, candidates)}`);
      continue;
    }
    const earlier = behaviours.slice(0, i).filter((one) => 'workload' in one === 'workload' in behaviour);
    const applied = matches.map(({ pod, container }) => appliedEntries(earlier, pod, container));
    for (const key of isFallback(behaviour) ? [] : Object.keys(behaviour)) {
      const winners = applied.map((entries) => entries.find((one) => key in one));
      if (selectorKeys.some((one) => one === key) || winners.includes(undefined)) continue;
      const winner = `behaviours[${behaviours.indexOf(winners[0]!)}]`;
      reportUnused(
        [...path, key],
        ` never applies, because ${winner} sets it for the same containers; remove one, or put the more specific entry first`,
      );
    }
    for (const [j, dependency] of (behaviour['depends-on'] ?? []).entries()) {
      if ('dns' in dependency) continue;
      const problem =
        'service' in dependency
          ? validateDependency(dependency, matches, objects)
          : validateCallee(dependency.container, matches);
      if (problem !== undefined) reportUnused([...path, 'depends-on', j], `: ${problem}`);
    }
  }
}

/** A behaviour for all other containers is valid even if there are none. */
function isFallback({ image = '*', labels = {}, workload, container, setting }: Behaviour): boolean {
  return (
    image === '*' && (workload ?? container ?? setting) === undefined && Object.keys(labels).length === 0
  );
}

function validateTimes(value: unknown, path: YamlPath, report: Report): void {
  if (typeof value !== 'object' || value === null) return;
  if ('at' in value && 'after' in value)
    report(path, " sets both `at` (the time of the run) and `after` (the container's age); remove one");
  if ('until' in value && !('at' in value))
    report(
      [...path, 'until'],
      ' has no effect without `at`, because the failure begins again in each container; add `at`',
    );
  for (const [key, child] of Object.entries(value)) {
    const at = [...path, Array.isArray(value) ? Number(key) : key];
    const isDuration = durationKeys.has(key) || (key === 'cpu' && path.at(-1) === 'serve');
    const problem = isDuration ? validateRange(child, millisBounds) : undefined;
    if (problem !== undefined) report(at, ` ${problem}`);
    validateTimes(child, at, report);
  }
}

function validateCallee(name: string, callers: readonly Candidate[]): string | undefined {
  const names = callers.flatMap(({ pod, container }) => siblingsOf(pod, container).map((one) => one.name));
  return names.includes(name)
    ? undefined
    : `the pod runs no other container ${name}${suggestion(name, names)}`;
}

function validateDependency(
  { service: name, namespace, port, address }: ServiceDependency,
  clients: readonly Candidate[],
  objects: readonly NewObject<ApiObject>[],
): string | undefined {
  // An address that names no Service is a fault of the application, which the test reports.
  if (address !== undefined)
    return (namespace ?? port) === undefined
      ? undefined
      : 'a configured address has its own namespace and port; remove them, or `address`';
  const services = objects.filter(
    ({ kind, apiVersion }) => kind === 'Service' && apiVersion === 'v1',
  ) as Service[];
  const named = services.filter(({ metadata }) => metadata.name === name);
  if (named.length === 0) {
    const names = services.map(({ metadata }) => metadata.name);
    return `the scenario has no Service ${name}; add it to \`objects\`${suggestion(name, names)}`;
  }
  for (const wanted of namespace === undefined ? clients.map(({ pod }) => namespaceOf(pod)) : [namespace]) {
    const service = named.find((one) => namespaceOf(one) === wanted);
    if (service === undefined)
      return `there is no Service ${name} in the namespace ${wanted}; set \`namespace: ${namespaceOf(named[0]!)}\``;
    const ports = (service.spec?.ports ?? []).filter(({ protocol = 'TCP' }) => protocol === 'TCP');
    if (service.spec?.type === 'ExternalName' || ports.length === 0)
      return `Service ${name} has no TCP port in the cluster; depend on another Service`;
    if (port !== undefined && !ports.some((one) => one.port === port || one.name === port))
      return `Service ${name} has no TCP port ${port}; use ${ports.map((one) => one.port).join(', ')}`;
  }
  return undefined;
}

function describe({ image, workload }: Behaviour, candidates: readonly Candidate[]): string {
  if (candidates.length === 0) return 'the scenario has no pods; add one to `objects`';
  const ids = candidates.map(({ pod }) => pod.workload!);
  if (workload !== undefined && !ids.some((id) => matchesGlob(workload, id)))
    return `there is no workload ${workload}${suggestion(workload, ids)}`;
  const all = [...new Set(candidates.map(({ container }) => `${container.name} (image ${container.image})`))];
  const texts = all.slice(0, listedMax);
  const more = all.length > listedMax ? ` and ${all.length - listedMax} more` : '';
  const images = candidates.map(({ container }) => container.image);
  return `all its selectors must hold for one of ${texts.join(', ')}${more}${image === undefined ? '' : suggestion(image, images)}`;
}

export function hasRepository({ container }: Candidate, image: string): boolean {
  return matchesImage(repositoryOf(image), container.image ?? '');
}

export function containersOf(manifest: Manifest): readonly Candidate[] {
  const template = podTemplateOf(manifest);
  if (template === undefined || !Array.isArray(mapOf(template['spec'])['containers'])) return [];
  const metadata = {
    labels: labelsOf(template),
    annotations: annotationsOf(template),
    namespace: namespaceOf(manifest.object),
  };
  const pod = {
    metadata,
    workload: workloadId(manifest.object),
    spec: template['spec'] as unknown as PodLike['spec'],
  };
  return allContainers(pod.spec).map((container) => ({ pod, container }));
}

function namespaceOf({ metadata }: Pick<PodLike, 'metadata'>): string {
  return metadata?.namespace ?? 'default';
}
