import { err, ok, type Result } from '../../base/result.ts';
import { readJson } from '../schema/json-reader.ts';
import { BoundedErrorList } from '../validation/bounded-error-list.ts';
import { parseGoSyntax } from './go-parser.ts';
import { isNullNode, YamlError, type YamlScalar } from './node.ts';
import type { Dialect, ScalarValue } from './scalars.ts';
import { nodesMax, ValueBuilder } from './values.ts';

export interface YamlText {
  readonly value: unknown;
  /** One message such as `line 7: key "a" already set in map` per repeated key. The last value wins. */
  readonly duplicates: readonly string[];
}

/** The limit on line breaks and escapes, each of which adds a piece to a string. */
const piecesMax = 200_000;

/** Parses the single YAML document of a request as Kubernetes does. Errors match Go's where possible. */
export function readYaml(text: string, dialect: Dialect = 'kubernetes'): Result<YamlText, string> {
  const json = asJson(text);
  if (json !== undefined) return ok(json);
  if (hasTooManyPieces(text)) return err(`yaml: more than ${piecesMax} lines and escapes; send JSON`);
  const duplicates = new BoundedErrorList();
  const builder = new ValueBuilder({
    dialect,
    onDuplicate: (key, line) => duplicates.add(`line ${line}: key "${key}" already set in map`),
    revive: requireFinite,
  });
  try {
    const [first, ...others] = parseGoSyntax(text, nodesMax);
    if (others.some(({ root }) => !isNullNode(root))) return err('yaml: more than one document');
    return ok({ value: first === undefined ? null : builder.build(first.root), duplicates: duplicates.list });
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    return err(`${error.code === 'NOT_JSON' ? 'json' : 'yaml'}: ${error.message}`);
  }
}

/**
 * Fast path for JSON, which Go clients send for apply requests. Input with errors, duplicates or escaped
 * surrogates falls back to the YAML parser for its messages.
 */
function asJson(text: string): YamlText | undefined {
  if (!text.startsWith('{') || /\\u[dD]/.test(text)) return undefined;
  const read = readJson(text);
  return read.ok && read.value.duplicates.length === 0 ? read.value : undefined;
}

function hasTooManyPieces(text: string): boolean {
  if (text.length <= piecesMax) return false;
  const piece = /\r\n|[\n\r\x85]|\\.?|''/g;
  for (let count = 0; count <= piecesMax; count++) if (!piece.test(text)) return false;
  return true;
}

function requireFinite(value: ScalarValue, { line }: YamlScalar): ScalarValue {
  if (typeof value !== 'number' || Number.isFinite(value)) return value;
  const name = Number.isNaN(value) ? 'NaN' : `${value < 0 ? '-' : '+'}Inf`;
  throw new YamlError('NOT_JSON', line, `unsupported value: ${name}`);
}
