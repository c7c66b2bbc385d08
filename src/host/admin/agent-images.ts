import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  closeSync,
  cpSync,
  createReadStream,
  existsSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';

import { findDecompressor, type Decompressor } from '../../kubelet/runtime/images/layer-unpacker.ts';
import { UserError } from '../../base/user-error.ts';
import { nodeCommand } from '../../platform/os/process/signals.ts';
import { defaultDataDirectory, holds, isOfLocalCluster } from '../data-directory.ts';
import { withImageTargets, type ImageTarget } from '../images/image-targets.ts';
import { spawnInUserNamespace, type IdMapping } from '../namespaces/user-namespace.ts';
import { removeTreeSync } from '../../platform/os/disk/remove-tree.ts';
import { checkDirectoryVersion } from '../files/directory-format.ts';
import { selectLocalCluster } from '../kubeconfig/select-cluster.ts';

/** Copies an OCI layout to `output`: as a tar archive if the path ends in .tar, otherwise as a directory. */
export function exportLayout(layout: string, output: string): void {
  if (output.endsWith('.tar'))
    execFileSync('tar', ['-cf', output, '-C', layout, 'oci-layout', 'index.json', 'blobs']);
  else cpSync(layout, output, { recursive: true });
}

/** The flags that select agents. */
export interface AgentSelection {
  readonly dataDir?: string | undefined;
  readonly cluster?: string | undefined;
}

/**
 * Calls `use` with the image stores of the selected agents. If they belong to a cluster in namespaces, this program
 * instead runs again with that cluster's IDs, because the files of an image keep their owners.
 */
export async function withAgentImageStores(
  selection: AgentSelection,
  use: (targets: readonly ImageTarget[]) => Promise<void>,
  registriesFile?: string,
): Promise<void> {
  const agents = findAgents(selection);
  for (const agent of agents) checkDirectoryVersion('agent', agent);
  const ids = await idsOfCluster(agents[0]!);
  if (ids !== undefined && process.getuid?.() !== 0) await runAgainWith(ids);
  else await withImageTargets(agents, registriesFile, use);
}

/** Runs this program again as root of a user namespace, and takes over its exit code. */
export async function runAgainWith(ids: IdMapping): Promise<void> {
  // Without $HOME, the home directory would be root's.
  const child = await spawnInUserNamespace(ids, [...nodeCommand, ...process.argv.slice(1)], {
    stdio: 'inherit',
    environment: { HOME: homedir() },
  });
  process.exitCode = ((await once(child, 'exit'))[0] as number | null) ?? 1;
}

async function idsOfCluster(agent: string): Promise<IdMapping | undefined> {
  if (!isOfLocalCluster(agent)) return undefined;
  const { readSavedPlan } = await import('../supervisor/cluster-files.ts');
  return readSavedPlan(dirname(agent))?.namespaces?.ids;
}

function findAgents(selection: AgentSelection): readonly string[] {
  const installed = defaultDataDirectory('agent');
  const directory =
    selectLocalCluster(selection, holds('agent', installed) ? installed : undefined) ?? installed;
  if (holds('agent', directory)) return [directory];
  const names = existsSync(`${directory}/`) ? readdirSync(directory) : [];
  const agents = names.map((name) => join(directory, name)).filter((path) => holds('agent', path));
  if (agents.length > 0) return agents;
  const asRoot = process.getuid?.() === 0 ? '' : ', or run this command as root';
  throw new UserError(
    `no agent found in ${directory}: specify its data directory with --data-dir, or a local cluster with --cluster${asRoot}`,
  );
}

/**
 * Calls `work` with the path of a directory or an uncompressed archive that has the content of `input`, where `-` is
 * standard input. A pipe or a compressed file is first copied to a temporary file.
 */
export async function withLayout<T>(
  input: string,
  work: (layout: string) => Promise<T>,
  operation = 'import',
): Promise<T> {
  const descriptors: number[] = [];
  const hold = (descriptor: number): number => {
    descriptors.push(descriptor);
    return descriptor;
  };
  try {
    if (input === '-' && process.stdin.isTTY) throw new UserError('it is a terminal: pipe an archive to it');
    const stats = input === '-' ? undefined : statSync(input, { throwIfNoEntry: false });
    if (input !== '-' && stats === undefined) throw new UserError('it does not exist');
    if (stats?.isDirectory() === true) return await work(resolve(input));
    const file = hold(stats?.isFile() === true ? openSync(input, 'r') : openTemporaryFile());
    if (stats?.isFile() !== true)
      for await (const chunk of input === '-' ? process.stdin : createReadStream(input))
        writeFileSync(file, chunk as Buffer);
    const start = Buffer.alloc(512);
    if (readSync(file, start, 0, start.length, 0) === 0) throw new UserError('it is empty');
    const decompressor = findDecompressor(start);
    if (decompressor === undefined) return await work(pathOf(file));
    const archive = hold(openTemporaryFile());
    decompress(decompressor, hold(openSync(pathOf(file), 'r')), archive);
    return await work(pathOf(archive));
  } catch (error) {
    if (!(error instanceof UserError || (error instanceof Error && 'syscall' in error))) throw error;
    const remedy = /ENOSPC|No space left|mkdtemp/.test(error.message)
      ? `; temporary files are in ${tmpdir()}, which TMPDIR sets`
      : '';
    throw new UserError(
      `failed to ${operation} ${input === '-' ? 'standard input' : input}: ${error.message}${remedy}`,
      { cause: error },
    );
  } finally {
    for (const descriptor of descriptors) closeSync(descriptor);
  }
}

/** The file has no name, so that it disappears even if the process is killed. */
function openTemporaryFile(): number {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-import-'));
  try {
    return openSync(join(directory, 'archive'), 'w+');
  } finally {
    removeTreeSync(directory);
  }
}

function pathOf(descriptor: number): string {
  return `/proc/self/fd/${descriptor}`;
}

function decompress({ program, options = [], packageName }: Decompressor, from: number, to: number): void {
  const { error, status, stderr } = spawnSync(program, [...options, '-dc'], {
    stdio: [from, to, 'pipe'],
    encoding: 'utf8',
  });
  if (error !== undefined)
    throw new UserError(
      `it is compressed with ${program}, which failed to run (${error.message}): install the package ${packageName}`,
    );
  if (status !== 0) throw new UserError(stderr.trim() || `${program} failed`);
}
