import { listOf, mapOf, textOf } from '../../../../../src/api/formats/json.ts';
import { allContainers, isSidecar } from '../../../../../src/api/pods/all-containers.ts';
import { isMirror } from '../../../../../src/api/pods/annotations.ts';
import { isPodReady, isPodTerminal } from '../../../../../src/api/pods/state.ts';
import type { Container, ContainerStatus, Pod } from '../../../../../src/api/types/pod.ts';
import {
  configMaps,
  persistentVolumeClaims,
  secrets,
  serviceAccounts,
} from '../../../../../src/client/resources.ts';
import { millisBounds } from '../../../../cluster/input/ranges.ts';
import type { ContainerProcess } from '../../../../cluster/cluster-state.ts';
import { findBehaviour, type Behaviour } from '../../../../cluster/containers/behaviour.ts';
import { servedPorts } from '../../../../cluster/containers/pod-ports.ts';
import { isTerminating } from '../../workloads/objects.ts';
import { graceMillisOf, localUidOf, outcomeOf, restartAfter, statusOf } from '../pod-policies.ts';
import { reservedUntilMillis } from './reservations.ts';
import { discrepancy, exemptUntil, waitMillisMax, type Discrepancy, type Snapshot } from './snapshot.ts';
import { registryDownMessage } from '../../../../cluster/cloud/cloud.ts';
import { disksOf, isDiskUsedElsewhere } from '../../../../cluster/cloud/disks.ts';

/** How long a container that runs to completion is awaited. */
const completionMillis = 5000;
/** After more restarts, the backoff is too long to await the next one. */
const awaitedRestartsMax = 3;

/** On a live node, the containers that should run do, no others do, and pod status reports them correctly. */
export function* containerDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  for (const { podUid, container, node } of snapshot.state.containers()) {
    const track = snapshot.state.history.track<Pod>(podUid) ?? [];
    const { object: pod, isRemoval } = track.at(-1) ?? {};
    if (!snapshot.health.upAgents.has(node) || !pod || !(isRemoval || isPodTerminal(pod))) continue;
    const problem = `is ${isRemoval ? 'deleted' : pod.status?.phase}, but its container ${container} still runs on ${node}`;
    const extraMillis = Math.max(...track.map(({ object }) => graceMillisOf(object)));
    yield discrepancy(pod, problem, { extraMillis });
  }
  for (const pod of snapshot.pods) {
    if (!snapshot.isLive(pod.spec.nodeName) || isPodTerminal(pod) || isTerminating(pod)) continue;
    const cause = causeOfEnd(pod, snapshot);
    const extraMillis = snapshot.state.containers(localUidOf(pod)).length > 0 ? graceMillisOf(pod) : 0;
    if (cause === undefined) yield* podDiscrepancies(pod, snapshot);
    else yield discrepancy(pod, `is ${pod.status?.phase} although ${cause}`, { extraMillis });
  }
}

export function causeOfEnd(pod: Pod, snapshot: Snapshot): string | undefined {
  const { startTime, conditions = [] } = pod.status ?? {};
  if ((snapshot.millisSince(startTime) ?? 0) >= 1000 * (pod.spec.activeDeadlineSeconds ?? Infinity))
    return 'its deadline has passed';
  const isEvicted = conditions.some((one) => one.reason === 'TerminationByKubelet' && one.status === 'True');
  return isEvicted && !isMirror(pod) ? 'it is evicted' : outcomeOf(pod) && 'its containers have finished';
}

function* podDiscrepancies(pod: Pod, snapshot: Snapshot): Iterable<Discrepancy> {
  const { containers, initContainers = [], readinessGates = [] } = pod.spec;
  const processes = snapshot.state.containers(localUidOf(pod));
  // A process that is not reported as running can be in its postStart hook. That, like an init container, holds up others.
  let isHeldUp = processes.some(({ container }) => statusOf(pod, container)?.state?.running === undefined);
  for (const container of [...initContainers, ...containers]) {
    const { name } = container;
    const status = statusOf(pod, name);
    const actual = processes.find((one) => one.container === name);
    if (actual !== undefined) yield* running(pod, container, status, actual, snapshot);
    else if (status?.state?.running !== undefined)
      yield discrepancy(pod, `reports its container ${name} as running, but it is not`);
    else if (!isHeldUp) yield* notRunning(pod, container, status, snapshot);
    if (initContainers.includes(container))
      isHeldUp ||= isSidecar(container)
        ? status?.started !== true
        : status?.state?.terminated?.exitCode !== 0;
  }
  const areReady = [...containers, ...initContainers.filter(isSidecar)].every(
    ({ name }) => statusOf(pod, name)?.ready,
  );
  const areOpen = readinessGates.every(({ conditionType }) =>
    pod.status?.conditions?.some(({ type, status }) => type === conditionType && status === 'True'),
  );
  if (isPodReady(pod) !== (areReady && areOpen))
    yield discrepancy(
      pod,
      isPodReady(pod)
        ? 'is Ready although a container or gate is not'
        : 'is not Ready although its containers are',
    );
  if (areReady && pod.status?.phase !== 'Running')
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
  const behaviour = behaviourOf(pod, container, snapshot);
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
    typeof port === 'number'
      ? servedPorts(pod, name, snapshot.model.behaviours, []).includes(port)
      : port === undefined || container.ports?.some((one) => one.name === port) === true;
  // The probes of a simulator's program, or of a port that the container may not serve, have no known result.
  const isModelled = (image !== 'host' || behaviour !== undefined) && behaviour?.port === undefined;
  const isKnown =
    isModelled &&
    probes.every(({ httpGet, tcpSocket, grpc }) => isDeclared((httpGet ?? tcpSocket ?? grpc)?.port));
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
  if (lacksVolume(pod, snapshot)) return;
  const { terminated, waiting: { reason = '', message } = {} } = status?.state ?? {};
  if (terminated !== undefined) {
    if (restartAfter(pod, container, terminated.exitCode) !== undefined)
      yield discrepancy(pod, `has not restarted its container ${name}`);
  } else if (reason === 'CrashLoopBackOff') {
    const { exit } = behaviourOf(pod, container, snapshot) ?? {};
    const recovers =
      !mayExit(pod, container, snapshot) ||
      (typeof exit === 'object' && (exit.times ?? exit.at) !== undefined);
    const extraMillis = snapshot.model.timing.kubelet.restartBackoff.initialMillis * 2 ** awaitedRestartsMax;
    if (recovers && (status?.restartCount ?? 0) <= awaitedRestartsMax)
      yield discrepancy(pod, `has not restarted its container ${name}`, { extraMillis });
  } else if (message === undefined || !isRealObstacle(message, pod, snapshot)) {
    if (isDiskUsedElsewhere(pod, snapshot.state)) return;
    const pullMillis = Math.max(0, ...snapshot.model.behaviours.map(({ pull }) => upperMillis(pull)));
    const extraMillis = pullMillis * allContainers(pod.spec).length;
    const problem = `has not started its container ${name}${message === undefined ? '' : ` (${message})`}`;
    const reservedMillis = reservedUntilMillis(
      disksOf(pod, snapshot.state),
      pod.spec.nodeName,
      snapshot.state,
    );
    yield discrepancy(pod, problem, {
      extraMillis,
      isProgress: extraMillis > waitMillisMax,
      ...exemptUntil('exempt-reserved-volume', reservedMillis),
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

export function lacksVolume(pod: Pod, snapshot: Snapshot): boolean {
  return lacksVolumeSource(pod, snapshot) || lacksClaim(pod, snapshot);
}

/** Reports whether a mounted volume requires a source or key that is missing. Pod status does not show this. */
function lacksVolumeSource({ metadata, spec }: Pod, snapshot: Snapshot): boolean {
  const { state } = snapshot;
  const mounts = allContainers(spec).flatMap(({ volumeMounts = [] }) => volumeMounts);
  return (spec.volumes ?? [])
    .filter((volume) => mounts.some(({ name }) => name === volume.name))
    .flatMap((volume) => [volume, ...listOf(mapOf(mapOf(volume)['projected'])['sources'])].map(mapOf))
    .some((entry) => {
      // Without this controller, a stand-in issues tokens for any account.
      if ('serviceAccountToken' in entry && snapshot.runs('serviceaccount-controller'))
        return state.get(serviceAccounts, metadata.namespace, spec.serviceAccountName ?? '') === undefined;
      const { configMap, secret = mapOf(entry['csi'])['nodePublishSecretRef'], ...others } = entry;
      const lacksContainer = listOf(mapOf(others['downwardAPI'])['items']).some((item) => {
        const { containerName } = mapOf(mapOf(item)['resourceFieldRef']);
        return containerName !== undefined && !allContainers(spec).some(({ name }) => name === containerName);
      });
      if (!configMap && !secret) return lacksContainer || Object.keys(others).length === 0;
      const { secretName, name = secretName, optional, items } = mapOf(configMap ?? secret);
      if (name === undefined || optional === true) return false;
      const source = state.get(secret === undefined ? configMaps : secrets, metadata.namespace, textOf(name));
      const data = { ...source?.data, ...mapOf(mapOf(source)['binaryData']) };
      return source === undefined || listOf(items).some((item) => !(textOf(mapOf(item)['key']) in data));
    });
}

/**
 * Reports whether a claim that a container uses is missing, unbound or of the wrong volume mode.
 * It can be deleted while the scheduler binds its pod.
 */
function lacksClaim({ metadata, spec }: Pod, { state }: Snapshot): boolean {
  return (spec.volumes ?? []).some((volume) => {
    const ownName = 'ephemeral' in volume ? `${metadata.name}-${volume.name}` : undefined;
    const { claimName = ownName } = mapOf(mapOf(volume)['persistentVolumeClaim']);
    if (claimName === undefined) return false;
    const claim = state.get(persistentVolumeClaims, metadata.namespace, textOf(claimName));
    const isIn = (field: 'volumeMounts' | 'volumeDevices'): boolean =>
      allContainers(spec).some((one) => one[field]?.some(({ name }) => name === volume.name));
    if (claim?.status?.phase !== 'Bound') return isIn('volumeMounts') || isIn('volumeDevices');
    return isIn(claim.spec.volumeMode === 'Block' ? 'volumeMounts' : 'volumeDevices');
  });
}

/** Reports whether a container can exit, or be killed by a probe, without a fault. */
export function mayExit(pod: Pod, container: Container, snapshot: Snapshot): boolean {
  if (snapshot.state.failedByUser.has(pod.metadata.uid)) return true;
  const { image, command = [], livenessProbe, startupProbe } = container;
  const behaviour = behaviourOf(pod, container, snapshot);
  const { exit, fail, memory, uses, start, port } = behaviour ?? {};
  if (typeof exit === 'object' || (fail ?? memory ?? uses) !== undefined) return true;
  const isProgram = image === 'host' && behaviour === undefined;
  if (isProgram && command[0] !== 'pause' && command[0] !== 'node') return true;
  if (
    (livenessProbe ?? startupProbe) !== undefined &&
    (isProgram || (start ?? port ?? behaviour?.['depends-on']) !== undefined)
  )
    return true;
  // A container exits with code 1 if its port is in use.
  const { exitCode, reason } = statusOf(pod, container.name)?.lastState?.terminated ?? {};
  return exitCode === 1 || reason === 'OOMKilled';
}

export function behaviourOf(
  pod: Pod,
  container: Container,
  { model, state }: Snapshot,
): Behaviour | undefined {
  const inputs = state.containerInputs.get(pod.metadata.uid);
  return findBehaviour(model.behaviours, { ...pod, inputs }, container);
}

function upperMillis(range = '0s'): number {
  return millisBounds(range)[1];
}
