/** Reads the manifests and behaviours of `drydock sim test`. */

import { createReadStream, existsSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { Ajv } from 'ajv';
import { LineCounter, parseDocument } from 'yaml';

import { mapOf } from '../../src/api/formats/json.ts';
import { lineOf, toPlain, yamlErrorMessage, type YamlPath } from '../../src/api/manifests/yaml-positions.ts';
import { readInput } from '../../src/host/files/input-file.ts';
import { usageError } from '../../src/host/options.ts';
import { objectSchema } from '../actions/action.ts';
import { behavioursSchema } from '../cluster/containers/behaviour-schema.ts';
import type { Behaviour } from '../cluster/containers/behaviour.ts';
import { validateBehaviours } from '../cluster/containers/validate-behaviours.ts';
import { ObjectCatalog, type FileReference } from '../manifests/object-catalog.ts';
import { formatErrors } from '../scenario/parse-scenario.ts';
import { scopeOf } from '../scenario/scenario-scope.ts';
import { formatPath, schemaErrors } from '../scenario/schema-errors.ts';
import { fileReader } from './manifest-files.ts';

const streamBytesMax = 64 * 1024 ** 2;

/** The manifests on a command line. Pipes can be read only once, so they are copied to temporary files. */
export class ApplicationInput {
  /** The paths from which the manifests can be read again. */
  readonly paths: string[] = [];
  /** The name in messages of each copy. */
  readonly #copies = new Map<string, string>();
  #directory: string | undefined;

  get hasCopies(): boolean {
    return this.#directory !== undefined;
  }

  /** `path` is `-` for standard input. @throws UserError (exit code 2) */
  async add(path: string): Promise<void> {
    if (path !== '-' && !existsSync(path))
      throw usageError(
        `cannot read ${path}: it does not exist; name a file or directory of manifests, or - for standard input`,
      );
    if (
      path !== '-' &&
      (statSync(path).isDirectory() || statSync(path).isFile()) &&
      !path.startsWith('/dev/')
    ) {
      this.paths.push(path);
      return;
    }
    if (path === '-' && process.stdin.isTTY)
      throw usageError(
        'standard input is a terminal; pipe manifests into it, as in `helm template . | drydock sim test -`',
      );
    const name = path === '-' ? '<stdin>' : path;
    const bytes = await readAll(path === '-' ? process.stdin : createReadStream(path), name);
    // Only the user can read this directory, because manifests may contain Secrets.
    this.#directory ??= mkdtempSync(join(tmpdir(), 'drydock-test-'));
    const copy = join(this.#directory, `input-${this.#copies.size + 1}.yaml`);
    writeFileSync(copy, bytes);
    this.#copies.set(copy, name);
    this.paths.push(copy);
  }

  /** Parses and validates the manifests. @throws UserError (exit code 2) with the file and line */
  load(namespace: string | undefined): {
    readonly references: readonly FileReference[];
    readonly catalog: ObjectCatalog;
    readonly notices: readonly string[];
  } {
    const references = this.paths.map((file) => ({ file, ...(namespace !== undefined && { namespace }) }));
    const catalog = new ObjectCatalog({ readFile: fileReader(process.cwd()), directory: '' });
    const added = catalog.add(references.map((item) => ({ item, locate: () => '' })));
    const named = (text: string): string =>
      [...this.#copies].reduce((result, [copy, name]) => result.replaceAll(copy, name), text);
    if (!added.ok) throw usageError(formatErrors(added.error.map(({ text }) => named(text))));
    return { references, catalog, notices: catalog.notices.map(named) };
  }

  removeCopies(): void {
    if (this.#directory !== undefined) rmSync(this.#directory, { recursive: true, force: true });
  }
}

async function readAll(stream: AsyncIterable<Buffer>, name: string): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of stream) {
    bytes += chunk.length;
    if (bytes > streamBytesMax)
      throw usageError(`cannot read ${name}: it is larger than ${streamBytesMax / 1024 ** 2} MiB`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/**
 * Reads a list of behaviours, which may be under the key `behaviours` as in a scenario.
 *
 * @throws UserError (exit code 2) with the file and line
 */
export function loadBehaviours(file: string, catalog: ObjectCatalog): readonly Behaviour[] {
  const text = readInput(file);
  if (text === undefined)
    throw usageError(`invalid --behaviours ${JSON.stringify(file)}: the file does not exist`);
  const lines = new LineCounter();
  const document = parseDocument(text, { lineCounter: lines, logLevel: 'error' });
  const [syntax] = document.errors;
  if (syntax !== undefined)
    throw usageError(`${file}:${lines.linePos(syntax.pos[0]).line}: ${yamlErrorMessage(syntax)}`);
  const plain = toPlain(document);
  if (!plain.ok)
    throw usageError(`${file}:${lines.linePos(plain.error.offset).line}: ${plain.error.message}`);
  const hasKey = 'behaviours' in mapOf(plain.value);
  const value = hasKey ? plain.value : { behaviours: plain.value };
  const errors: string[] = [];
  const errorAt = (path: YamlPath, message: string, key?: string): void =>
    void errors.push(`${file}:${lineOf(document, lines, hasKey ? path : path.slice(1), key)}: ${message}`);
  const ajv = new Ajv({ allErrors: true, verbose: true, allowUnionTypes: true });
  const validate = ajv.compile<{ readonly behaviours: readonly Behaviour[] }>(
    objectSchema({ behaviours: behavioursSchema }),
  );
  if (!validate(value)) {
    for (const { path, key, message } of schemaErrors(validate.errors ?? [])) errorAt(path, message, key);
    throw usageError(formatErrors(errors));
  }
  // Behaviours do not refer to hosts.
  const scope = scopeOf({ servers: 1, agents: 0, nodes: [], serverZones: [] }, catalog);
  validateBehaviours(value.behaviours, scope, (path, message) =>
    errorAt(path, `${formatPath(path)}${message}`),
  );
  if (errors.length > 0) throw usageError(formatErrors(errors));
  return value.behaviours;
}
