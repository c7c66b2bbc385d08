/** The statuses of nodes without hosts, and of their pods. */

import { formatTime } from '../../../src/api/formats/time.ts';
import { isSidecar } from '../../../src/api/pods/all-containers.ts';
import type { Condition } from '../../../src/api/types/meta.ts';
import type { Container, Pod, PodStatus } from '../../../src/api/types/pod.ts';
import { buildPodStatus } from '../../../src/kubelet/pod/status.ts';
import type { PodSandbox, RuntimeContainer } from '../../../src/kubelet/runtime/runtime.ts';

/** Returns the Ready condition of a heartbeat. It has no transition time, so a strategic patch keeps the stored one. */
export function fakeHeartbeat(nowMillis: number): Condition {
  return { type: 'Ready', status: 'True', reason: 'FakeNode', lastHeartbeatTime: formatTime(nowMillis) };
}

export function fakeSandbox({ metadata }: Pod, ip: string, nowMillis: number): PodSandbox {
  const { namespace = 'default', name, uid } = metadata;
  const config = { namespace, name, uid, sysctls: {} };
  return { id: uid, config, state: 'Ready', ip, createdAtMillis: nowMillis };
}

/** Returns a container that starts at `nowMillis`. */
export function fakeContainer(
  pod: Pod,
  { name, image }: Container,
  attempt: number,
  nowMillis: number,
): RuntimeContainer {
  const sandboxId = pod.metadata.uid;
  const id = `${sandboxId}-${name}-${attempt}`;
  const times = { createdAtMillis: nowMillis, startedAtMillis: nowMillis };
  return { id, sandboxId, name, attempt, image, imageRef: image, state: 'Running', ...times };
}

export function exitedContainer(
  container: RuntimeContainer,
  exitCode: number,
  finishedAtMillis: number,
): RuntimeContainer {
  const reason = exitCode === 0 ? 'Completed' : 'Error';
  return { ...container, state: 'Exited', exitCode, reason, finishedAtMillis };
}

/** Returns the status of a pod whose state the caller decides. Its init containers have completed, and it has no address. */
export function fakePodStatus(
  pod: Pod,
  state: 'ready' | 'unready' | 'succeeded',
  startMillis: number,
  nowMillis = startMillis,
): PodStatus {
  const terminated = state === 'succeeded';
  const { initContainers = [] } = pod.spec;
  const containers = [...initContainers, ...pod.spec.containers].map((container) => {
    const started = fakeContainer(pod, container, 0, startMillis);
    if (initContainers.includes(container) && !isSidecar(container))
      return exitedContainer(started, 0, startMillis);
    return terminated ? exitedContainer(started, 0, nowMillis) : started;
  });
  const ids = new Set(containers.map(({ id }) => id));
  return buildPodStatus({
    pod,
    hostIP: '',
    runtimeName: 'fake',
    podIPs: [],
    sandbox: fakeSandbox(pod, '', startMillis),
    containers,
    waiting: new Map(),
    ready: state === 'ready' ? ids : new Set(),
    started: ids,
    resizing: { actual: new Map(), condition: undefined },
    terminated,
    failure: undefined,
    previous: { startTime: formatTime(startMillis) },
    nowMillis,
  });
}
