/** The release archives that tests install. Each is built once, and shared by all test files. */
import { execFile } from 'node:child_process';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';

import { toolCache } from '../tools.ts';

const root = resolve(import.meta.dirname, '../..');

const buildScript = `
import { buildRelease } from './src/tools/release/archive.js';
import { runIfStale } from './src/tools/build/stamp.js';
await runIfStale('dist/.test-release-stamp', ['dist/.package-stamp', 'manifests'], ['dist/test-release'], () =>
  buildRelease('dist/test-release', JSON.parse(process.argv[1])),
);`;

async function buildOnce(checkout: string, options: object): Promise<string> {
  const node = [process.execPath, '--input-type=module'];
  const args = ['--eval', buildScript, JSON.stringify({ gzipLevel: 1, ...options })];
  await promisify(execFile)('flock', ['dist', ...node, ...args], { cwd: checkout });
  return join(checkout, 'dist/test-release');
}

export const shippedPrograms = {
  node: join(toolCache, 'node/26/bin/node'),
  runc: join(toolCache, 'runc/bin/runc'),
};

/** They need the requirement `arm64`. */
export const arm64Programs = {
  node: join(toolCache, 'arm64/package/bin/node'),
  runc: join(toolCache, 'runc-arm64/bin/original'),
};

/** Returns the directory with the release of this build. It needs the requirement `archive`. */
export const currentArchive = () => buildOnce(root, shippedPrograms);

/** Returns the directory with the release of an earlier commit. It needs the requirements `release` and `archive`. */
export const archiveOf = (commit: string) => buildOnce(join(toolCache, `release-${commit}`), shippedPrograms);
