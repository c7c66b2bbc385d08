/** Reads the file of a scenario's key `measured`, which `drydock sim measure` has written. */

import { mapOf } from '../../src/api/formats/json.ts';
import { err, ok, type Result } from '../../src/base/result.ts';
import { parseBehaviours } from './parse-behaviours.ts';
import type { Behaviour } from '../cluster/containers/behaviour.ts';
import { findStaleImages, type ArchiveReference } from '../cluster/containers/measured-images.ts';
import type { ObjectCatalog } from '../manifests/object-catalog.ts';
import type { ManifestFiles } from '../manifests/read-files.ts';
import type { RawScenario } from './raw-scenario.ts';
import { createGap, type Gap } from '../manifests/gap.ts';

export interface Measured {
  readonly behaviours: readonly Behaviour[];
  /** The images that have changed, or cannot be checked. They concern only a simulation. */
  readonly gaps: readonly Gap[];
  readonly notices: readonly string[];
}

/** An error about the key itself has no location. */
export function readMeasured(
  { measured: path, images = [] }: RawScenario,
  { readFile, directory }: ManifestFiles,
  catalog: ObjectCatalog,
): Result<Measured | undefined, string> {
  if (path === undefined) return ok(undefined);
  const file = path.startsWith('/') ? path : directory + path;
  let text: ReturnType<typeof readFile>;
  try {
    text = readFile(path);
  } catch (error) {
    return err(`${(error as Error).message}; \`drydock sim measure\` writes it`);
  }
  if (typeof text !== 'string')
    return err(`${file} is a directory; name the file of \`drydock sim measure\``);
  const parsed = parseBehaviours(text, file, catalog);
  if (!parsed.ok) return err(parsed.error[0]!);
  const behaviours = parsed.value;
  const other = behaviours.findIndex(({ measured }) => measured === undefined);
  if (other >= 0)
    return err(`entry ${other + 1} of ${file} has no key \`measured\`; move it to \`behaviours\``);
  const archives = images.flatMap((item): ArchiveReference | [] => {
    const { archive, name } = typeof item === 'string' ? { archive: item } : mapOf(item);
    return typeof archive === 'string' ? { path: archive, ...(typeof name === 'string' && { name }) } : [];
  });
  try {
    const { stale, notices } = findStaleImages(behaviours, catalog.versions, { readFile, path, archives });
    return ok({
      behaviours,
      gaps: stale.map(({ subject, cause, remedy }) => createGap({ location: file, subject, cause, remedy })),
      notices: notices.map((notice) => `${file}: ${notice}`),
    });
  } catch (error) {
    return err((error as Error).message);
  }
}
