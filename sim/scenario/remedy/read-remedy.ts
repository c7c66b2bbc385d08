/**
 * Validates a scenario's `remedy`, and returns the second run. Every error names a line of the remedy.
 *
 * Invariant: a remedy that changes nothing is an error, and the patched scenario is validated like any other,
 * except that a behaviour or a counter needs a use in only one of the runs.
 */

import type { YamlPath } from '../../../src/api/yaml/node.ts';
import { err, ok, type Result } from '../../../src/base/result.ts';
import type { Located } from '../../manifests/merge.ts';
import { ObjectCatalog, type FileReference } from '../../manifests/object-catalog.ts';
import type { ManifestFiles } from '../../manifests/read-files.ts';
import { actions } from '../action-registry.ts';
import type { RawScenario } from '../raw-scenario.ts';
import type { Scenario } from '../scenario.ts';
import { applyRemedy } from './apply-remedy.ts';
import { unusedInBoth, withoutUnused, type Unused } from './unused-parts.ts';

/** `unused` has the unused parts of the first run. `read` validates the patched scenario, and collects its own. */
export function readRemedy<S extends Scenario & { readonly raw: RawScenario }>(
  { raw, file, lineAt, extensions, expect, dump, manifests }: S,
  unused: readonly Unused[],
  files: ManifestFiles,
  read: (content: Located<YamlPath>, unused: Unused[]) => Result<S, readonly string[]>,
): Result<{ readonly scenario: S; readonly changes: readonly string[] }, readonly string[]> {
  const where = `${file}:${lineAt([], 'remedy')}`;
  if (!expect.checksEffects)
    return err([`${where}: a remedy requires that steps take effect; remove \`effects: false\``]);
  const [errors, changes] = [new Set<string>(), new Set<string>()];
  const catalog = new ObjectCatalog(files, {
    hasStandIns: raw['stand-ins'] ?? raw.cluster.dump !== undefined,
  });
  const patched = applyRemedy(raw, {
    log: {
      change: (path, text) => changes.add(`line ${lineAt(path)}: ${text}`),
      error: (path, message) => errors.add(`${file}:${lineAt(path)}: remedy: ${message}`),
    },
    actionNames: [...actions, ...extensions.actions].map(({ name }) => name),
    dumped: manifests.slice(0, dump?.manifestCount ?? 0).map(({ object, original }) => original ?? object),
    objectsIn: (item: FileReference) => {
      const found = catalog.parse({ item, locate: () => where });
      return found.ok ? found.value.map(({ object }) => object) : [];
    },
  });
  if (errors.size > 0) return err([...errors]);
  if (changes.size === 0)
    return err([`${where}: the remedy changes nothing; to remove a field, set it to null`]);
  // The scenario is valid without the remedy, so the remedy also causes an error in another line.
  const blame = (text: string): string => `${text} (with the remedy at ${where})`;
  const remedied = { raw: patched.value as RawScenario, unused: [] as Unused[] };
  const second = read(patched, remedied.unused);
  if (!second.ok) return err(second.error.map(blame));
  const own = unusedInBoth({ raw, unused }, remedied);
  const problems = own.length > 0 ? own : unusedInBoth(remedied, { raw, unused }).map(blame);
  if (problems.length > 0) return err(problems);
  const scenario = { ...second.value, raw: withoutUnused(remedied), isRemedy: true };
  return ok({ scenario, changes: [...changes] });
}
