import type { Container, ContainerState, ContainerStatus, Pod } from '../api/types/pod.ts';

export interface PodContainer {
  readonly spec: Pick<Container, 'name' | 'image' | 'resources' | 'volumeMounts'>;
  readonly role: 'init' | 'main' | 'ephemeral';
  readonly status: ContainerStatus | undefined;
}

/** The signals that commonly end a container. A process that signal N ends has the exit code 128 + N. */
const signalNames: Readonly<Record<number, string>> = {
  130: 'SIGINT',
  134: 'SIGABRT',
  137: 'SIGKILL',
  139: 'SIGSEGV',
  143: 'SIGTERM',
};

/** Returns all containers of a pod, in the order in which they start. */
export function containersOf({ spec, status }: Pod): readonly PodContainer[] {
  const groups = [
    ['init', spec.initContainers, status?.initContainerStatuses],
    ['main', spec.containers, status?.containerStatuses],
    ['ephemeral', spec.ephemeralContainers, status?.ephemeralContainerStatuses],
  ] as const;
  return groups.flatMap(([role, specs = [], statuses = []]) =>
    specs.map((one) => ({ spec: one, role, status: statuses.find(({ name }) => name === one.name) })),
  );
}

/** Returns the container whose log to show first: one that fails, or else the one that kubectl would choose. */
export function defaultContainerOf(pod: Pod): string {
  const containers = containersOf(pod);
  const preferred = pod.metadata.annotations?.['kubectl.kubernetes.io/default-container'];
  const chosen =
    containers.find(
      ({ status }) => status?.state?.running === undefined && (lastExitOf(status)?.exitCode ?? 0) !== 0,
    ) ??
    containers.find(
      ({ role, status }) => role === 'init' && status?.state?.running !== undefined && !status.ready,
    ) ??
    containers.find(({ spec }) => spec.name === preferred);
  return (chosen?.spec ?? pod.spec.containers[0])?.name ?? '';
}

type Exit = NonNullable<ContainerState['terminated']>;

function lastExitOf(status: ContainerStatus | undefined): Exit | undefined {
  return status?.state?.terminated ?? status?.lastState?.terminated;
}

/** Returns the most recent exit of a pod's containers. A failure comes first, and a successful init is omitted. */
export function lastExitOfPod(pod: Pod): Exit | undefined {
  const exits = containersOf(pod).flatMap(({ role, status }) => {
    const exit = lastExitOf(status);
    return exit === undefined || (role === 'init' && exit.exitCode === 0) ? [] : [exit];
  });
  const rank = ({ exitCode, finishedAt = '' }: Exit): string => `${exitCode === 0 ? 0 : 1} ${finishedAt}`;
  return exits.reduce<Exit | undefined>((a, b) => (a !== undefined && rank(a) >= rank(b) ? a : b), undefined);
}

/** Formats an exit, such as `exit code 137 (OOMKilled, SIGKILL)`. */
export function exitText({ exitCode, reason = '' }: Exit): string {
  const causes = [reason, signalNames[exitCode] ?? ''].filter(
    (text) => !['', 'Error', 'Completed'].includes(text),
  );
  return `exit code ${exitCode}${causes.length === 0 ? '' : ` (${causes.join(', ')})`}`;
}
