import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { build } from 'rolldown';

import { mutate } from '../../../bench/mutants/bundle.ts';
import { embedFiles, packageBundles } from '../../../rolldown.config.js';

const isPlanted = (name: string): string => `process.env.PLANTED_BUG === '${name}'`;

/** SIGKILL keeps the page cache, so these bugs lose data without a power loss. */
const edits = [
  {
    file: 'src/etcd/storage/durable-log.ts',
    find: '    if (mustSync) return this.#wal.sync()',
    replace: `if (${isPlanted('ack-before-write')}) setTimeout(() => this.#wal.sync(), 500);
      else if (mustSync) return this.#wal.sync()`,
  },
  {
    file: 'src/etcd/storage/durable-log.ts',
    find: '  return { start, entries, hardState };',
    replace: `if (${isPlanted('recovery-drops-unapplied-entries')} && hardState !== undefined) {
        entries = entries.filter(({ index }) => index <= applied.index);
        hardState = { ...hardState, commit: applied.index };
      }
      return { start, entries, hardState };`,
  },
  {
    file: 'src/mvcc/key-index.ts',
    find: 'change.createRevision, change.version,',
    replace: `change.createRevision, ${isPlanted('recovery-resets-versions')} ? Math.min(change.version, 1) : change.version,`,
  },
];

/**
 * Bundles the program once with all bugs. Returns the command of a store member that has only the named one.
 * `directory` must be below the repository, so that the bundle resolves the packages in node_modules.
 */
export async function bundleWithBugs(directory: string): Promise<(bug: string) => string[]> {
  const { input, external } = packageBundles.find((bundle) => bundle.input.drydock !== undefined);
  const dir = join(directory, 'dist/program/cli');
  await build({
    input: { drydock: input.drydock, 'store-thread': input['store-thread'] },
    platform: 'node',
    external,
    plugins: [mutate({ name: 'of the soak test', edits }), embedFiles],
    checks: { pluginTimings: false },
    output: { dir },
  });
  writeFileSync(join(directory, 'package.json'), '{ "type": "module", "version": "0.0.0" }\n');
  return (bug) => ['env', `PLANTED_BUG=${bug}`, process.execPath, join(dir, 'drydock.js'), 'etcd'];
}
