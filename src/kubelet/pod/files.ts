import type { Container, Pod } from '../../api/types/pod.ts';
import { decodeUtf8, emptyBytes, encodeUtf8 } from '../../base/bytes.ts';
import type { Platform } from '../../platform/platform.ts';
import { hostsFileOf } from './hosts-file.ts';
import { openEmpty, readFileIfExists, readTail } from '../runtime/files.ts';
import type { Mount } from '../runtime/runtime.ts';
import type { TerminationMessages } from '../container/termination-messages.ts';

const hostsPath = '/etc/hosts';
const hostsMode = 0o644;

/** Creates the files that are mounted into every container: /etc/hosts and the termination log. */
export class PodFiles {
  readonly #platform: Platform;
  readonly #directory: string;
  readonly #domain: string | undefined;
  readonly #messages: TerminationMessages;

  /** `domain` is the cluster's DNS domain. */
  constructor(
    platform: Platform,
    directory: string,
    domain: string | undefined,
    messages: TerminationMessages,
  ) {
    this.#platform = platform;
    this.#directory = directory;
    this.#domain = domain;
    this.#messages = messages;
  }

  async mountsFor(
    pod: Pod,
    container: Container,
    attempt: number,
    podIPs: readonly string[],
  ): Promise<readonly Mount[]> {
    const message = await this.#messages.mountFor(container, attempt);
    const hasOwn = (container.volumeMounts ?? []).some(({ mountPath }) => mountPath === hostsPath);
    return hasOwn ? [message] : [message, await this.#hosts(pod, podIPs)];
  }

  async #hosts(pod: Pod, podIPs: readonly string[]): Promise<Mount> {
    const { disk, files } = this.#platform;
    const isHostNetwork = pod.spec.hostNetwork === true;
    const nodeHostsFile = isHostNetwork ? await readFileIfExists(disk, hostsPath) : undefined;
    const text = hostsFileOf(
      pod,
      podIPs,
      this.#domain,
      nodeHostsFile === undefined ? '' : decodeUtf8(nodeHostsFile),
    );
    const bytes = encodeUtf8(text);
    // Volumes share this directory, and their names have no dots.
    const hostPath = `${this.#directory}/etc.hosts`;
    await disk.makeDirectory(this.#directory);
    // The pod's running containers have mounted the file, and must not see it empty.
    if (decodeUtf8((await readTail(disk, hostPath, bytes.length + 1)) ?? emptyBytes) !== text) {
      const file = await openEmpty(disk, hostPath);
      try {
        await file.write(0, bytes);
      } finally {
        await file.close();
      }
    }
    await files.setAccess(hostPath, { mode: hostsMode });
    const isNeeded = (pod.spec.hostAliases ?? []).length > 0;
    return {
      hostPath,
      containerPath: hostsPath,
      readOnly: false,
      // A runtime that cannot mount may fall back to the node's hosts file, unless the pod has host aliases.
      ...(!isNeeded && { fallbackVariable: 'DRYDOCK_HOSTS' }),
    };
  }
}
