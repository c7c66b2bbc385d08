import { must } from '../../../base/assert.ts';
import { decodeUtf8 } from '../../../base/bytes.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { ChildProcess, DetachedProcess } from '../../../platform/processes.ts';
import { readFileIfExists } from '../files.ts';
import { RuntimeError } from '../runtime.ts';
import type { ExecOptions } from '../runtime.ts';
import type { Seccomp } from '../seccomp/seccomp.ts';
import type { Cgroups } from './cgroups.ts';
import type { ContainerDriver, StartFiles } from './container-driver.ts';
import { buildMountTables } from './container-mounts.ts';
import { identityFile, insideScript, outsideScript, supervisorName } from './container-script.ts';
import { toolsPath } from './privileges.ts';
import type { ContainerSpec } from './container-spec.ts';
import { buildExecCommand } from './exec-command.ts';
import { readKernelFile } from './host-access.ts';
import type { ContainerHandle } from './isolation.ts';
import type { Privileges } from './privileges.ts';

export interface ScriptDriverOptions {
  /** Maps the container's root to the agent's user, so that the agent does not need root. */
  readonly hasUserNamespace: boolean;
  readonly hasOneUser: boolean;
  /** If undefined, resources are not limited. */
  readonly cgroups: Cgroups | undefined;
  /** If undefined, system calls are not filtered. */
  readonly seccomp: Seccomp | undefined;
  /** The PATH of the host's tools. */
  readonly toolPath: string;
}

/** The maximum depth of the supervisor below the launched process. With a terminal, script(1) is its parent. */
const supervisorDepthMax = 1;
/** How much of the output of `exec` is searched for `notStarted`. */
const startErrorLength = 200;
/** Matches the error that setpriv, env or perl prints when the program does not exist. */
const notStarted = /^\S*(setpriv: failed to execute|env: .*: No such file|cannot execute )/;

/** Starts containers with shell scripts that use the host's util-linux and coreutils. */
export class ScriptDriver implements ContainerDriver {
  readonly #platform: Platform;
  readonly #options: ScriptDriverOptions;

  constructor(platform: Platform, options: ScriptDriverOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  async prepare(spec: ContainerSpec): Promise<StartFiles> {
    const { boundingSet, noNewPrivileges, filter } = spec.privileges;
    const tables = buildMountTables(spec);
    await this.#platform.disk.makeDirectory(`${spec.runDirectory}/stage`);
    return {
      layerLinks: tables.layerLinks,
      script: outsideScript(spec),
      files: {
        fstab: tables.system,
        'stage/directories': tables.directories,
        'stage/files': tables.files,
        'inside.sh': insideScript(spec, tables),
        ...(tables.devices.table !== '' && { 'fstab.devices': tables.devices.table }),
      },
      handle: { boundingSet, noNewPrivileges, ...(filter !== undefined && { filter }), toolsPath },
    };
  }

  async exec(handle: ContainerHandle, program: DetachedProcess, options: ExecOptions): Promise<ChildProcess> {
    const { disk, processes } = this.#platform;
    const { cgroups, toolPath } = this.#options;
    const pid = await this.firstProcess(program);
    const identity = await readFileIfExists(disk, identityFile(must(handle.runFolder)));
    if (pid === undefined || identity === undefined || identity.length === 0) {
      throw new RuntimeError('NotFound', 'the container has exited');
    }
    const target = {
      handle,
      pid,
      identity: decodeUtf8(identity),
      cgroupDirectories: handle.cgroup === undefined ? [] : (cgroups?.directories(handle.cgroup) ?? []),
      privileges: this.privileges(must(handle.boundingSet), handle.noNewPrivileges, handle.filter),
    };
    const { command, environment } = buildExecCommand(target, options);
    let firstOutput = '';
    const child = await processes.spawn({
      command,
      environment: { ...environment, PATH: toolPath },
      workingDirectory: '/',
      output: (stream, bytes) => {
        if (firstOutput.length < startErrorLength)
          firstOutput += decodeUtf8(bytes.subarray(0, startErrorLength));
        options.output(stream, bytes);
      },
      interactive: options.interactive,
    });
    const exited = child.exited.then((status) => {
      if (status.exitCode < 126 || !notStarted.test(firstOutput)) return status;
      const message = `cannot start ${options.command[0]}: no such program in the container`;
      throw new RuntimeError('StartFailed', message);
    });
    return { ...child, signal: (signal) => child.signal(signal), exited };
  }

  privileges(
    bounding: string,
    noNewPrivileges: boolean | undefined,
    filter: Privileges['filter'],
  ): Privileges {
    const { hasUserNamespace, hasOneUser, seccomp } = this.#options;
    return {
      hasUserNamespace,
      hasOneUser,
      boundingSet: bounding,
      noNewPrivileges: noNewPrivileges === true,
      filter,
      capset: seccomp?.perlCalls?.capset,
    };
  }

  /** The container's first process is the child of its supervisor. */
  async firstProcess(program: DetachedProcess): Promise<number | undefined> {
    let pid: number | undefined = program.pid;
    for (let depth = 0; depth <= supervisorDepthMax && pid !== undefined; depth++) {
      const command = await readKernelFile(this.#platform.disk, `/proc/${pid}/cmdline`);
      pid = await this.#firstChild(pid);
      if (command?.split('\0').includes(supervisorName) === true) return pid;
    }
    return undefined;
  }

  async #firstChild(pid: number): Promise<number | undefined> {
    const text = await readKernelFile(this.#platform.disk, `/proc/${pid}/task/${pid}/children`);
    const first = text?.split(' ')[0];
    return first === undefined || first === '' ? undefined : Number(first);
  }
}
