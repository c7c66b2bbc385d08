import { isPair, visit } from 'yaml';
import type { Alias, Document, ErrorCode, LineCounter, ScalarTag, SchemaOptions, YAMLError } from 'yaml';

import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';
import { isRounded } from '../formats/rounded-integers.ts';
import type { RoundedInteger } from '../formats/rounded-integers.ts';

export type YamlPath = readonly (string | number)[];

/** The maximum number of alias expansions. Guards against "billion laughs" documents. */
const aliasesMax = 100;

const octalInteger: ScalarTag = {
  tag: 'tag:yaml.org,2002:int',
  default: true,
  test: /^0[0-7]+$/,
  resolve: (text) => Number.parseInt(text, 8),
};

/** Parser options for the YAML 1.1 syntax that kubectl reads: merge keys, and octal file modes such as 0644. */
export const manifestSyntax: SchemaOptions = { merge: true, customTags: (tags) => [octalInteger, ...tags] };

const remedies: Readonly<Partial<Record<ErrorCode, string>>> = {
  BAD_INDENT: 'close each bracket, and put the keys of one map under each other',
  BAD_SCALAR_START: 'put the value in quotes',
  BLOCK_AS_IMPLICIT_KEY: 'put the value in quotes, or on lines of its own',
  BLOCK_IN_FLOW: 'put a comma between two keys in { }',
  DUPLICATE_KEY: 'remove one of the two',
  MISSING_CHAR: 'close the quote or bracket that is open',
  MULTIPLE_DOCS: 'keep one document and give each other one a file of its own',
  TAB_AS_INDENT: 'indent with spaces',
  UNEXPECTED_TOKEN: 'put a value that has brackets, commas or colons in quotes',
};

/** Replaces the parser's messages with simpler ones. */
const simplerMessages: readonly (readonly [RegExp, string])[] = [
  [/^Flow sequence .*/, 'unclosed ['],
  [/^Flow map .*/, 'unclosed {'],
  [/^Unexpected flow-seq-start.*/, 'unexpected ['],
  [/^Missing closing (.)quote$/, 'unclosed $1'],
  [/^Nested mappings are not allowed in compact mappings$/, 'two colons on one line'],
  [/^Block collections are not allowed within flow collections$/, 'missing comma before a key'],
  [/^Map keys must be unique$/, 'duplicate key'],
  [/^Source contains multiple documents$/, 'more than one document'],
];

/** Returns a one-line message with the syntax error and a remedy. */
export function yamlErrorMessage({ code, message }: YAMLError): string {
  const original = message.split('\n')[0]!.replace(/(; please.*)? at line .*$/, '');
  const what = simplerMessages.reduce(
    (text, [pattern, replacement]) => text.replace(pattern, replacement),
    original,
  );
  const remedy = remedies[code];
  return `not valid YAML (${what}); fix the syntax there${remedy === undefined ? '' : `: ${remedy}`}`;
}

/** A document that cannot be converted to plain values. */
export interface YamlValueError {
  /** The error, without a location. */
  readonly message: string;
  /** The offset of the cause in the text. */
  readonly offset: number;
}

/** Converts a document to plain values. */
export function toPlain(document: Document): Result<unknown, YamlValueError> {
  let unknown: Alias | undefined;
  visit(document, {
    Alias: (_, alias) => {
      if (alias.resolve(document) === undefined) unknown ??= alias;
    },
  });
  if (unknown !== undefined) {
    const { source, range } = unknown as Alias;
    const text = `no anchor &${source} comes before the alias *${source}; write the value out, in quotes if it is text`;
    return err<YamlValueError>({ message: text, offset: range?.[0] ?? 0 });
  }
  try {
    return ok(document.toJS({ maxAliasCount: aliasesMax }));
  } catch (error) {
    if (error instanceof Error && error.message.startsWith('Merge sources')) {
      const message = 'the value of a merge key (<<) is not a map; merge a map or write the values out';
      return err<YamlValueError>({ message, offset: document.range?.[0] ?? 0 });
    }
    if (!(error instanceof ReferenceError)) throw error;
    return err<YamlValueError>({
      message: `more than ${aliasesMax} uses of aliases; write the values out`,
      offset: 0,
    });
  }
}

/**
 * Returns the line of the value at `path`, or of its key `key`. Falls back to the nearest enclosing node that
 * has a position.
 */
export function lineOf(document: Document, lines: LineCounter, path: YamlPath, key?: string): number {
  for (let length = path.length; length >= 0; length--) {
    const node: unknown = length === 0 ? document.contents : document.getIn(path.slice(0, length), true);
    const keyNode = length === path.length && key !== undefined ? keyNodeOf(node, key) : undefined;
    const range = rangeOf(keyNode) ?? rangeOf(node);
    if (range !== undefined) return lines.linePos(range[0]).line;
  }
  return 1;
}

function keyNodeOf(map: unknown, key: string): unknown {
  const items = (map as { items?: readonly { key?: unknown }[] } | undefined)?.items;
  return items?.find((pair) => (pair.key as { value?: unknown } | undefined)?.value === key)?.key;
}

function rangeOf(node: unknown): readonly [number, number, number] | undefined {
  const range = (node as { range?: readonly [number, number, number] | null } | undefined)?.range;
  return range ?? undefined;
}

/** Returns the integers in `document` that would be rounded by conversion to plain values. */
export function roundedIn(document: Document): readonly RoundedInteger[] {
  const rounded: RoundedInteger[] = [];
  visit(document, {
    Scalar(_, { value, source: text = '' }, path) {
      if (typeof value !== 'number' || !isRounded(text)) return;
      const parent = path.at(-1);
      rounded.push({ text, key: isPair(parent) ? String(parent.key) : '' });
    },
  });
  return rounded;
}
