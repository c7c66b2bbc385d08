import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Runs a build step unless `stampFile` shows that no file below `inputs` or `outputs` was added, removed or
 * modified since the step last succeeded.
 *
 * @param {string} stampFile
 * @param {readonly string[]} inputs
 * @param {readonly string[]} outputs
 * @param {() => Promise<void>} step
 */
export async function runIfStale(stampFile, inputs, outputs, step) {
  // Taken before the step, so that a file that is edited during the step causes another build.
  const inputsHash = fingerprint(inputs);
  const stamp = () => `${inputsHash} ${fingerprint(outputs)}\n`;
  if (existsSync(stampFile) && readFileSync(stampFile, 'utf8') === stamp()) return;
  rmSync(stampFile, { force: true });
  await step();
  writeFileSync(stampFile, stamp());
}

/**
 * Hashes the name, size and modification time of every file at or below `paths`.
 *
 * @param {readonly string[]} paths
 */
function fingerprint(paths) {
  const hash = createHash('sha256');
  /** @param {string} path */
  const visit = (path) => {
    const stats = statSync(path, { throwIfNoEntry: false });
    if (stats?.isDirectory()) for (const name of readdirSync(path).toSorted()) visit(join(path, name));
    else hash.update(`${path}\0${stats?.size}\0${stats?.mtimeMs}\n`);
  };
  for (const path of paths) visit(path);
  return hash.digest('hex');
}
