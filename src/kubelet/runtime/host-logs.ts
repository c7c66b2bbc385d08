import { DiskError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { listIfExists, removeIfExists } from './files.ts';
import { logFileMode } from './log-files.ts';
import type { PodSandboxConfig } from './runtime.ts';

type Pod = Pick<PodSandboxConfig, 'namespace' | 'name' | 'uid'>;

interface Container {
  readonly id: string;
  readonly name: string;
  readonly attempt: number;
}

/** Upstream's mode, with which a log shipper that is not root can list the directories. */
const directoryMode = 0o755;
const fileNameLengthMax = 255;

/** Returns the name of the directory with a pod's logs. */
export function podLogName({ namespace, name, uid }: Pod): string {
  return `${namespace}_${name}_${uid}`;
}

/**
 * The container logs below a host's /var/log, laid out as log shippers expect:
 *
 *     pods/NAMESPACE_POD_UID/CONTAINER/ATTEMPT.log
 *     containers/POD_NAMESPACE_CONTAINER-ID.log, a link to that file
 *
 * Other agents or kubelets may use the same directories. Nothing is therefore removed because it is unknown: a
 * caller names the pod or container that it owns.
 */
export class HostLogs {
  readonly #platform: Platform;
  readonly #pods: string;
  readonly #links: string;

  /** `root` is the absolute path of /var/log. */
  constructor(platform: Platform, root: string) {
    this.#platform = platform;
    this.#pods = `${root}/pods`;
    this.#links = `${root}/containers`;
  }

  directoryOf(pod: Pod): string {
    return `${this.#pods}/${podLogName(pod)}`;
  }

  /** Creates the directory of a container's logs. Rejects with a DiskError. */
  async makeDirectory(pod: Pod, containerName: string): Promise<void> {
    const directory = this.directoryOf(pod);
    for (const each of [this.#pods, directory, `${directory}/${containerName}`]) await this.#ensure(each);
  }

  /** Creates the container's log file and the link to it, unless they exist. A failure is only logged. */
  async link(pod: Pod, container: Container): Promise<void> {
    const { disk, files, logger } = this.#platform;
    const target = `${this.directoryOf(pod)}/${container.name}/${container.attempt}.log`;
    const link = this.#linkOf(pod, container);
    try {
      await this.#ensure(this.#links);
      await (await ignoreExisting(disk.open(target, 'create', logFileMode)))?.close();
      await ignoreExisting(files.makeLink(link, target));
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      logger.warn('failed to link a container log', { link, problem: error.message });
    }
  }

  async unlink(pod: Pod, container: Container): Promise<void> {
    await removeIfExists(this.#platform.disk, this.#linkOf(pod, container));
  }

  /**
   * Removes a pod's logs and the links to them. `containers` are those that the runtime still knows: their links are
   * removed even if the log files are gone.
   */
  async removePod(pod: Pod, containers: readonly Container[] = []): Promise<void> {
    const { disk } = this.#platform;
    for (const container of containers) await this.unlink(pod, container);
    const directory = await this.#resolve(this.directoryOf(pod));
    if (directory === undefined) return;
    for (const name of await listIfExists(disk, this.#links)) {
      // Another pod of the same name has links with the same prefix, so the target decides.
      if (!pod.name.startsWith(name.split('_', 1)[0]!)) continue;
      const link = `${this.#links}/${name}`;
      if ((await this.#resolve(link))?.startsWith(`${directory}/`) === true) await removeIfExists(disk, link);
    }
    await disk.removeTree(this.directoryOf(pod));
  }

  /**
   * Removes the logs of the pods that have a directory in `records`, which belongs to this agent, and then that
   * directory.
   */
  async removeRecorded(records: string, kept: ReadonlySet<string> = new Set()): Promise<void> {
    for (const entry of await listIfExists(this.#platform.disk, records)) {
      const [namespace, name, uid, ...rest] = entry.split('_');
      if (namespace === undefined || name === undefined || uid === undefined || rest.length > 0) continue;
      if (kept.has(entry)) continue;
      await this.removePod({ namespace, name, uid });
      await this.#platform.disk.removeTree(`${records}/${entry}`);
    }
  }

  /** A pod's name is shortened if necessary, so that the link keeps the container's ID. */
  #linkOf({ namespace, name }: Pod, container: Container): string {
    const suffix = `_${namespace}_${container.name}-${container.id}.log`;
    return `${this.#links}/${name.slice(0, fileNameLengthMax - suffix.length)}${suffix}`;
  }

  /** Leaves the mode of an existing directory as its owner has set it. */
  async #ensure(directory: string): Promise<void> {
    const { disk, files } = this.#platform;
    if (await disk.exists(directory)) return;
    await disk.makeDirectory(directory);
    await files.setAccess(directory, { mode: directoryMode });
  }

  async #resolve(path: string): Promise<string | undefined> {
    try {
      return await this.#platform.files.resolve(path);
    } catch (error) {
      // After an I/O error the path may exist, so the caller must retry.
      if (error instanceof DiskError && error.code !== 'EIO') return undefined;
      throw error;
    }
  }
}

async function ignoreExisting<T>(creation: Promise<T>): Promise<T | undefined> {
  try {
    return await creation;
  } catch (error) {
    if (error instanceof DiskError && error.code === 'EEXIST') return undefined;
    throw error;
  }
}
