import { join, resolve } from 'node:path';

import type { LogBounds } from '../../kubelet/runtime/container-log.ts';
import { CriRuntime } from '../../kubelet/runtime/cri/cri-runtime.ts';
import { noRegistries, type Registries } from '../../kubelet/runtime/images/registries.ts';
import { RuntimeError } from '../../kubelet/runtime/runtime.ts';
import type { Platform } from '../../platform/platform.ts';
import { UserError } from '../../base/user-error.ts';
import { readInputBytes } from '../files/input-file.ts';
import { writeContainerdHosts } from './containerd-hosts.ts';
import type { RuntimeName } from './runtime-name.ts';

export interface RuntimeChoice {
  readonly runtime?: RuntimeName;
  /**
   * Socket of a CRI runtime, as `unix:///PATH` or a path. Defaults to the first standard socket that exists.
   */
  readonly containerRuntimeEndpoint?: string;
  /** The node's mirrors, CAs and credentials. */
  readonly registries?: Registries | undefined;
  readonly logBounds?: LogBounds;
}

/** The directory, in an agent's data directory, that has an entry for each pod under containerd. */
export const containerdLogDirectory = 'container-logs';

/** The sockets of a standalone containerd and of the one in k3s. */
const standardSockets = ['/run/containerd/containerd.sock', '/run/k3s/containerd/containerd.sock'];

/**
 * Connects to containerd if `choice` selects it. Returns undefined if the embedded runtime should be used.
 */
export async function openContainerd(
  platform: Platform,
  choice: RuntimeChoice,
  node: {
    readonly nodeName: string;
    readonly dataDirectory: string;
    readonly hostIP: string;
    readonly logRoot?: string | undefined;
  },
): Promise<CriRuntime | undefined> {
  if (choice.runtime !== 'auto' && choice.runtime !== 'containerd') return undefined;
  const isOptional = choice.runtime === 'auto';
  const socket = await findContainerdSocket(platform, choice.containerRuntimeEndpoint);
  if (socket === undefined) {
    if (isOptional) return undefined;
    throw new UserError(
      `no containerd socket found at ${standardSockets.join(' or ')}: start containerd, or specify --container-runtime-endpoint`,
    );
  }
  try {
    const { nodeName, hostIP, dataDirectory, logRoot } = node;
    return await CriRuntime.open(platform, {
      socket,
      nodeName,
      hostIP,
      logDirectory: join(dataDirectory, containerdLogDirectory),
      logRoot,
      logBounds: choice.logBounds,
      registries: choice.registries,
    });
  } catch (error) {
    if (!(error instanceof RuntimeError)) throw error;
    const hint =
      error.code === 'Unsupported'
        ? '; Docker’s containerd has CRI turned off: see disabled_plugins in its config.toml'
        : '';
    const problem = `${socket} cannot run pods: ${error.message}${hint}`;
    if (!isOptional) throw new UserError(problem, { cause: error });
    platform.logger.warn('containerd is unusable, using the embedded runtime', { problem });
    return undefined;
  }
}

/** Writes the node's mirrors and CAs for containerd, and warns if its configuration does not seem to use them. */
export function configureContainerdHosts(
  { logger }: Platform,
  dataDirectory: string,
  registries: Registries = noRegistries,
): void {
  const directory = resolve(dataDirectory, 'containerd', 'certs.d');
  if (!writeContainerdHosts(directory, registries)) return;
  if (readInputBytes('/etc/containerd/config.toml')?.includes(directory) === true) return;
  logger.warn('containerd uses the mirrors and CAs of registries.yaml only if it is configured to', {
    remedy: `set config_path = "${directory}" in the registry section of its config.toml, and restart it`,
  });
}

export async function findContainerdSocket(
  platform: Platform,
  endpoint: string | undefined,
): Promise<string | undefined> {
  const configured = endpoint ?? process.env['CONTAINER_RUNTIME_ENDPOINT'];
  if (configured !== undefined && configured !== '') {
    const path = configured.replace(/^unix:\/\//, '');
    if (path.startsWith('/')) return path;
    throw new UserError(
      `invalid container runtime endpoint "${configured}": expected a Unix socket such as unix:///run/containerd/containerd.sock`,
    );
  }
  for (const path of standardSockets) if (await platform.disk.exists(path)) return path;
  return undefined;
}
