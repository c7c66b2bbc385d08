import { listOf, mapOf, textOf } from '../../../../../src/api/formats/json.ts';
import {
  allContainers,
  allContainerStatuses,
  isSidecar,
} from '../../../../../src/api/pods/all-containers.ts';
import { isPodReady, isPodTerminal } from '../../../../../src/api/pods/state.ts';
import type { Container, ContainerStatus, Pod } from '../../../../../src/api/types/pod.ts';
import { configMaps, persistentVolumeClaims, secrets } from '../../../../../src/client/resources.ts';
import { millisBounds } from '../../../../cluster/input/ranges.ts';
import type { ContainerProcess } from '../../../../cluster/cluster-state.ts';
import { findBehaviour } from '../../../../cluster/containers/behaviour.ts';
import { isTerminating } from '../../workloads/objects.ts';
import { afterReservations } from './reservations.ts';
import { discrepancy, waitMillisMax, type Discrepancy, type Snapshot } from './snapshot.ts';
import { registryDownMessage } from '../../../../cluster/cloud/cloud.ts';
import { isDiskUsedElsewhere } from '../../../../cluster/cloud/disks.ts';

/** How long a container that runs to completion is awaited. */
const completionMillis = 5000;
/** After more restarts, the backoff is too long to await the next one. */
const awaitedRestartsMax = 3;

/** On a live node, the containers that should run do, no others do, and pod status reports them correctly. */
export function* containerDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  for (const { podUid, namespace, pod: name, container, node } of snapshot.state.containers()) {
    const pod = snapshot.state.byUid(podUid) as Pod | undefined;
    if (!snapshot.health.upAgents.has(node) || (pod !== undefined && !isPodTerminal(pod))) continue;
    // The grace period of a deleted pod is unknown here. no-orphan-containers checks it exactly.
    const problem = `is ${pod?.status?.phase ?? 'deleted'}, but its container ${container} still runs on ${node}`;
    yield {
      label: `Pod ${namespace}/${name}`,
      namespace,
      problem,
      extraMillis: longestMillis(snapshot, 'stop'),
    };
  }
  for (const pod of snapshot.pods)
    if (snapshot.isLive(pod.spec.nodeName) && !isPodTerminal(pod) && !isTerminating(pod))
      yield* podDiscrepancies(pod, snapshot);
}

function* podDiscrepancies(pod: Pod, snapshot: Snapshot): Iterable<Discrepancy> {
  const { containers, initContainers = [], readinessGates = [] } = pod.spec;
  const statuses = new Map(allContainerStatuses(pod.status).map((status) => [status.name, status]));
  const processes = snapshot.state.containers(pod.metadata.uid);
  // Init containers, and the postStart hooks of earlier containers, hold up the later ones.
  let isHeldUp = false;
  for (const container of [...initContainers, ...containers]) {
    const { name } = container;
    const status = statuses.get(name);
    const [actual, ...duplicates] = processes.filter((one) => one.container === name);
    if (duplicates.length > 0)
      yield discrepancy(pod, `runs its container ${name} ${duplicates.length + 1} times`);
    if (actual !== undefined) yield* running(pod, container, status, actual, snapshot);
    else if (status?.state?.running !== undefined)
      yield discrepancy(pod, `reports its container ${name} as running, but it is not`);
    else if (!isHeldUp) yield* notRunning(pod, container, status, snapshot);
    if (initContainers.includes(container))
      isHeldUp ||= isSidecar(container)
        ? status?.started !== true
        : status?.state?.terminated?.exitCode !== 0;
    else isHeldUp ||= container.lifecycle?.postStart !== undefined && status?.started !== true;
  }
  const areReady = [...containers, ...initContainers.filter(isSidecar)].every(
    ({ name }) => statuses.get(name)?.ready,
  );
  if (isPodReady(pod) !== areReady && (!areReady || readinessGates.length === 0))
    yield discrepancy(
      pod,
      areReady ? 'is not Ready although its containers are' : 'is Ready although a container is not',
    );
  const isDone = (container: Container): boolean => {
    const exit = statuses.get(container.name)?.state?.terminated;
    return exit !== undefined && mustRestart(pod, container, exit.exitCode) === false;
  };
  if (containers.every(isDone))
    yield discrepancy(pod, `is ${pod.status?.phase} although its containers have finished`, {
      extraMillis: longestMillis(snapshot, 'stop'),
    });
  else if (areReady && pod.status?.phase !== 'Running')
    yield discrepancy(pod, `is ${pod.status?.phase} although its containers run`);
}

function* running(
  pod: Pod,
  container: Container,
  status: ContainerStatus | undefined,
  actual: ContainerProcess,
  snapshot: Snapshot,
): Iterable<Discrepancy> {
  const { name, image, readinessProbe, startupProbe, lifecycle } = container;
  const behaviour = findBehaviour(snapshot.model.behaviours, pod, container);
  const isInit = pod.spec.initContainers?.includes(container) === true && !isSidecar(container);
  const completes = isInit || (pod.spec.restartPolicy ?? 'Always') !== 'Always';
  const startMillis =
    upperMillis(behaviour?.start) + upperMillis(behaviour?.ready) + (completes ? completionMillis : 0);
  if (snapshot.ageOf(actual) < startMillis && (completes || !actual.ready))
    yield discrepancy(pod, `waits for its container ${name}`, { isProgress: true });
  if (status?.state?.running === undefined) {
    yield discrepancy(pod, `does not report its container ${name} as running`, {
      isProgress: lifecycle?.postStart !== undefined,
    });
    return;
  }
  if (isInit) return;
  const probes = [readinessProbe, startupProbe].filter((probe) => probe !== undefined);
  const isDeclared = (port: number | string | undefined): boolean =>
    typeof port !== 'string' || container.ports?.some((one) => one.name === port) === true;
  // The probes of a simulator's program, or of a port that the container may not serve, have no known result.
  const isModelled = (image !== 'host' || behaviour !== undefined) && behaviour?.port === undefined;
  const isKnown =
    isModelled && probes.every(({ httpGet, tcpSocket }) => isDeclared((httpGet ?? tcpSocket)?.port));
  if (probes.length > 0 && (!isKnown || (readinessProbe === undefined && !actual.ready))) return;
  const isReady = probes.length === 0 || actual.ready;
  const extraMillis = probes.reduce(
    (sum, { initialDelaySeconds = 0, periodSeconds = 10, successThreshold = 1, failureThreshold = 3 }) =>
      sum +
      1000 *
        (initialDelaySeconds +
          periodSeconds * (isReady || readinessProbe === undefined ? successThreshold : failureThreshold)),
    0,
  );
  if (status.ready !== isReady && extraMillis <= waitMillisMax)
    yield discrepancy(
      pod,
      `reports its container ${name} as ${status.ready ? 'ready, but it is not' : 'not ready, but it is'}`,
      { extraMillis },
    );
}

function* notRunning(
  pod: Pod,
  container: Container,
  status: ContainerStatus | undefined,
  snapshot: Snapshot,
): Iterable<Discrepancy> {
  const { name } = container;
  if (lacksVolumeSource(pod, snapshot) || lacksClaim(pod, snapshot)) return;
  const { terminated, waiting: { reason = '', message } = {} } = status?.state ?? {};
  if (terminated !== undefined) {
    if (mustRestart(pod, container, terminated.exitCode) === true)
      yield discrepancy(pod, `has not restarted its container ${name}`);
  } else if (reason === 'CrashLoopBackOff') {
    const { exit } = findBehaviour(snapshot.model.behaviours, pod, container) ?? {};
    const recovers =
      !mayExit(pod, container, snapshot) ||
      (typeof exit === 'object' && (exit.times ?? exit.at) !== undefined);
    const extraMillis = snapshot.model.timing.kubelet.restartBackoff.initialMillis * 2 ** awaitedRestartsMax;
    if (recovers && (status?.restartCount ?? 0) <= awaitedRestartsMax)
      yield discrepancy(pod, `has not restarted its container ${name}`, { extraMillis });
  } else if (message === undefined || !isRealObstacle(message, pod, snapshot)) {
    if (isDiskUsedElsewhere(pod, snapshot.state)) return;
    const extraMillis = longestMillis(snapshot, 'pull') * allContainers(pod.spec).length;
    const problem = `has not started its container ${name}${message === undefined ? '' : ` (${message})`}`;
    yield discrepancy(pod, problem, {
      extraMillis,
      isProgress: extraMillis > waitMillisMax,
      ...afterReservations(pod, snapshot),
    });
  }
}

/** Reports whether the kubelet's reason for not starting a container can lie in the manifests or the behaviours. */
function isRealObstacle(message: string, { metadata }: Pod, { state, model }: Snapshot): boolean {
  if (message.startsWith('Failed to create pod sandbox')) return false;
  if (message.includes(registryDownMessage)) return true;
  if (/pull(ing)? image/.test(message)) return model.behaviours.some(({ fail }) => fail?.pull !== undefined);
  const [, kind, name = ''] = /(configmap|secret)s? "([^"]+)" not found/i.exec(message) ?? [];
  if (kind === undefined) return true;
  return (
    state.get(kind.toLowerCase() === 'secret' ? secrets : configMaps, metadata.namespace, name) === undefined
  );
}

/** Reports whether a mounted volume requires a ConfigMap, Secret or key that is missing. Pod status does not show this. */
function lacksVolumeSource({ metadata, spec }: Pod, { state }: Snapshot): boolean {
  const mounts = allContainers(spec).flatMap(({ volumeMounts = [] }) => volumeMounts);
  return (spec.volumes ?? [])
    .filter((volume) => mounts.some(({ name }) => name === volume.name))
    .flatMap((volume) => [volume, ...listOf(mapOf(mapOf(volume)['projected'])['sources'])].map(mapOf))
    .some(({ configMap, secret }) => {
      const { secretName, name = secretName, optional, items } = mapOf(configMap ?? secret);
      if (name === undefined || optional === true) return false;
      const source = state.get(secret === undefined ? configMaps : secrets, metadata.namespace, textOf(name));
      const data = { ...source?.data, ...mapOf(mapOf(source)['binaryData']) };
      return source === undefined || listOf(items).some((item) => !(textOf(mapOf(item)['key']) in data));
    });
}

/** Reports whether a claim is missing or unbound. It can be deleted while the scheduler binds its pod. */
function lacksClaim({ metadata, spec }: Pod, { state }: Snapshot): boolean {
  return (spec.volumes ?? []).some((volume) => {
    const { claimName } = mapOf(mapOf(volume)['persistentVolumeClaim']);
    if (claimName === undefined) return false;
    return (
      state.get(persistentVolumeClaims, metadata.namespace, textOf(claimName))?.status?.phase !== 'Bound'
    );
  });
}

/** Returns undefined if restart rules decide. */
function mustRestart({ spec }: Pod, container: Container, exitCode: number): boolean | undefined {
  if (container.restartPolicyRules !== undefined) return undefined;
  const isInit = spec.initContainers?.includes(container) === true;
  // A sidecar is not restarted once the other containers have finished.
  if (isInit && isSidecar(container)) return spec.restartPolicy === 'Always' || undefined;
  const policy = container.restartPolicy ?? spec.restartPolicy ?? 'Always';
  return policy !== 'Never' && (exitCode !== 0 || (policy === 'Always' && !isInit));
}

/** Reports whether a container can exit, or be killed by a probe, without a fault. */
export function mayExit(pod: Pod, container: Container, { model }: Snapshot): boolean {
  const { image, command = [], livenessProbe, startupProbe } = container;
  const behaviour = findBehaviour(model.behaviours, pod, container);
  const { exit, fail, memory, start, port } = behaviour ?? {};
  if (typeof exit === 'object' || (fail ?? memory) !== undefined) return true;
  const isProgram = image === 'host' && behaviour === undefined;
  if (isProgram && command[0] !== 'pause' && command[0] !== 'node') return true;
  if (
    (livenessProbe ?? startupProbe) !== undefined &&
    (isProgram || (start ?? port ?? behaviour?.['depends-on']) !== undefined)
  )
    return true;
  // A container exits with code 1 if its port is in use.
  const status = allContainerStatuses(pod.status).find(({ name }) => name === container.name);
  const { exitCode, reason } = status?.lastState?.terminated ?? {};
  return exitCode === 1 || reason === 'OOMKilled';
}

function longestMillis({ model }: Snapshot, phase: 'pull' | 'stop'): number {
  return Math.max(0, ...model.behaviours.map((behaviour) => upperMillis(behaviour[phase])));
}

function upperMillis(range = '0s'): number {
  return millisBounds(range)[1];
}
