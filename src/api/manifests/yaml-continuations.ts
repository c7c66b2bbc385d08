import { CST, Lexer } from 'yaml';

/** Deeper lines are left alone, so that the result stays proportional to the input. */
const indentMax = 200;

/**
 * Indents the continuation lines of quoted scalars and flow collections. YAML requires them to be indented further
 * than their key, but Helm and kubectl do not, and charts rely on that. Values and line numbers do not change.
 */
export function indentContinuations(text: string): string {
  let result = '';
  let rest = text;
  for (let span = nextMultilineSpan(rest); span !== undefined; span = nextMultilineSpan(rest)) {
    const line = rest.slice(rest.lastIndexOf('\n', span.start) + 1, span.start);
    const indent = /^[ -]*/.exec(line)![0].length + 1;
    if (indent > indentMax) break;
    result += rest.slice(0, span.start);
    result += rest.slice(span.start, span.end).replaceAll('\n', `\n${' '.repeat(indent)}`);
    rest = rest.slice(span.end);
  }
  return result + rest;
}

/** Finds the first such value that spans several lines. Gives up at one that does not end properly. */
function nextMultilineSpan(text: string): { readonly start: number; readonly end: number } | undefined {
  let end = 0;
  for (const { type, offset: start } of tokensOf(text)) {
    if (start < end || !(isOpening(type) || isQuoted(type))) continue;
    const length = lengthOfValue(text.slice(start));
    if (length === undefined) return undefined;
    end = start + length;
    if (!text.slice(start, end).includes('\n')) continue;
    // Otherwise a quote was left open, and it has been paired with the start of another string.
    return /^[ \t]*(\r?\n|#|$)/.test(text.slice(end)) ? { start, end } : undefined;
  }
  return undefined;
}

/** Measures the value at the start of `text`. At the top level of a document, its lines need no indentation. */
function lengthOfValue(text: string): number | undefined {
  let depth = 0;
  for (const { type, offset, source } of tokensOf(text)) {
    if (type === 'flow-error-end') return undefined;
    if (isQuoted(type) && (source.length < 2 || source.at(-1) !== source[0])) return undefined;
    if (isOpening(type)) depth++;
    else if (type === 'flow-seq-end' || type === 'flow-map-end') depth--;
    if (depth === 0 && type !== 'doc-mode') return offset + source.length;
  }
  return undefined;
}

interface Token {
  readonly type: CST.TokenType | null;
  readonly offset: number;
  readonly source: string;
}

function* tokensOf(text: string): Generator<Token> {
  let offset = 0;
  let isScalar = false;
  for (const source of new Lexer().lex(text)) {
    // A marker precedes each plain or block scalar, whose text could be taken for another token.
    const type: Token['type'] = isScalar ? null : CST.tokenType(source);
    isScalar = type === 'scalar';
    yield { type, offset, source };
    if (!isScalar && type !== 'doc-mode' && type !== 'flow-error-end') offset += source.length;
  }
}

function isOpening(type: Token['type']): boolean {
  return type === 'flow-seq-start' || type === 'flow-map-start';
}

function isQuoted(type: Token['type']): boolean {
  return type === 'single-quoted-scalar' || type === 'double-quoted-scalar';
}
