import { allContainers, allContainerStatuses } from '../../api/pods/all-containers.ts';
import type { Container, Pod, PodStatus } from '../../api/types/core.ts';
import { concatBytes, decodeUtf8, emptyBytes } from '../../base/bytes.ts';
import type { Platform } from '../../platform/platform.ts';
import { normalizeContainerPath } from '../pod/paths.ts';
import { openEmpty, readEnd } from '../runtime/files.ts';
import { RuntimeError } from '../runtime/runtime.ts';
import type { Mount, Runtime, RuntimeContainer } from '../runtime/runtime.ts';

const defaultPath = '/dev/termination-log';
const messageBytesMax = 4096;
/** Of the log, where that speaks for a container that said nothing. */
const logLinesMax = 80;
const logBytesMax = 2048;
/** Whoever the container runs as. */
const fileMode = 0o666;

/** The directory for the message files. It has another name if one of the pod's volumes needs the usual one. */
export function messagesDirectoryOf(podDirectory: string, { spec }: Pod): string {
  const volumes = (spec.volumes ?? []) as readonly { readonly name: string }[];
  const isTaken = volumes.some(({ name }) => name === 'messages');
  return `${podDirectory}/${isTaken ? 'termination.messages' : 'messages'}`;
}

/** The last words of a pod's containers: a file that each may write to, told in its status once it has ended. */
export class TerminationMessages {
  readonly #platform: Platform;
  readonly #runtime: Runtime;
  readonly #directory: string;
  /** By id; undefined: it said nothing. */
  readonly #known = new Map<string, string | undefined>();

  constructor(platform: Platform, runtime: Runtime, directory: string) {
    this.#platform = platform;
    this.#runtime = runtime;
    this.#directory = directory;
  }

  /** An empty file for one attempt. */
  async mountFor({ name, terminationMessagePath = defaultPath }: Container, attempt: number): Promise<Mount> {
    const { disk, files } = this.#platform;
    await disk.makeDirectory(this.#directory);
    const hostPath = this.#pathOf(name, attempt);
    await (await openEmpty(disk, hostPath)).close();
    await files.setAccess(hostPath, { mode: fileMode });
    return {
      hostPath,
      containerPath: normalizeContainerPath(terminationMessagePath),
      readOnly: false,
      insteadVariable: 'DRYDOCK_TERMINATION_LOG',
    };
  }

  /** The same containers; those that have ended with their messages. `told`: what the API knows of earlier ones. */
  async addTo(
    containers: readonly RuntimeContainer[],
    pod: Pod,
    told: PodStatus | undefined,
  ): Promise<RuntimeContainer[]> {
    return Promise.all(
      containers.map(async (container) => {
        if (container.state !== 'Exited') return container;
        if (!this.#known.has(container.id)) {
          this.#known.set(container.id, (await this.#read(container, pod)) ?? toldOf(container, told));
        }
        const said = this.#known.get(container.id);
        if (said === undefined) return container;
        const message = container.message === undefined ? said : `${container.message}: ${said}`;
        return { ...container, message };
      }),
    );
  }

  forget(containerId: string): void {
    this.#known.delete(containerId);
  }

  async #read({ id, name, attempt, exitCode }: RuntimeContainer, pod: Pod): Promise<string | undefined> {
    const bytes = await readEnd(this.#platform.disk, this.#pathOf(name, attempt), messageBytesMax);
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

/** Of a container whose file went with the pod's volumes. */
function toldOf({ id }: RuntimeContainer, status: PodStatus | undefined): string | undefined {
  return allContainerStatuses(status)
    .flatMap(({ state, lastState }) => [state?.terminated, lastState?.terminated])
    .find((terminated) => terminated?.containerID?.endsWith(`//${id}`) === true)?.message;
}
