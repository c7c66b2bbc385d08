import type { Container, Pod } from '../../../src/api/types/pod.ts';
import { must } from '../../../src/base/assert.ts';
import { decodeUtf8 } from '../../../src/base/bytes.ts';
import type { ContainerPlan } from '../../../src/kubelet/runtime/isolation/isolation.ts';
import type { ProgramProcess } from '../../engine/core/programs.ts';
import type { Host } from '../../engine/host.ts';
import type { FileSystem } from '../../engine/disk/file-system.ts';
import { accountDirectory } from './api-route.ts';
import type { ContainerProgram } from './container-program.ts';
import type { FileEntry } from './guest-files.ts';
import type { Guest } from './scenario-guest.ts';

/** The exit code of a process that SIGTERM has ended. */
const terminatedExitCode = 143;
/** Limits the walk through a mounted directory. */
const depthMax = 8;

/**
 * kubebuilder's manifests enable a metrics server with TLS. Nothing can connect to it, and generating its RSA keys
 * takes several seconds at each start.
 */
const replacedArguments = new Map([['--metrics-bind-address=:8443', '--metrics-bind-address=0']]);

interface GuestContainer {
  readonly host: Host;
  readonly pid: number;
  readonly plan: ContainerPlan;
  readonly pod: Pod;
  readonly container: Container;
  readonly self: ProgramProcess;
  readonly program: ContainerProgram;
}

/** Runs a guest as the process of a container, and resolves with its exit code. */
export function runInContainer(
  guest: Guest,
  { host, pid, plan, pod, container, self, program }: GuestContainer,
): Promise<number> {
  const child = must(host.processes.running.get(pid));
  const { incarnation } = child;
  const { fileSystem } = host.disk;
  const mounts = plan.config.mounts ?? [];
  const account = mounts.find(({ containerPath }) => containerPath === accountDirectory);
  const readers = mounts.map(({ hostPath, containerPath }) => {
    const read = () => filesAt(fileSystem, hostPath, containerPath);
    const { subPath, subPathExpr } =
      container.volumeMounts?.find(({ mountPath }) => mountPath === containerPath) ?? {};
    // As in Kubernetes, a mount of a subpath receives no updates.
    const fixed = subPath || subPathExpr ? read() : undefined;
    return () => fixed ?? read();
  });
  const onTerminate = (handle: () => void): void =>
    self.onSignal('SIGTERM', () => {
      program.terminating();
      handle();
    });
  return new Promise((resolve, reject) => {
    onTerminate(() => resolve(terminatedExitCode));
    const kill = (): void => child.kill();
    const running = guest.run({
      host,
      incarnation,
      platform: self.platform,
      sender: {
        get isUp() {
          return incarnation.alive;
        },
        epoch: 0,
        kill,
        // The kubelet restarts the container.
        restart: () => {},
      },
      hostname: plan.pod.name,
      namespace: plan.pod.namespace,
      args: argumentsOf(plan.command, container).map((word) => replacedArguments.get(word) ?? word),
      env: plan.environment,
      files: () => readers.flatMap((read) => read()),
      mountPoints: (container.volumeMounts ?? []).map(({ name, mountPath, readOnly }) => ({
        path: mountPath,
        isWritable:
          !readOnly && pod.spec.volumes?.find((one) => one.name === name)?.['emptyDir'] !== undefined,
      })),
      token: () => {
        const [file] = account === undefined ? [] : filesAt(fileSystem, `${account.hostPath}/token`, '');
        return file === undefined ? '' : decodeUtf8(file[1]);
      },
      kill,
      program,
      onTerminate,
    });
    running.then(resolve, reject);
  });
}

/** Removes from a container's command line what the guest's program replaces: the executable, and Node's script. */
export function argumentsOf(
  line: readonly string[],
  { command = [], args = [] }: Container,
): readonly string[] {
  if (command.length === 0) return args.length === 0 ? [] : line;
  const [executable = '', ...rest] = line;
  if (!/(^|\/)(node|tsx)$/.test(executable)) return rest;
  return rest.slice(rest.findIndex((word) => /\.[cm]?[jt]s$/.test(word)) + 1);
}

/** Returns the files at or below `hostPath`, with the paths at which the container sees them. */
function filesAt(fileSystem: FileSystem, hostPath: string, path: string, depth = 0): readonly FileEntry[] {
  const inode = hostPath === '' || depth > depthMax ? undefined : fileSystem.lookUp(hostPath);
  if (inode?.type === 'file') return [[path, inode.read(0, inode.sizeBytes)]];
  if (inode === undefined) return [];
  // The kubelet keeps the versions of a projected volume in directories whose names start with two dots.
  return fileSystem
    .list(hostPath)
    .filter((name) => !name.startsWith('..'))
    .flatMap((name) =>
      filesAt(fileSystem, `${hostPath}/${name}`, `${path.replace(/\/$/, '')}/${name}`, depth + 1),
    );
}
