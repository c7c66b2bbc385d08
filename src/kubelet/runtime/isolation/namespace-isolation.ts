import { must } from '../../../base/assert.ts';
import { decodeUtf8, encodeUtf8 } from '../../../base/bytes.ts';
import { DiskError } from '../../../platform/errors.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { ChildProcess, KeptProcess } from '../../../platform/processes.ts';
import { openEmpty, readWhole } from '../files.ts';
import { RuntimeError } from '../runtime.ts';
import type {
  ContainerConfig,
  ContainerResources,
  ContainerStats,
  ExecOptions,
  Mount,
  PodSandboxConfig,
} from '../runtime.ts';
import { inTerminal, quoteAll, signalWord } from '../shell.ts';
import { boundingSet } from './capabilities.ts';
import type { Cgroups } from './cgroups.ts';
import {
  fstab,
  insideScript,
  outsideScript,
  ownFstab,
  ownFstabFile,
  rightsFile,
  tools,
} from './container-script.ts';
import type { ContainerScript, IsolationBase, ScriptMount } from './container-script.ts';
import type { ContainerPlace, ContainerPlan, Isolation, PreparedContainer } from './isolation.ts';
import { ProcessIsolation } from './process-isolation.ts';
import { installing } from '../seccomp/seccomp.ts';
import type { Seccomp } from '../seccomp/seccomp.ts';

export interface NamespaceIsolationOptions {
  readonly base: IsolationBase;
  /** Without root: the container's root is this user. */
  readonly hasUserNamespace: boolean;
  /** Undefined: nothing is limited. */
  readonly cgroups: Cgroups | undefined;
  /** Undefined: containers may call all that the kernel has. */
  readonly seccomp: Seccomp | undefined;
  /** PATH of the host's own tools. */
  readonly toolPath: string;
}

/** Variables that change what the host's own tools do, before a program has lost their rights (I2). */
const loaderVariable =
  /^(LD_|GLIBC_|GCONV_|LOCPATH|NLSPATH|MALLOC_|PERL|BASH_|LC_|(PATH|ENV|PS4|(BASH|SHELL)(OPTS)?|LANG(UAGE)?)$)/;
/** Where the tools and the host's root are while a container is made (container-script.ts). */
const ownPlace = /(^|\/)dev\/(.*\/)?\.(tools|host)(\/|$)/;

const complaintLength = 200;
const cgroupWaitsMillis = [10, 50, 200, 1000];
/** What the last tool before a program says when there is none. */
const notStarted = /^\S*(setpriv: failed to execute|env: .*: No such file|cannot execute )/;

/** A program of `toolsFolder`, from inside a container. */
function tool(name: string): readonly string[] {
  return `${tools}/${name}`.split(' ');
}

/** What is mounted inside another mount must come after it. */
function depthOf({ containerPath }: ScriptMount): number {
  return containerPath.split('/').filter((name) => name !== '').length;
}

/** A container is a process tree with its own root, made of overlays, mounts and namespaces by the host's own tools. */
export class NamespaceIsolation implements Isolation {
  readonly level: 'namespaces' | 'user-namespaces';
  readonly description: string;
  readonly withholds: readonly 'resources'[];
  readonly filtersCalls: boolean;
  readonly takesImages = true;
  readonly #platform: Platform;
  readonly #options: NamespaceIsolationOptions;
  readonly #plain: ProcessIsolation;

  constructor(platform: Platform, options: NamespaceIsolationOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#plain = new ProcessIsolation(platform);
    this.level = options.hasUserNamespace ? 'user-namespaces' : 'namespaces';
    this.withholds = options.cgroups === undefined ? ['resources'] : [];
    const limits = options.cgroups === undefined ? 'no limits on CPU and memory' : 'limits on CPU and memory';
    const users = options.hasUserNamespace ? 'one user' : 'users and capabilities';
    const calls = options.seccomp === undefined ? 'no seccomp' : 'seccomp';
    this.filtersCalls = options.seccomp !== undefined;
    this.description = `containers have their own files, processes and host name, ${users}, ${calls}, ${limits}`;
  }

  async refusals({ security = {}, mounts = [] }: ContainerConfig): Promise<readonly string[]> {
    const { seccomp, hasUserNamespace } = this.#options;
    const { user, group, supplementalGroups = [], seccompProfile } = security;
    await seccomp?.filterFor(security);
    const others = [user, group, ...supplementalGroups].filter(
      (id) => ![undefined, '', 0, 'root'].includes(id),
    );
    return [
      hasUserNamespace && others.length > 0 && 'users and groups other than root',
      seccomp === undefined &&
        seccompProfile !== undefined &&
        `the seccomp profile ${seccompProfile} (is perl installed?)`,
      ...mounts.map(({ containerPath }) => ownPlace.test(containerPath) && `a mount at ${containerPath}`),
    ].filter((refused) => refused !== false);
  }

  async prepare(plan: ContainerPlan): Promise<PreparedContainer> {
    const { pod, config, workFolder, environment, workingDirectory, stopSignal } = plan;
    // Links lead elsewhere once the host's root is gone.
    const runFolder = await this.#platform.files.resolve(plan.runFolder);
    const { cgroups, hasUserNamespace, base, toolPath } = this.#options;
    const { security = {}, resources = {}, mounts = [] } = config;
    const cgroup = `${pod.cgroupParent ?? `/kubepods/pod${pod.uid}`}/${plan.id}`;
    const hostname = pod.hostname ?? pod.name;
    const filter = await this.#options.seccomp?.filterFor(security);
    const script: ContainerScript = {
      base,
      hasUserNamespace,
      runFolder,
      layers: plan.layers,
      hostname,
      shares: {
        network: pod.host?.network === true,
        pid: pod.host?.pid === true,
        ipc: pod.host?.ipc === true,
      },
      networkPath: plan.networkPath,
      cgroup: {
        folders: cgroups?.folders(cgroup) ?? [],
        delegation: cgroups?.delegation(cgroup) ?? [],
        limits: cgroups?.limits(cgroup, resources) ?? [],
      },
      oomScoreAdjust: resources.oomScoreAdjust,
      mounts: [
        await this.#findMount({ hostPath: workFolder, containerPath: workFolder, readOnly: false }),
        ...(await this.#networkFiles(plan, runFolder, hostname)),
        ...(await Promise.all(mounts.map((mount) => this.#findMount(mount)))),
      ].toSorted((a, b) => depthOf(a) - depthOf(b)),
      isPrivileged: security.privileged === true,
      readOnlyRoot: security.readOnlyRoot === true,
      noNewPrivileges: security.noNewPrivileges === true,
      filter,
      mustNotBeRoot: security.mustNotBeRoot === true,
      boundingSet: boundingSet(security),
      user: plan.user,
      supplementalGroups: security.supplementalGroups ?? [],
      workingDirectory,
      environment,
      command: plan.command,
    };
    await this.#write(`${runFolder}/fstab`, fstab(script));
    await this.#write(ownFstabFile(runFolder), ownFstab(script));
    await this.#write(`${runFolder}/inside.sh`, insideScript(script, `${runFolder}/fstab`));
    await this.#write(`${runFolder}/outside.sh`, outsideScript(script, `${runFolder}/inside.sh`));
    const outside = ['sh', `${runFolder}/outside.sh`] as const;
    const before = ['sh', `${runFolder}/terminal.sh`] as const;
    if (config.terminal === true) await this.#write(before[1], `exec ${quoteAll(inTerminal(outside))}\n`);
    return {
      launch: {
        command: config.terminal === true ? before : outside,
        environment: { PATH: toolPath },
        workingDirectory: '/',
        prepares: true,
      },
      place: {
        environment,
        workingDirectory,
        stopSignal,
        boundingSet: script.boundingSet,
        noNewPrivileges: script.noNewPrivileges,
        ...(filter !== undefined && { filter }),
        runFolder,
        ...(cgroups !== undefined && { cgroup }),
      },
    };
  }

  async exec(place: ContainerPlace, program: KeptProcess, options: ExecOptions): Promise<ChildProcess> {
    const { terminal, command, output, talks } = options;
    const { cgroups, hasUserNamespace, toolPath } = this.#options;
    const first = await this.#firstProcess(place, program);
    const identity = await readWhole(this.#platform.disk, rightsFile(must(place.runFolder)));
    if (first === undefined || identity === undefined)
      throw new RuntimeError('NotFound', 'the container has just ended');
    const environment = terminal ? { TERM: 'xterm', ...place.environment } : place.environment;
    const variables = Object.entries(environment);
    const late = variables
      .filter(([name]) => loaderVariable.test(name))
      .map(([name, value]) => `${name}=${value}`);
    const [uid, gid, groups] = decodeUtf8(identity).trim().split(' ');
    const enter = [
      'nsenter',
      `--target=${first}`,
      ...(hasUserNamespace ? ['--user', '--preserve-credentials'] : []),
      '--mount',
      '--uts',
      '--ipc',
      '--net',
      '--pid',
      '--root',
      `--wdns=${place.workingDirectory}`,
    ];
    const rights = [
      ...(hasUserNamespace ? [] : [`--reuid=${uid}`, `--regid=${gid}`, `--groups=${groups}`]),
      ...(place.noNewPrivileges === true ? ['--no-new-privs'] : []),
      '--inh-caps=-all',
      `--bounding-set=${must(place.boundingSet)}`,
    ];
    const { filter, noNewPrivileges = false } = place;
    const setRights = [...tool('setpriv'), ...rights];
    const setVariables = late.length === 0 ? [] : [...tool('env'), '--', ...late];
    // In the order of the container's own program (container-script.ts).
    const steps =
      filter === undefined
        ? [...setRights, ...setVariables]
        : noNewPrivileges
          ? [...setRights, ...tool('perl'), ...installing(filter, { isPrivileged: false, late })]
          : [...tool('perl'), ...installing(filter, { isPrivileged: true }), ...setRights, ...setVariables];
    const own = [...enter, ...steps, ...command];
    const folders = place.cgroup === undefined ? [] : (cgroups?.folders(place.cgroup) ?? []);
    const script = [...folders.map((folder) => `echo $$ >${folder}/cgroup.procs`), 'exec "$@"'].join('\n');
    const inside: readonly [string, ...string[]] = ['/bin/sh', '-c', script, 'drydock-exec', ...own];
    let said = '';
    const child = await this.#platform.processes.spawn({
      command: terminal ? inTerminal(inside) : inside,
      environment: {
        ...Object.fromEntries(variables.filter(([name]) => !loaderVariable.test(name))),
        PATH: toolPath,
        ...(filter !== undefined && { PERL_BADLANG: '0' }),
      },
      workingDirectory: '/',
      output: (stream, bytes) => {
        // It comes in pieces.
        if (said.length < complaintLength) said += decodeUtf8(bytes.subarray(0, complaintLength));
        output(stream, bytes);
      },
      talks,
    });
    const exited = child.exited.then((status) => {
      if (status.exitCode < 126 || !notStarted.test(said)) return status;
      throw new RuntimeError('StartFailed', `cannot start ${command[0]}: no such program in the container`);
    });
    return { ...child, signal: (signal) => child.signal(signal), exited };
  }

  async signal(place: ContainerPlace, program: KeptProcess, how: 'stop' | 'kill'): Promise<void> {
    const first = await this.#firstProcess(place, program);
    if (first === undefined) {
      // It is still being prepared, or gone.
      await this.#platform.processes.signal(program.pid, program.startId, 'SIGKILL');
      return;
    }
    await this.#run('sh', '-c', `kill -s ${signalWord(how === 'kill' ? 'KILL' : place.stopSignal)} ${first}`);
  }

  async stats(
    containers: ReadonlyMap<string, { readonly place: ContainerPlace; readonly program: KeptProcess }>,
  ): Promise<readonly Omit<ContainerStats, 'atMillis'>[]> {
    const { cgroups } = this.#options;
    if (cgroups === undefined) return await this.#plain.stats(containers);
    const stats: Omit<ContainerStats, 'atMillis'>[] = [];
    for (const [containerId, { place }] of containers) {
      const usage = place.cgroup === undefined ? undefined : await cgroups.usage(place.cgroup);
      if (usage !== undefined) stats.push({ containerId, ...usage });
    }
    return stats;
  }

  async update({ cgroup }: ContainerPlace, resources: ContainerResources): Promise<void> {
    if (cgroup !== undefined) await this.#options.cgroups?.update(cgroup, resources);
  }

  async finish({ cgroup }: ContainerPlace): Promise<{ readonly isOutOfMemory: boolean }> {
    const { cgroups } = this.#options;
    if (cgroups === undefined || cgroup === undefined) return { isOutOfMemory: false };
    const isOutOfMemory = await cgroups.isOutOfMemory(cgroup);
    await this.#removeCgroup(cgroup);
    return { isOutOfMemory };
  }

  async removePod({ cgroupParent, uid }: PodSandboxConfig): Promise<void> {
    if (this.#options.cgroups !== undefined) await this.#removeCgroup(cgroupParent ?? `/kubepods/pod${uid}`);
  }

  async #removeCgroup(cgroup: string): Promise<void> {
    await Promise.all(
      (this.#options.cgroups?.folders(cgroup) ?? []).map((folder) => this.#removeCgroupFolder(folder)),
    );
  }

  /** The kernel takes a moment to let go of a group whose last process has just ended. */
  async #removeCgroupFolder(folder: string): Promise<void> {
    const { files, clock } = this.#platform;
    for (const waitMillis of [...cgroupWaitsMillis, undefined]) {
      try {
        await files.removeDirectory(folder);
        return;
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
        // What is left of it does no harm.
        if (error.code === 'ENOENT' || waitMillis === undefined) return;
        await clock.sleep(waitMillis);
      }
    }
  }

  /** The process that has pid 1 inside, by its pid on the host. */
  async #firstProcess({ terminal }: ContainerPlace, { pid }: KeptProcess): Promise<number | undefined> {
    const outer = terminal === true ? await this.#firstChild(pid) : pid;
    return outer === undefined ? undefined : await this.#firstChild(outer);
  }

  async #firstChild(pid: number): Promise<number | undefined> {
    const text = await this.#readProc(`/proc/${pid}/task/${pid}/children`);
    const first = text?.split(' ')[0];
    return first === undefined || first === '' ? undefined : Number(first);
  }

  async #readProc(path: string): Promise<string | undefined> {
    try {
      const file = await this.#platform.disk.open(path, 'read');
      return decodeUtf8(await file.read(0, 16 * 1024).finally(() => file.close()));
    } catch (error) {
      // ENOENT, or ESRCH when the process ends just now.
      if (error instanceof DiskError && (error.code === 'ENOENT' || error.code === 'EOTHER'))
        return undefined;
      throw error;
    }
  }

  /** /etc/hosts, /etc/hostname and /etc/resolv.conf, unless the pod brings its own. */
  async #networkFiles({ pod, config, ip }: ContainerPlan, runFolder: string, hostname: string) {
    const { disk } = this.#platform;
    const dns = pod.dns;
    const resolver =
      dns === undefined
        ? decodeUtf8((await readWhole(disk, '/etc/resolv.conf')) ?? new Uint8Array(0))
        : [
            ...dns.servers.map((server) => `nameserver ${server}`),
            ...(dns.searches.length > 0 ? [`search ${dns.searches.join(' ')}`] : []),
            ...(dns.options.length > 0 ? [`options ${dns.options.join(' ')}`] : []),
            '',
          ].join('\n');
    const files = {
      'resolv.conf': resolver,
      hostname: `${hostname}\n`,
      hosts: `127.0.0.1\tlocalhost\n::1\tlocalhost\n${ip}\t${hostname}\n`,
    };
    const taken = new Set(config.mounts?.map(({ containerPath }) => containerPath));
    const mounts = [];
    for (const [name, text] of Object.entries(files)) {
      const containerPath = `/etc/${name}`;
      if (taken.has(containerPath)) continue;
      await this.#write(`${runFolder}/${name}`, text);
      await this.#platform.files.setAccess(`${runFolder}/${name}`, { mode: 0o644 });
      mounts.push({ hostPath: `${runFolder}/${name}`, containerPath, readOnly: false, isFolder: false });
    }
    return mounts;
  }

  async #findMount({ hostPath, containerPath, readOnly }: Mount): Promise<ScriptMount> {
    const { files } = this.#platform;
    const facts = await files.describe(hostPath);
    // What is not there `mount` complains of.
    const path = facts === undefined ? hostPath : await files.resolve(hostPath);
    return { hostPath: path, isFolder: facts?.type === 'directory', containerPath, readOnly };
  }

  async #write(path: string, text: string): Promise<void> {
    // A shell drops it, and then reads other words than were checked.
    if (text.includes('\0'))
      throw new RuntimeError('StartFailed', 'a command, a variable or a path of the container holds a NUL');
    const file = await openEmpty(this.#platform.disk, path);
    try {
      await file.write(0, encodeUtf8(text));
    } finally {
      await file.close();
    }
  }

  async #run(...command: readonly [string, ...string[]]): Promise<void> {
    const environment = { PATH: this.#options.toolPath };
    const child = await this.#platform.processes.spawn({
      command,
      environment,
      workingDirectory: '/',
      output: () => {},
    });
    await child.exited;
  }
}
