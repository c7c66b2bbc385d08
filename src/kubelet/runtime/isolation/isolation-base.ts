import { withVariables } from '../../../base/shell.ts';
import { embedFile } from '../../../embed/embed-file.ts';
import { ProcessError } from '../../../platform/errors.ts';
import type { Platform } from '../../../platform/platform.ts';
import { lastStepProgram } from '../seccomp/loader.ts';
import { isInMask } from './capabilities.ts';
import { kernelPaths } from './kernel-paths.ts';
import { readKernelFile, runScript } from './host-access.ts';
import { readIdMaps, type IdMaps } from './id-maps.ts';
import { readTail } from '../files.ts';
import { toolNames } from './privileges.ts';

/** The files that a node prepares once for all its containers, and the detected properties of the host. */
export interface IsolationBase {
  /** The programs that run inside a container before its command, with their libraries. */
  readonly toolsDirectory: string;
  /** The lowest layer of every root. It provides /etc and /tmp. */
  readonly bottomLayer: string;
  readonly emptyLayer: string;
  /** The symbolic links of /dev. */
  readonly deviceLinks: string;
  /**
   * The device nodes of /dev. Undefined if the agent may not create any: then the host's are bind-mounted.
   */
  readonly deviceNodes: string | undefined;
  /** The root of image "host": the links and empty directories of the host's root. */
  readonly hostLayer: string;
  /** The entries of `kernelPaths` that exist on this host. */
  readonly readOnlyPaths: readonly string[];
  readonly maskedPaths: readonly { readonly path: string; readonly isDirectory: boolean }[];
  readonly hasMessageQueues: boolean;
  /** The agent's capability bounding set, as a bit mask. */
  readonly capabilityMask: bigint;
  /** The lowest OOM score adjustment that the agent may give to a process. */
  readonly oomScoreAdjustMin: number;
  /** Whether the agent is root, if only of a user namespace. */
  readonly isRoot: boolean;
  readonly ids: IdMaps;
}

/** The character devices of every container, with their major and minor numbers. */
export const devices = { null: '1 3', zero: '1 5', full: '1 7', random: '1 8', urandom: '1 9', tty: '5 0' };

/**
 * The version of the directory layout. Running containers keep using the files that they started with, so a
 * changed layout gets a new directory.
 */
const layoutVersion = 'v2';

const createNodes = Object.entries(devices)
  .map(([name, numbers]) => `mknod -m 666 nodes/${name} c ${numbers}`)
  .join(' && ');

/**
 * Creates the files that are missing. Each program gets many files at once, because a new node waits for this.
 * Without -d, the sync of the Rust coreutils would flush every file system.
 */
const script = withVariables(
  { createNodes, toolNames: toolNames.join(' ') },
  embedFile(import.meta, 'isolation-base.sh'),
);

/**
 * Creates the shared files if necessary and inspects the host. Rejects with a ProcessError that names any
 * missing tool.
 */
export async function prepareBase(
  { disk, files, processes }: Platform,
  parent: string,
  toolPath: string,
): Promise<IsolationBase> {
  const directory = `${parent}/${layoutVersion}`;
  // Earlier releases did not sync the tools, so a power cut may have left them empty.
  const lastTool = await readTail(disk, `${directory}/tools/env`, 1);
  if ((lastTool?.length ?? 0) === 0 || !(await disk.exists(`${directory}/ready`)))
    await disk.removeTree(directory);
  await disk.makeDirectory(directory);
  const { exitCode, stderr } = await runScript(processes, toolPath, script, directory, lastStepProgram);
  if (exitCode !== 0) throw new ProcessError('EOTHER', stderr);
  const findExisting = async (paths: readonly string[]) => {
    const found = await Promise.all(paths.map((path) => files.describe(path)));
    return paths.flatMap((path, i) =>
      found[i] ? [{ path, isDirectory: found[i].type === 'directory' }] : [],
    );
  };
  const status = (await readKernelFile(disk, '/proc/self/status')) ?? '';
  const capabilityMask = BigInt(`0x${/^CapBnd:\s*(\w+)/m.exec(status)?.[1] ?? '0'}`);
  const ids = await readIdMaps(disk);
  const ownScore = Number((await readKernelFile(disk, '/proc/self/oom_score_adj')) ?? 0);
  return {
    toolsDirectory: `${directory}/tools`,
    bottomLayer: `${directory}/bottom`,
    emptyLayer: `${directory}/empty`,
    deviceLinks: `${directory}/links`,
    deviceNodes: (await disk.exists(`${directory}/nodes`)) ? `${directory}/nodes` : undefined,
    hostLayer: `${directory}/host`,
    readOnlyPaths: (await findExisting(kernelPaths.readonlyPaths)).map(({ path }) => path),
    maskedPaths: await findExisting(kernelPaths.maskedPaths),
    hasMessageQueues: /\bmqueue$/m.test((await readKernelFile(disk, '/proc/filesystems')) ?? ''),
    capabilityMask,
    oomScoreAdjustMin: isInMask(capabilityMask, 'SYS_RESOURCE') && ids.isInitial ? -1000 : ownScore,
    isRoot: /^Uid:\s+\d+\s+0\s/m.test(status),
    ids,
  };
}
