import { allContainers, allContainerStatuses } from '../../api/pods/all-containers.ts';
import { parseTime } from '../../api/formats/time.ts';
import type { ContainerStatus, Pod } from '../../api/types/pod.ts';
import type { Lister } from '../../client/informer.ts';
import type { HttpResponse } from '../../platform/http.ts';
import { RuntimeError } from '../runtime/runtime.ts';
import type { LogOptions, Runtime, RuntimeContainer } from '../runtime/runtime.ts';
import { textResponse } from './responses.ts';

/** Serves `/containerLogs/NS/POD/CONTAINER`, which takes the query parameters of pods/log. */
export async function containerLogs(
  {
    runtime,
    pods,
    nowMillis,
  }: { readonly runtime: Runtime; readonly pods: Lister<Pod>; readonly nowMillis: number },
  [namespace = '', podName = '', containerName = '']: readonly string[],
  query: URLSearchParams,
): Promise<HttpResponse> {
  const options = parseLogOptions(query, nowMillis);
  if (typeof options === 'string') return textResponse(400, `${options}\n`);
  const pod = pods.get(`${namespace}/${podName}`);
  if (pod === undefined) return textResponse(404, `pod "${podName}" not found in namespace "${namespace}"\n`);
  if (!allContainers(pod.spec).some((container) => container.name === containerName)) {
    return textResponse(404, `container ${containerName} is not valid for pod ${podName}\n`);
  }
  const sandbox = (await runtime.listPodSandbox()).find((each) => each.config.uid === pod.metadata.uid);
  const attempts = (await runtime.listContainers()).filter(
    (each) => each.sandboxId === sandbox?.id && each.name === containerName && each.state !== 'Created',
  );
  const current = attempts.at(-1);
  if (current === undefined) {
    const status = allContainerStatuses(pod.status).find(({ name }) => name === containerName);
    // The containers of an evicted pod are removed with their logs.
    if (status?.state?.terminated !== undefined)
      return textResponse(400, `container "${containerName}" in pod "${podName}" is terminated\n`);
    const reason = waitingFor(status);
    return textResponse(
      400,
      `container "${containerName}" in pod "${podName}" is waiting to start: ${reason}\n`,
    );
  }
  const selected = isTrue(query.get('previous')) ? previousOf(attempts, current) : current;
  if (selected === undefined) {
    return textResponse(
      400,
      `previous terminated container "${containerName}" in pod "${podName}" not found\n`,
    );
  }
  const body = cancellable((signal) => runtime.containerLogs(selected.id, options, signal));
  return { status: 200, headers: { 'content-type': 'text/plain' }, body };
}

/**
 * Returns the attempt for `previous=true`: the current one if it has exited, as upstream does, and otherwise
 * the one before it.
 */
function previousOf(
  attempts: readonly RuntimeContainer[],
  current: RuntimeContainer,
): RuntimeContainer | undefined {
  return current.state === 'Exited' ? current : attempts.at(-2);
}

/** Returns why a container has not started, according to its status. */
function waitingFor(status: ContainerStatus | undefined): string {
  const reason = status?.state?.waiting?.reason ?? 'ContainerCreating';
  const failsToPull = reason === 'ErrImagePull' || reason === 'ImagePullBackOff';
  return failsToPull ? 'trying and failing to pull image' : reason;
}

/** Parses the query parameters of pods/log. Returns an error message if they are invalid. */
export function parseLogOptions(query: URLSearchParams, nowMillis: number): LogOptions | string {
  const numbers: Record<string, number> = {};
  for (const name of ['tailLines', 'sinceSeconds', 'limitBytes']) {
    const value = query.get(name);
    if (value === null || value === '') continue;
    if (!/^\d{1,15}$/.test(value)) return `${name} must be a non-negative integer`;
    numbers[name] = Number(value);
  }
  const { tailLines, sinceSeconds, limitBytes } = numbers;
  if (limitBytes === 0 || sinceSeconds === 0) return 'limitBytes and sinceSeconds must be greater than 0';
  let sinceMillis = sinceSeconds === undefined ? undefined : nowMillis - sinceSeconds * 1000;
  const sinceTime = query.get('sinceTime');
  if (sinceTime !== null && sinceTime !== '') {
    sinceMillis = parseTime(sinceTime);
    if (sinceMillis === undefined) return 'sinceTime must be an RFC 3339 time';
  }
  return {
    follow: isTrue(query.get('follow')),
    timestamps: isTrue(query.get('timestamps')),
    ...(tailLines === undefined ? {} : { tailLines }),
    ...(sinceMillis === undefined ? {} : { sinceMillis }),
    ...(limitBytes === undefined ? {} : { limitBytes }),
  };
}

/**
 * Wraps `start(signal)` as a response body that the reader can cancel at any time, even while it waits for a
 * chunk.
 */
function cancellable(start: (signal: AbortSignal) => AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  return {
    [Symbol.asyncIterator]() {
      const controller = new AbortController();
      const source = start(controller.signal)[Symbol.asyncIterator]();
      return {
        next: async () => {
          try {
            return await source.next();
          } catch (error) {
            // The container was removed during the read, which ends its log.
            if (error instanceof RuntimeError) return { done: true, value: undefined };
            throw error;
          }
        },
        return: async () => {
          controller.abort();
          await source.return?.();
          return { done: true, value: undefined };
        },
      };
    },
  };
}

function isTrue(value: string | null): boolean {
  return value === 'true' || value === '1';
}
