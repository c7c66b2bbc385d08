/** Patches for how containers start, are probed and stop. */

import { mapOf } from '../../../src/api/formats/json.ts';
import type { DetailKey } from '../../cluster/causes/details.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { append, itemsAt, open, type Fields } from './draft.ts';
import { onlyIf, podPatch, type Patch, type Patches, type PodTarget } from './patch.ts';

const graceSecondsDefault = 30;
/** The time that a container keeps for its own shutdown after its preStop hook. */
const shutdownSeconds = 10;
const probeHandlers = new Set(['httpGet', 'tcpSocket', 'grpc', 'exec']);

function containersOf(pod: Fields): readonly Fields[] {
  return [...itemsAt(pod, 'containers'), ...itemsAt(pod, 'initContainers')];
}

/** Returns a patch for the container that the finding names. */
function containerPatch<Needed extends DetailKey = never>(
  patch: (container: Fields, target: PodTarget<Needed>) => string | undefined,
): Patch<Needed | 'container'> {
  return podPatch<Needed | 'container'>((target) => {
    const container = containersOf(target.pod).find(({ name }) => name === target.finding.details.container);
    return container && patch(container, target);
  });
}

function extendGrace(pod: Fields, busySeconds: number): number {
  const current = Number(pod['terminationGracePeriodSeconds'] ?? graceSecondsDefault);
  const needed = Math.ceil(busySeconds) + shutdownSeconds;
  if (current < needed) pod['terminationGracePeriodSeconds'] = needed;
  return Math.max(current, needed);
}

/** A hook that does more than sleep must not be replaced. */
function onlySleeps(container: Fields): boolean {
  const hook = fieldAt(container, 'lifecycle', 'preStop');
  return (
    hook === undefined ||
    'sleep' in mapOf(hook) ||
    /^(?:\S*sh -c )?\S*sleep \d+s?$/.test(itemsAt(hook, 'exec', 'command').map(String).join(' '))
  );
}

const delayStop = containerPatch<'seconds'>((named, { pod, finding }) => {
  if (!onlySleeps(named)) return undefined;
  // The command of another container may sleep for longer.
  const serving = itemsAt(pod, 'containers').filter(
    (one) =>
      one === named ||
      (portOf(one) !== undefined &&
        onlySleeps(one) &&
        fieldAt(one, 'lifecycle', 'preStop', 'exec') === undefined),
  );
  const seconds = Math.max(
    finding.details.seconds,
    ...serving.map((one) => Number(fieldAt(one, 'lifecycle', 'preStop', 'sleep', 'seconds') ?? 0)),
  );
  for (const container of serving) open(container, 'lifecycle')['preStop'] = { sleep: { seconds } };
  extendGrace(pod, seconds);
  return `sleep for ${seconds} s in a preStop hook`;
});

const raiseGrace = podPatch<'neededMillis'>(
  ({ pod, finding }) =>
    `set terminationGracePeriodSeconds: ${extendGrace(pod, finding.details.neededMillis / 1000)}`,
);

function portOf(container: Fields): unknown {
  return itemsAt(container, 'ports').find(({ protocol }) => (protocol ?? 'TCP') === 'TCP')?.['containerPort'];
}

function partOf(probe: unknown, part: 'handler' | 'timing'): Fields {
  return Object.fromEntries(
    Object.entries(mapOf(probe)).filter(([key]) => probeHandlers.has(key) === (part === 'handler')),
  );
}

/** The application's URLs are unknown, so the probe is that of liveness, or only connects. */
const probeReadiness = podPatch(({ pod }) => {
  const unprobed = itemsAt(pod, 'containers').filter(
    (one) =>
      fieldAt(one, 'readinessProbe') === undefined && (one['livenessProbe'] ?? portOf(one)) !== undefined,
  );
  for (const container of unprobed) {
    const probe = container['livenessProbe'] ?? { tcpSocket: { port: portOf(container) } };
    // An equal HTTP request would make the liveness probe fail whenever readiness does.
    const port = fieldAt(probe, 'httpGet', 'port');
    container['readinessProbe'] = {
      ...(port === undefined ? partOf(probe, 'handler') : { tcpSocket: { port } }),
      periodSeconds: 5,
    };
  }
  return unprobed.length === 0 ? undefined : 'add a readinessProbe';
});

const allowStart = containerPatch<'startMillis'>((container, { finding }) => {
  const periodSeconds = 5;
  const failureThreshold = Math.ceil((2 * finding.details.startMillis) / 1000 / periodSeconds) + 1;
  const probe = container['startupProbe'] ?? partOf(container['livenessProbe'], 'handler');
  container['startupProbe'] = { ...mapOf(probe), periodSeconds, failureThreshold };
  return `allow ${periodSeconds * failureThreshold} s for the start with a startupProbe`;
});

const isolateLiveness = containerPatch((container) => {
  const port = fieldAt(container, 'livenessProbe', 'httpGet', 'port') ?? portOf(container);
  if (port === undefined || fieldAt(container, 'livenessProbe') === undefined) return undefined;
  container['livenessProbe'] = { ...partOf(container['livenessProbe'], 'timing'), tcpSocket: { port } };
  return 'let the livenessProbe only connect, so that it does not check dependencies';
});

const raiseMemory = containerPatch<'bytes'>((container, { finding }) => {
  const limit = `${Math.ceil((1.5 * finding.details.bytes) / 1024 ** 2)}Mi`;
  open(container, 'resources', 'limits')['memory'] = limit;
  return `raise the memory limit to ${limit}`;
});

const useLocalImage = podPatch(({ pod, finding }) => {
  if (finding.details.imagePullPolicy !== 'Always') return undefined;
  for (const container of containersOf(pod))
    if (container['imagePullPolicy'] !== 'Never') container['imagePullPolicy'] = 'IfNotPresent';
  return 'set imagePullPolicy: IfNotPresent';
});

const useSidecar = containerPatch((container, { pod }) => {
  if (!itemsAt(pod, 'containers').includes(container)) return undefined;
  pod['containers'] = itemsAt(pod, 'containers').filter((one) => one !== container);
  append(pod, 'initContainers', { ...container, restartPolicy: 'Always' });
  return `run ${String(container['name'])} as a sidecar: an init container with restartPolicy: Always`;
});

const forbidOverlap: Patch = ({ object }) => {
  open(object, 'spec')['concurrencyPolicy'] = 'Forbid';
  return 'set concurrencyPolicy: Forbid';
};

const delay = onlyIf(
  'the cluster has Kubernetes 1.30 or later, and the shutdown fits into the rest of the grace period',
  delayStop,
);
const sidecar = onlyIf('that container only assists the others, and can start before them', useSidecar);

export const containerPatches: Patches<'container'> = {
  'stopped-while-in-endpoints': [delay],
  'load-balancer-delay': [delay],
  'grace-period': [onlyIf('drains and rollouts may wait that long for each pod', raiseGrace)],
  'no-readiness-probe': [
    onlyIf("every replica, even a standby, passes it on the pod's address once it can serve", probeReadiness),
  ],
  'probe-kills-start': [onlyIf('the slow start is normal, and not a hang', allowStart)],
  'restart-cascade': [
    onlyIf(
      'the container answers the new probe, and reconnects to its dependencies without a restart',
      isolateLiveness,
    ),
  ],
  'memory-limit': [onlyIf('the process does not leak memory, and the nodes have room for it', raiseMemory)],
  'image-pull': [
    onlyIf(
      "each version has its own tag, and the pull need not check the pod's credentials",
      useLocalImage,
      'loosens-policy',
    ),
  ],
  'sidecar-stop-order': [sidecar],
  'job-sidecar': [sidecar],
  'job-pile-up': [onlyIf('runs may be skipped, and each Job ends or has a deadline', forbidOverlap)],
};
