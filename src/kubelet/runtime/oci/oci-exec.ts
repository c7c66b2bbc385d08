import { must } from '../../../base/assert.ts';
import { embedFile } from '../../../embed/embed-file.ts';
import { DiskError } from '../../../platform/errors.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { ChildProcess, ExitStatus, Signal } from '../../../platform/processes.ts';
import { removeIfExists } from '../files.ts';
import { withPipes } from '../isolation/exec-command.ts';
import { readKernelFile, rejectNul, runScript, writeText } from '../isolation/host-access.ts';
import type { ContainerHandle } from '../isolation/isolation.ts';
import { RuntimeError } from '../runtime.ts';
import type { ExecOptions } from '../runtime.ts';
import { inTerminal, signalWord } from '../../../base/shell.ts';
import { environmentList } from './bundle-config.ts';
import { handOverPipes } from './id-mapping.ts';
import { containerId, runtimeCommand, supervision } from './oci-program.ts';
import type { OciContainer } from './oci-program.ts';

export interface OciExecTarget {
  readonly handle: ContainerHandle;
  readonly container: OciContainer;
  /** The words that start the runtime in the pod's namespaces, if it cannot join them itself. */
  readonly enterPod: readonly string[];
  readonly toolPath: string;
  readonly prctl: number | undefined;
}

/**
 * Signals the process group of the command, which the runtime puts in a new session. It waits for the PID file,
 * because the command may still be starting. Arguments: the prefix of the files, and the signal.
 */
const signalScript = embedFile(import.meta, 'signal-exec.sh');

/** Starts a process in a container, with the user and the privileges that its bundle specifies. */
export async function execInContainer(
  platform: Platform,
  target: OciExecTarget,
  options: ExecOptions,
): Promise<ChildProcess> {
  const { containment, disk, processes, random } = platform;
  const { container, toolPath, prctl } = target;
  const { command, terminal, output, interactive } = options;
  const files = `${container.stateDirectory}/exec-${random.bytes(8).toHex()}`;
  const removeFiles = () =>
    Promise.all(['json', 'pid', 'log'].map((type) => removeIfExists(disk, `${files}.${type}`)));
  const { prefix, flags } = supervision(prctl, terminal, `${files}.pid`);
  const args = ['exec', '--process', `${files}.json`, ...flags, ...(terminal ? ['--tty'] : []), containerId];
  const runtime = [
    ...target.enterPod,
    ...prefix,
    ...runtimeCommand(container, '--log', `${files}.log`, ...args),
  ];
  const { firstHostId } = target.handle;
  const enter = `enter() { ${firstHostId === undefined ? '' : `${handOverPipes(firstHostId)}; `}exec "$@"; }`;
  let child: ChildProcess;
  try {
    await writeProcessFile(platform, `${files}.json`, target.handle, options);
    child = await processes.spawn({
      command: terminal
        ? inTerminal(runtime)
        : ['/bin/sh', '-c', `umask 022\n${enter}\n${withPipes}`, 'drydock-exec', ...runtime],
      environment: { PATH: toolPath },
      workingDirectory: '/',
      output,
      interactive,
    });
  } catch (error) {
    await removeFiles();
    throw error;
  }

  let hasExited = false;
  const checkStarted = async (status: ExitStatus): Promise<ExitStatus> => {
    hasExited = true;
    if (status.exitCode === 0 || (await disk.exists(`${files}.pid`))) return status;
    const line = (await readKernelFile(disk, `${files}.log`))?.trim().split('\n').at(-1) ?? '';
    if (line === '') return status;
    const problem = /msg="(.*)"/.exec(line)?.[1]?.replaceAll('\\"', '"') ?? line;
    throw new RuntimeError('StartFailed', `cannot start ${command[0]}: ${problem}`);
  };
  const send = async (signal: Signal): Promise<void> => {
    if (hasExited) return;
    const { exitCode } = await runScript(processes, toolPath, signalScript, files, signalWord(signal));
    if (exitCode !== 0 || signal === 'SIGKILL') child.signal(signal);
  };
  return {
    ...child,
    exited: child.exited.then(checkStarted).finally(removeFiles),
    signal: (signal) =>
      void send(signal).catch((error: unknown) => {
        child.signal(signal);
        containment.contain('request', error, { task: 'signal an exec process' });
      }),
  };
}

async function writeProcessFile(
  { disk }: Platform,
  path: string,
  { runFolder, environment }: ContainerHandle,
  { command, terminal }: ExecOptions,
): Promise<void> {
  rejectNul(command.join());
  const exited = new RuntimeError('NotFound', 'the container has exited');
  const config = await readKernelFile(disk, `${must(runFolder)}/config.json`);
  if (config === undefined) throw exited;
  const { process } = JSON.parse(config) as { readonly process: object };
  const env = environmentList({ ...(terminal && { TERM: 'xterm' }), ...environment });
  try {
    await writeText(disk, path, JSON.stringify({ ...process, args: command, env, terminal }));
  } catch (error) {
    throw error instanceof DiskError && error.code === 'ENOENT' ? exited : error;
  }
}
