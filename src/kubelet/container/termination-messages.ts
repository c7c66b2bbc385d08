import { allContainers, allContainerStatuses } from '../../api/pods/all-containers.ts';
import type { Container, Pod, PodStatus } from '../../api/types/pod.ts';
import { concatBytes, decodeUtf8, emptyBytes } from '../../base/bytes.ts';
import { cleanPath } from '../../base/paths.ts';
import type { Platform } from '../../platform/platform.ts';
import { openEmpty, readTail } from '../runtime/files.ts';
import { RuntimeError } from '../runtime/runtime.ts';
import type { Mount, Runtime, RuntimeContainer } from '../runtime/runtime.ts';

const defaultPath = '/dev/termination-log';
const messageBytesMax = 4096;
/** Limits on the log tail that FallbackToLogsOnError uses as the message. */
const logLinesMax = 80;
const logBytesMax = 2048;
/** World-writable, because the container may run as any user. */
const fileMode = 0o666;

/**
 * Returns the directory for the message files: `messages`, or `termination.messages` if the pod has a volume
 * named `messages`.
 */
export function messagesDirectoryOf(podDirectory: string, { spec }: Pod): string {
  const volumes = (spec.volumes ?? []) as readonly { readonly name: string }[];
  const isTaken = volumes.some(({ name }) => name === 'messages');
  return `${podDirectory}/${isTaken ? 'termination.messages' : 'messages'}`;
}

/**
 * Manages the termination message files of a pod's containers, and reads each one after its container exits.
 */
export class TerminationMessages {
  readonly #platform: Platform;
  readonly #runtime: Runtime;
  readonly #directory: string;
  /** Messages by container ID. The value is undefined if the container left no message. */
  readonly #messages = new Map<string, string | undefined>();

  constructor(platform: Platform, runtime: Runtime, directory: string) {
    this.#platform = platform;
    this.#runtime = runtime;
    this.#directory = directory;
  }

  /** Creates an empty message file for one attempt and returns its mount. */
  async mountFor({ name, terminationMessagePath = defaultPath }: Container, attempt: number): Promise<Mount> {
    const { disk, files } = this.#platform;
    await disk.makeDirectory(this.#directory);
    const hostPath = this.#pathOf(name, attempt);
    await (await openEmpty(disk, hostPath)).close();
    await files.setAccess(hostPath, { mode: fileMode });
    return {
      hostPath,
      containerPath: cleanPath(terminationMessagePath),
      readOnly: false,
      fallbackVariable: 'DRYDOCK_TERMINATION_LOG',
    };
  }

  /**
   * Returns `containers` with termination messages added to those that exited. `reportedStatus` is the status
   * in the API, which supplies messages whose files no longer exist.
   */
  async addTo(
    containers: readonly RuntimeContainer[],
    pod: Pod,
    reportedStatus: PodStatus | undefined,
  ): Promise<RuntimeContainer[]> {
    return Promise.all(
      containers.map(async (container) => {
        if (container.state !== 'Exited') return container;
        if (!this.#messages.has(container.id)) {
          const own = await this.#read(container, pod);
          const prefix = container.message === undefined ? '' : `${container.message}: `;
          // A reported message already has the prefix.
          this.#messages.set(
            container.id,
            own === undefined ? reportedMessageOf(container, reportedStatus) : prefix + own,
          );
        }
        const message = this.#messages.get(container.id);
        return message === undefined ? container : { ...container, message };
      }),
    );
  }

  forget(containerId: string): void {
    this.#messages.delete(containerId);
  }

  async #read({ id, name, attempt, exitCode }: RuntimeContainer, pod: Pod): Promise<string | undefined> {
    const bytes = await readTail(this.#platform.disk, this.#pathOf(name, attempt), messageBytesMax);
    if (bytes === undefined) return undefined;
    if (bytes.length > 0) return decodeUtf8(bytes);
    const policy = allContainers(pod.spec).find((each) => each.name === name)?.terminationMessagePolicy;
    if (policy !== 'FallbackToLogsOnError' || exitCode === 0) return undefined;
    const chunks: Uint8Array[] = [];
    const options = { follow: false, tailLines: logLinesMax, timestamps: false };
    try {
      const lines = this.#runtime.containerLogs(id, options, new AbortController().signal);
      for await (const chunk of lines) chunks.push(chunk);
    } catch (error) {
      if (!(error instanceof RuntimeError)) throw error;
    }
    const log = chunks.length === 0 ? emptyBytes : concatBytes(chunks);
    return log.length === 0 ? undefined : decodeUtf8(log.subarray(-logBytesMax));
  }

  #pathOf(name: string, attempt: number): string {
    return `${this.#directory}/${name}.${attempt}`;
  }
}

/**
 * Returns the message already reported for a container. Its file may have been removed with the pod's
 * volumes.
 */
function reportedMessageOf({ id }: RuntimeContainer, status: PodStatus | undefined): string | undefined {
  return allContainerStatuses(status)
    .flatMap(({ state, lastState }) => [state?.terminated, lastState?.terminated])
    .find((terminated) => terminated?.containerID?.endsWith(`//${id}`) === true)?.message;
}
