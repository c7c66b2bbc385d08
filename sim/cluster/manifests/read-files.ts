import { parseLocatedManifests, type LocatedObject } from '../../../src/api/manifests/manifest.ts';
import { err, ok, type Result } from '../../../src/base/result.ts';

/**
 * Reads a path that is relative to the scenario. For a file it returns the text. For a directory it returns
 * the manifest files below it, sorted and relative to that directory.
 *
 * @throws an Error with the cause and a remedy
 */
export type ReadFile = (path: string) => string | readonly string[];

/** Where a scenario's manifests come from. */
export interface ManifestFiles {
  readonly readFile: ReadFile;
  /** The prefix of relative paths in messages: the scenario's directory with a trailing slash, or ''. */
  readonly directory: string;
}

/** Parses a file, or all files of a directory. `location` is where the scenario names the path. */
export function readFiles(
  path: string,
  location: string,
  { readFile, directory }: ManifestFiles,
  notice: (text: string) => void,
): Result<readonly LocatedObject[], string> {
  const shown = (file: string): string => (file.startsWith('/') ? file : `${directory}${file}`);
  const at = location === '' ? '' : `${location}: `;
  let texts: readonly (readonly [file: string, text: string])[];
  try {
    const found = readFile(path);
    texts =
      typeof found === 'string'
        ? [[path, found]]
        : found
            .map((name) => `${path.replace(/\/$/, '')}/${name}`)
            .map((file) => [file, String(readFile(file))]);
  } catch (error) {
    return err(`${at}${(error as Error).message}`);
  }
  const objects: LocatedObject[] = [];
  for (const [file, text] of texts) {
    const parsed = parseLocatedManifests(text, shown(file), (where) =>
      notice(`${where}: a key is repeated, so only its last value applies`),
    );
    if (!parsed.ok) return err(`${parsed.error}${remedyFor(file, text)}`);
    objects.push(...parsed.value);
  }
  if (objects.length > 0) return ok(objects);
  return err(
    `${at}${shown(path)} contains no objects; put one Kubernetes object in each of its YAML documents`,
  );
}

/** Returns a hint if a file that cannot be parsed is the input of a tool that renders manifests. */
function remedyFor(file: string, text: string): string {
  const name = file.slice(file.lastIndexOf('/') + 1);
  if (/^(Chart|values)\.yaml$/.test(name) || /\{\{-? *(\.Values|include|if)\b/.test(text)) {
    return '; if this is a Helm chart, use the output of `helm template`';
  }
  return /^kustomization\.ya?ml$/.test(name)
    ? '; for a kustomization, use the output of `kubectl kustomize`'
    : '';
}
