import { cpSync, existsSync, mkdtempSync, readdirSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { execFileSync } from 'node:child_process';

import type { ImageStore } from '../../kubelet/runtime/images/image-store.ts';
import { RuntimeError } from '../../kubelet/runtime/runtime.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { UserError } from '../../base/user-error.ts';
import { defaultDataDirectory, holds } from '../data-directory.ts';
import { openImages } from '../runtime/node-runtime.ts';
import { removeTreeSync } from '../../platform/os/disk/remove-tree.ts';
import { checkDirectoryVersion } from '../files/directory-format.ts';

/** Copies an OCI layout to `output`: as a tar archive if the path ends in .tar, otherwise as a directory. */
export function exportLayout(layout: string, output: string): void {
  const isArchive = output.endsWith('.tar');
  if (!isArchive && existsSync(output)) throw new UserError(`${output} already exists: remove it first`);
  if (isArchive) execFileSync('tar', ['-cf', output, '-C', layout, 'oci-layout', 'index.json', 'blobs']);
  else cpSync(layout, output, { recursive: true });
}

/**
 * Opens the image store of the agent in `dataDir`, or of every agent directly below it. Returns [name, store]
 * pairs.
 */
export async function openAgentImageStores(
  dataDir: string | undefined,
): Promise<readonly (readonly [string, ImageStore])[]> {
  const agents = findAgents(dataDir);
  for (const agent of agents) checkDirectoryVersion('agent', agent);
  const platform = createOsPlatform({ hostname: 'drydock-image' });
  return await Promise.all(
    agents.map(
      async (agent) => [agent.slice(agent.lastIndexOf('/') + 1), await openImages(platform, agent)] as const,
    ),
  );
}

/** Without `dataDir`, the agents of `drydock up` in the working directory take precedence over the host's. */
function findAgents(dataDir: string | undefined): readonly string[] {
  const directory = resolve(dataDir ?? '.drydock');
  if (holds('agent', directory)) return [directory];
  const names = existsSync(`${directory}/`) ? readdirSync(directory) : [];
  const agents = names.map((name) => join(directory, name)).filter((path) => holds('agent', path));
  if (agents.length > 0) return agents;
  const installed = dataDir === undefined ? [defaultDataDirectory('agent')] : [];
  if (installed.some((path) => holds('agent', path))) return installed;
  const asRoot = process.getuid?.() === 0 ? '' : ', or run this command as root';
  throw new UserError(
    `no agent found in ${[directory, ...installed].join(' or ')}: specify its data directory with --data-dir${asRoot}`,
  );
}

/** Calls `work` with the OCI layout at `path`. A tar archive is first extracted to a temporary directory. */
export async function withLayout(path: string, work: (layout: string) => Promise<void>): Promise<void> {
  if (!existsSync(path)) throw new UserError(`${path} does not exist`);
  if (statSync(path).isDirectory()) return await work(path);
  const layout = mkdtempSync(`${path}-`);
  try {
    execFileSync('tar', ['-xf', path, '-C', layout], { stdio: ['ignore', 'ignore', 'pipe'] });
    await work(layout);
  } catch (error) {
    if (error instanceof UserError) throw error;
    throw new UserError(`failed to read ${path}: ${error instanceof Error ? error.message : String(error)}`, {
      cause: error,
    });
  } finally {
    removeTreeSync(layout);
  }
}

/** Awaits `work`, converting a RuntimeError to a UserError. */
export async function withUserErrors<T>(work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    throw error instanceof RuntimeError ? new UserError(error.message, { cause: error }) : error;
  }
}
