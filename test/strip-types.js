// Lets Node 20 load TypeScript sources as later versions do natively. Types are replaced by spaces, so that line
// and column numbers do not change.
import { createHash, randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import module from 'node:module';
import { join } from 'node:path';
import { isMainThread } from 'node:worker_threads';

/** Stripping all sources takes several seconds in each process. The cache holds one entry per source file. */
const cacheDirectory = join(import.meta.dirname, '../node_modules/.cache/strip-types');

// Hooks cost a round trip to their thread for each import, so tests prefer Node's own stripping. That is faster only
// with the compile cache, which would distort `npm run swarm:coverage`.
if (process.features.typescript && process.env.VITEST) module.enableCompileCache(cacheDirectory);
// Node loads this file again in the thread that runs module hooks.
else if (isMainThread) module.register(import.meta.url);

/** @param {string} text */
const hashOf = (text) => createHash('sha256').update(text).digest('hex');

export async function load(url, context, next) {
  if (!url.endsWith('.ts')) return next(url, context);
  return { format: 'module', source: await loadStripped(url), shortCircuit: true };
}

/** An entry is the hash of the source followed by the stripped code. */
async function loadStripped(url) {
  const source = readFileSync(new URL(url), 'utf8');
  const sourceHash = hashOf(source);
  const path = join(cacheDirectory, hashOf(url));
  const entry = existsSync(path) ? readFileSync(path, 'utf8') : '';
  if (entry.startsWith(sourceHash)) return entry.slice(sourceHash.length);

  const { transformSync } = await import('amaro');
  const { code } = transformSync(source, { mode: 'strip-only' });
  try {
    // The rename keeps other workers from reading a partial entry.
    const partial = `${path}.${randomUUID()}`;
    mkdirSync(cacheDirectory, { recursive: true });
    writeFileSync(partial, sourceHash + code);
    renameSync(partial, path);
  } catch {
    // A read-only checkout works without the cache.
  }
  return code;
}
