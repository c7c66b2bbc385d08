import { isSidecar } from '../../../src/api/pods/all-containers.ts';
import type { ApiObject, NewObject, ObjectMeta } from '../../../src/api/types/meta.ts';
import type { Container, PodSpec } from '../../../src/api/types/pod.ts';
import { memoized } from '../../../src/base/memo.ts';
import { matchesGlob } from '../../../src/base/text.ts';
import type { RawPolicy } from '../load/request-policy.ts';
import type { Serve } from '../load/serve.ts';

export const probeKinds = ['startup', 'readiness', 'liveness'] as const;
export type ProbeKind = (typeof probeKinds)[number];

/** When something begins. Without either key, it begins when the container starts. */
export interface Onset {
  /** The virtual time of the run. */
  readonly at?: string;
  /** The time since the container started. */
  readonly after?: string;
}

/** A period during which something fails. Without `for`, it does not end. */
export interface FailurePeriod extends Onset {
  readonly for?: string;
  /** Limits a failure with `at` to the containers that are running at that time. */
  readonly until?: 'restart';
}

/** The use of a resource from its onset until the next step's. */
export interface UsageStep extends Onset {
  readonly use: string | number;
  /** How much the use grows from then on. */
  readonly 'per-second'?: string | number;
  /** Divides `use` evenly among the ready containers that follow this behaviour, as a load balancer would. */
  readonly shared?: boolean;
}

export type Usage = string | number | readonly UsageStep[];

/** A Service, another container of the pod, or DNS for hosts outside the manifests. */
export type Dependency = ServiceDependency | ContainerDependency | { readonly dns: true };

interface ContainerDependency {
  readonly container: string;
  /** Set if that container keeps serving after SIGTERM for as long as it is needed. */
  readonly drains?: boolean;
}

export const dependencyUses = ['start', 'readiness', 'requests', 'nothing'] as const;

export interface ServiceDependency extends RawPolicy {
  readonly service: string;
  /** Defaults to the pod's namespace. */
  readonly namespace?: string;
  /** The number or name of a port of the Service. Defaults to its first. */
  readonly port?: number | string;
  /** Instead of a response, the container needs this many of the Service's pods in DNS, once at its start. */
  readonly peers?: number;
  /** What fails without the Service. Each use includes the later ones. */
  readonly for?: (typeof dependencyUses)[number];
  /** The container calls the Service only if its settings name it, and takes the namespace and port from there. */
  readonly address?: 'configured';
}

/** The result of the commands that a controller runs in a container. */
export interface ScriptedCommand {
  /** A pattern for the words of the command, joined by spaces. Defaults to `*`. */
  readonly command?: string;
  /** Anything but a string is sent as JSON. */
  readonly stdout?: unknown;
  readonly stderr?: string;
  readonly code?: number;
}

/** The response to the HTTP requests that a controller sends to a container. */
export interface ScriptedResponse {
  readonly method?: string;
  readonly port?: number;
  /** A pattern for the path, with or without its query. Defaults to `*`. */
  readonly path?: string;
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  /** Anything but a string is sent as JSON. */
  readonly body?: unknown;
}

/** One entry of a scenario's `behaviours` (docs/reference/behaviours.md). Durations may be ranges. */
export interface Behaviour {
  /** A pattern for `Kind/namespace/name`. Such an entry takes precedence over those without it. */
  readonly workload?: string;
  /** A pattern in which `*` matches any text. */
  readonly image?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly container?: string;
  /** Text that a line of the container's settings contains when it starts. */
  readonly setting?: string;
  readonly pull?: string;
  readonly start?: string;
  readonly ready?: string;
  readonly stop?: string;
  readonly port?: number | readonly number[];
  readonly exit?: 'never' | (Onset & { readonly code?: number; readonly times?: number });
  readonly fail?: Readonly<Partial<Record<ProbeKind, 'always' | FailurePeriod>>> & {
    readonly pull?: 'always' | (Omit<FailurePeriod, 'after'> & { readonly times?: number });
  };
  readonly cpu?: Usage;
  readonly memory?: Usage;
  /** By `disk`, `volume` or the name of a counter. */
  readonly uses?: Readonly<Record<string, Usage>>;
  readonly serve?: Serve;
  readonly 'depends-on'?: readonly Dependency[];
  readonly exec?: readonly ScriptedCommand[];
  readonly http?: readonly ScriptedResponse[];
  /** The image on which `drydock sim measure` has measured the entry. `archive` is relative to the entry's file. */
  readonly measured?: {
    readonly image: string;
    readonly digest: string;
    readonly configuration?: string;
    readonly archive?: string;
  };
  /** The keys that `drydock sim test` has guessed. */
  readonly guessed?: readonly string[];
  /** The number of the workload's pods that must be up for its Services to respond. */
  readonly quorum?: number;
  /** Whether two pods of the workload must not run at once. */
  readonly singleton?: boolean;
  /** The ports of the workload's pods that only a metrics scraper uses. */
  readonly metrics?: readonly (number | string)[];
}

/** The keys that describe a whole workload. They affect how a test is planned, so scenarios do not have them. */
export const workloadKeys = ['quorum', 'singleton', 'metrics'] as const;

/** What a container got at its start, and its pod's spec does not show. */
export interface ContainerInput {
  /** The image whose content its tag had on the node. */
  readonly image: string;
  /** The values of the selector `setting` that it matched. */
  readonly settings: readonly string[];
}

/** A pod, or the template of one. */
export interface PodLike {
  readonly metadata?: Partial<
    Pick<ObjectMeta, 'name' | 'namespace' | 'labels' | 'annotations' | 'ownerReferences'>
  >;
  /** For a template, the `workloadId` of its object. */
  readonly workload?: string;
  readonly spec: PodSpec;
  /** By the name of the container. */
  readonly inputs?: ReadonlyMap<string, ContainerInput> | undefined;
}

export const selectorKeys = ['workload', 'labels', 'image', 'container', 'setting'] as const;

/** Returns the container that kubectl's annotation names, or else the application's label, or else the first. */
export function mainContainerOf({ metadata = {}, spec: { containers } }: PodLike): Container | undefined {
  if (containers.length === 1) return containers[0];
  const names = [
    metadata.annotations?.['kubectl.kubernetes.io/default-container'],
    metadata.labels?.['app.kubernetes.io/name'],
    metadata.labels?.['app'],
  ];
  return names.flatMap((name) => containers.filter((one) => one.name === name))[0] ?? containers[0];
}

/** Returns the parts of a behaviour that can have an onset. */
export function periodsOf({ exit, fail = {}, cpu, memory, uses = {} }: Behaviour): readonly Onset[] {
  return [exit, ...Object.values(fail), cpu, memory, ...Object.values(uses)]
    .flat()
    .filter((one) => typeof one === 'object') as readonly Onset[];
}

/** Merges the entries that apply to a container by key. */
export function findBehaviour(
  behaviours: readonly Behaviour[],
  pod: PodLike,
  container: Container,
): Behaviour | undefined {
  const entries = appliedEntries(behaviours, pod, container);
  return entries.length > 1 ? (Object.assign({}, ...entries.toReversed()) as Behaviour) : entries[0];
}

/**
 * Returns the entries that apply to a container, in order of precedence. One that also matches a regular container
 * of the pod describes that container, so it skips the init containers that have to finish first. One that selects
 * only pods describes their main container.
 */
export function appliedEntries(
  behaviours: readonly Behaviour[],
  pod: PodLike,
  container: Container,
): readonly Behaviour[] {
  const { containers, initContainers = [] } = pod.spec;
  const isInit = initContainers.includes(container) && !isSidecar(container);
  const selectsContainer = (behaviour: Behaviour): boolean => {
    const selectsOnlyPods =
      (behaviour.workload ?? behaviour.labels) !== undefined &&
      (behaviour.image ?? behaviour.container ?? behaviour.setting) === undefined;
    if (selectsOnlyPods && container.name !== mainContainerOf(pod)?.name) return false;
    const matches = ({ name, image = '' }: Container): boolean => {
      const input = pod.inputs?.get(name);
      return (
        (behaviour.container ?? name) === name &&
        matchesImage(behaviour.image ?? '*', input?.image ?? image) &&
        (behaviour.setting === undefined || input?.settings.includes(behaviour.setting) === true)
      );
    };
    return (
      hasLabels(pod, behaviour.labels ?? {}) && matches(container) && !(isInit && containers.some(matches))
    );
  };
  const general = behaviours.filter((one) => one.workload === undefined && selectsContainer(one));
  const entries = behaviours
    .filter((one) => one.workload !== undefined && selectsContainer(one) && belongsTo(pod, one.workload))
    .concat(general);
  // What the user states corrects a measurement.
  return entries.length < 2
    ? entries
    : entries.toSorted((a, b) => Number('measured' in a) - Number('measured' in b));
}

/** Returns the value of `workload` that selects the pods of an object. */
export function workloadId({ kind, metadata }: NewObject<ApiObject>): string {
  return `${kind}/${metadata.namespace ?? 'default'}/${metadata.name ?? `${metadata.generateName}*`}`;
}

/** The controllers that name each object which they create after themselves, by the kind of that object. */
const creators: Readonly<Record<string, readonly [kind: string, suffix: RegExp]>> = {
  ReplicaSet: ['Deployment', /-\w+$/],
  Job: ['CronJob', /-\d+$/],
};

function belongsTo({ workload, metadata = {} }: PodLike, pattern: string): boolean {
  if (workload !== undefined) return matchesGlob(pattern, workload);
  const { kind = 'Pod', name = metadata.name ?? '' } =
    metadata.ownerReferences?.find(({ controller }) => controller) ?? {};
  if (matchesGlob(pattern, `${kind}/${metadata.namespace}/${name}`)) return true;
  const [creator, suffix] = creators[kind] ?? [];
  return (
    suffix?.test(name) === true &&
    matchesGlob(pattern, `${creator}/${metadata.namespace}/${name.replace(suffix, '')}`)
  );
}

export function hasLabels(
  { metadata }: Pick<PodLike, 'metadata'>,
  labels: Readonly<Record<string, string>>,
): boolean {
  return Object.entries(labels).every(([key, value]) => metadata?.labels?.[key] === value);
}

/** Returns `behaviour` with the start time of a container for which the user has stated none. */
export function withDefaultStart(behaviour: Behaviour, start: string | undefined): Behaviour {
  return start === undefined || behaviour.ready !== undefined ? behaviour : { start, ...behaviour };
}

/** Returns a behaviour that matches every container which can get its `setting`. */
export function withoutSetting(behaviour: Behaviour): Behaviour {
  const { setting: _, ...rest } = behaviour;
  return rest;
}

export function repositoryOf(image = ''): string {
  return image.replace(/(?::[^/]*)?(?:@.*)?$/, '');
}

/** A pattern may omit the image's registry and leading directories, and its tag and digest. */
export function matchesImage(pattern: string, image: string): boolean {
  return pattern === '*' || namesOfImage(image).some((name) => matchesGlob(pattern, name));
}

const namesOfImage = memoized({ lengthMax: 512 }, (image): readonly string[] => {
  const withoutDigest = image.replace(/@.*$/, '');
  return [...new Set([image, withoutDigest, withoutDigest.replace(/:[^/]*$/, '')])].flatMap((name) => {
    const parts = name.split('/');
    return parts.map((_, i) => parts.slice(i).join('/'));
  });
});
