import { ProcessError } from '../../../platform/errors.ts';
import type { Platform } from '../../../platform/platform.ts';
import { prepareOciFeatures } from '../oci/oci-features.ts';
import { countEscapes, findOciPrograms, isAddOnRuntime } from '../oci/oci-program.ts';
import { Seccomp } from '../seccomp/seccomp.ts';
import { Cgroups } from './cgroups.ts';
import { readKernelFile } from './host-access.ts';
import type { HostImageOptions } from './host-image.ts';
import { prepareBase } from './isolation-base.ts';
import { probeIsolation, probeLayerCount } from './isolation-probe.ts';
import type { Isolation, IsolationLevel } from './isolation.ts';
import { NamespaceIsolation } from './namespace-isolation.ts';
import type { NamespaceIsolationOptions } from './namespace-isolation.ts';
import { ProcessIsolation } from './process-isolation.ts';

/** The features that do not work at the chosen level, with the cause of each. */
export type IsolationProblems = Partial<
  Record<
    'limits' | 'layers' | 'exec' | 'seccomp' | 'appArmor' | 'preferredRuntime' | 'patchedRuntime',
    string
  >
>;

export interface IsolationChoice {
  readonly isolation: Isolation;
  /** Why each stronger level is unavailable. */
  readonly rejections: readonly string[];
  readonly problems: IsolationProblems;
}

/** A key has what the probe of a level depends on, apart from the machine and the release. */
export interface PassedProbes {
  has(key: string): boolean;
  add(key: string): void;
}

export interface IsolationRequest extends HostImageOptions {
  /** The absolute path of a directory reserved for the isolation's files. */
  readonly directory: string;
  /** Where the probe container has its files. Defaults to `probe` in `directory`. */
  readonly probeDirectory?: string | undefined;
  /** Lets a start skip the probe container where an equal one has passed. */
  readonly passedProbes?: PassedProbes | undefined;
  /** The PATH of the host's tools. */
  readonly toolPath: string;
  /** The path of the release's runc. It need not exist. */
  readonly bundledRuntime?: string;
  /** Defaults to the strongest level that works. */
  readonly level?: IsolationLevel;
  /** The directory of `Localhost` seccomp profiles. Defaults to that of the upstream kubelet. */
  readonly profileDirectory?: string;
  readonly mountOwner?: NamespaceIsolationOptions['mountOwner'];
  /** The CPU quota of all pods together, if they have one. */
  readonly cpuQuotaMicrosMax?: number | undefined;
}

/** Its name sorts after the files of distributions, so that the setting wins at every boot. */
const sysctlFile = '/etc/sysctl.d/99-zz-drydock.conf';

/** The sysctls with which distributions forbid user namespaces, each with the value that does so. */
const userNamespaceSwitches = [
  { name: 'kernel.apparmor_restrict_unprivileged_userns', forbids: '1', allows: '0' },
  { name: 'kernel.unprivileged_userns_clone', forbids: '0', allows: '1' },
  { name: 'user.max_user_namespaces', forbids: '0', allows: '15000' },
];

/**
 * Probes the levels, the strongest first. Rejects with a ProcessError if the requested level does not work.
 */
export async function chooseIsolation(
  platform: Platform,
  request: IsolationRequest,
): Promise<IsolationChoice> {
  const rejections: string[] = [];
  let host: Host | undefined;
  for (const level of ['oci', 'namespaces', 'user-namespaces'] as const) {
    if (request.level !== undefined && request.level !== level) continue;
    try {
      host ??= await inspectHost(platform, request);
      const probed =
        level === 'oci'
          ? probeOciPrograms(platform, request, host)
          : probeLevel(platform, request, host, level);
      return { ...(await probed), rejections };
    } catch (error) {
      if (!(error instanceof ProcessError)) throw error;
      const remedies = level === 'user-namespaces' ? await findUserNamespaceRemedies(platform) : [];
      rejections.push([`${level}: ${error.message}`, ...remedies].join('; '));
    }
  }
  if (request.level !== undefined && request.level !== 'process') {
    const message = `this host does not support the requested isolation: ${rejections.join('; ')}`;
    throw new ProcessError('EOTHER', message);
  }
  return { isolation: new ProcessIsolation(platform), rejections, problems: {} };
}

/** Returns an isolation that can stop the containers of every level. It is not probed, so it may fail to start any. */
export async function isolationForStopping(
  platform: Platform,
  { directory, toolPath }: IsolationRequest,
): Promise<IsolationChoice> {
  let isolation: Isolation = new ProcessIsolation(platform);
  try {
    const base = await prepareBase(platform, directory, toolPath);
    const level = base.isRoot ? 'namespaces' : 'user-namespaces';
    const cgroups = await findCgroups(platform, base);
    isolation = new NamespaceIsolation(platform, {
      base,
      level,
      cgroups,
      toolPath,
      programs: [],
      seccomp: undefined,
    });
  } catch (error) {
    // Without its tools, the host can only have started plain processes.
    if (!(error instanceof ProcessError)) throw error;
  }
  return { isolation, rejections: [], problems: {} };
}

/** The root of a user namespace also sees the machine's cgroups, which it cannot write. */
async function findCgroups(
  platform: Platform,
  { isRoot, ids }: Host['base'],
  cpuQuotaMicrosMax?: number,
): Promise<Cgroups | undefined> {
  const cgroups = isRoot ? await Cgroups.detect(platform, cpuQuotaMicrosMax) : undefined;
  return ids.isInitial || (await cgroups?.isDelegated()) === true ? cgroups : undefined;
}

/** What the probes of all levels need to know about the host. */
interface Host extends Pick<NamespaceIsolationOptions, 'base' | 'programs' | 'seccomp'> {
  readonly seccompProblem: string | undefined;
}

type ProbedLevel = Pick<IsolationChoice, 'isolation' | 'problems'>;

async function inspectHost(platform: Platform, request: IsolationRequest): Promise<Host> {
  const { directory, toolPath, profileDirectory, bundledRuntime } = request;
  let seccompProblem: string | undefined;
  const report = (problem: string): void => void (seccompProblem = problem);
  const base = await prepareBase(platform, directory, toolPath);
  const seccomp = await Seccomp.detect(platform, toolPath, report, profileDirectory);
  const programs = base.isRoot ? await findOciPrograms(platform, toolPath, bundledRuntime) : [];
  return { base, programs, seccomp, seccompProblem };
}

/** Returns the level `oci` with the first runtime that works. Some versions of crun reject hybrid cgroups. */
async function probeOciPrograms(
  platform: Platform,
  request: IsolationRequest,
  host: Host,
): Promise<ProbedLevel> {
  if (!host.base.isRoot) throw new ProcessError('EOTHER', 'the agent does not run as root');
  const failures: string[] = [];
  for (const [i, { path }] of host.programs.entries()) {
    if (isAddOnRuntime({ path })) continue;
    try {
      const probed = await probeLevel(
        platform,
        request,
        { ...host, programs: host.programs.slice(i) },
        'oci',
      );
      const isWeaker = countEscapes(host.programs[i]!) > countEscapes(host.programs[0]!);
      if (failures.length > 0) probed.problems.preferredRuntime = failures.join('; ');
      if (isWeaker) probed.problems.patchedRuntime = failures.join('; ');
      return probed;
    } catch (error) {
      if (!(error instanceof ProcessError)) throw error;
      failures.push(`${path}: ${error.message}`);
    }
  }
  throw new ProcessError('EOTHER', failures.join('; ') || 'no OCI runtime found: install runc or crun');
}

/**
 * Probes one isolation level. A healthy host needs one probe. If that fails, further probes find the feature
 * that causes it.
 */
async function probeLevel(
  platform: Platform,
  {
    directory,
    probeDirectory = `${directory}/probe`,
    toolPath,
    programDirectories,
    privatePaths,
    passedProbes,
    mountOwner,
    cpuQuotaMicrosMax,
  }: IsolationRequest,
  { seccompProblem, ...host }: Host,
  level: NamespaceIsolationOptions['level'],
): Promise<ProbedLevel> {
  const problems: IsolationProblems = {};
  const hasUserNamespace = level === 'user-namespaces';
  const { ids } = host.base;
  if (level === 'namespaces' && !host.base.isRoot)
    throw new ProcessError('EOTHER', 'the agent does not run as root');
  const { features, appArmorProblem } =
    level === 'oci' ? await prepareOciFeatures(platform, { ...host, toolPath }) : {};
  if (appArmorProblem !== undefined) problems.appArmor = appArmorProblem;
  const create = (cgroups: Cgroups | undefined): Isolation =>
    new NamespaceIsolation(platform, {
      ...host,
      level,
      cgroups,
      features,
      toolPath,
      programDirectories,
      privatePaths,
      mountOwner: ids.hasOneUser ? undefined : mountOwner,
    });
  const probe = (isolation: Isolation, layerCount: number) =>
    probeIsolation(platform, isolation, { directory: probeDirectory, toolPath, layerCount });

  const cgroups = hasUserNamespace ? undefined : await findCgroups(platform, host.base, cpuQuotaMicrosMax);
  const missing = cgroups?.missingControllers ?? [];
  if (cgroups === undefined) {
    if (hasUserNamespace) problems.limits = 'limits need an agent that runs as root';
    else if (ids.isInitial) problems.limits = '/sys/fs/cgroup is not mounted';
    else problems.limits = "no cgroups are delegated to the agent's user namespace";
  } else if (missing.length > 0) {
    const bootRemedy = missing.includes('memory') ? '; boot the kernel with cgroup_enable=memory' : '';
    const remedy = ids.isInitial ? bootRemedy : "; delegate them to the agent's user";
    problems.limits = `missing cgroup controllers: ${missing.join(', ')}${remedy}`;
  }
  if (level === 'oci' && cgroups === undefined && ids.isInitial)
    throw new ProcessError('EOTHER', 'the host has no cgroups');
  let isolation = create(cgroups);
  if (!isolation.supportsSeccomp && seccompProblem !== undefined) problems.seccomp = seccompProblem;
  const key = JSON.stringify([level, host.programs[0], ids, cgroups?.missingControllers, problems]);
  let result = passedProbes?.has(key) === true ? {} : await probe(isolation, probeLayerCount);
  if ((result.start ?? result.exec) === undefined) passedProbes?.add(key);
  if (level === 'oci') {
    // An OCI runtime is used only if everything works, because the next level may do better.
    const failure = result.start ?? result.exec;
    if (failure !== undefined) throw new ProcessError('EOTHER', failure);
  } else if (result.start !== undefined) {
    const unlimited = create(undefined);
    result = await probe(unlimited, 0);
    if (result.start !== undefined) throw new ProcessError('EOTHER', result.start);
    const [layers, limits] = [await probe(unlimited, probeLayerCount), await probe(isolation, 0)];
    if (layers.start !== undefined) problems.layers = layers.start;
    if (limits.start !== undefined) {
      problems.limits = `${limits.start}; /sys/fs/cgroup must be writable, with the controllers delegated to it`;
      isolation = unlimited;
    }
  }
  if (result.exec !== undefined) problems.exec = result.exec;
  return { isolation, problems };
}

export async function findUserNamespaceRemedies({ disk }: Platform): Promise<readonly string[]> {
  const remedies: string[] = [];
  for (const { name, forbids, allows } of userNamespaceSwitches) {
    const value = await readKernelFile(disk, `/proc/sys/${name.replaceAll('.', '/')}`);
    if (value?.trim() !== forbids) continue;
    remedies.push(
      `${name}=${forbids} forbids user namespaces: run as root, or run \`echo ${name}=${allows} | sudo tee -a ${sysctlFile} && sudo sysctl -p ${sysctlFile}\``,
    );
  }
  return remedies;
}
