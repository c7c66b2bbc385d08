import { compareStrings } from '../../base/order.ts';
import { resolvePlain } from './scalars.ts';

export interface Layout {
  /** Sorts keys and does not indent lists, as Kubernetes does. */
  readonly isKubernetesStyle?: boolean;
  /** Selects the collections to write on one line. The root has depth 0. */
  readonly isInline?: (depth: number, size: number) => boolean;
}

/** Formats plain data as one document, which means the same in every dialect. Omits undefined fields. */
export function formatYaml(value: unknown, layout: Layout = {}): string {
  return `${formatCollection(value, '', 0, layout) ?? formatInline(value, false)}\n`;
}

/** Returns a block collection without its first indentation, or undefined if `value` is not written as one. */
function formatCollection(value: unknown, indent: string, depth: number, layout: Layout): string | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  const keys = Array.isArray(value) ? [] : keysOf(value);
  const size = Array.isArray(value) ? value.length : keys.length;
  if (size === 0 || layout.isInline?.(depth, size) === true) return undefined;
  const deeper = `${indent}  `;
  // Concatenation does not copy the text at each level, as `join` would.
  let text = '';
  const add = (line: string): void => void (text += text === '' ? line : `\n${indent}${line}`);
  for (const item of Array.isArray(value) ? value : [])
    add(`- ${formatCollection(item, deeper, depth + 1, layout) ?? formatLeaf(item, deeper)}`);
  for (const key of layout.isKubernetesStyle === true ? keys.toSorted(compareStrings) : keys) {
    const item = (value as Record<string, unknown>)[key];
    const inner = layout.isKubernetesStyle === true && Array.isArray(item) ? indent : deeper;
    const nested = formatCollection(item, inner, depth + 1, layout);
    const name = formatString(key, false);
    const head = name.length > implicitKeyLengthMax ? `? ${name}\n${indent}:` : `${name}:`;
    add(nested === undefined ? `${head} ${formatLeaf(item, deeper)}` : `${head}\n${inner}${nested}`);
  }
  return text;
}

/** YAML requires `?` before a key of over 1024 characters. */
const implicitKeyLengthMax = 1000;
/** Characters that need an escape, other than tabs and line feeds. */
const unprintable = /[^\t\n -~\xa0-\u2027\u202a-\ud7ff\ue000-\ufefe\uff00-\ufffd\u{10000}-\u{10ffff}]/u;

/** Writes text of several lines as a literal block, unless that would need an indentation or keep indicator. */
function formatLeaf(value: unknown, indent: string): string {
  if (typeof value !== 'string' || !value.includes('\n')) return formatInline(value, false);
  if (/^\s|\s\n$|[ \t]$/.test(value) || unprintable.test(value)) return formatString(value, false);
  const block = value.endsWith('\n') ? `|\n${value.slice(0, -1)}` : `|-\n${value}`;
  return block.replaceAll(/\n(?!\n)/g, `\n${indent}`);
}

function formatInline(value: unknown, isInFlow = true): string {
  if (typeof value === 'string') return formatString(value, isInFlow);
  if (typeof value === 'number' && !Number.isFinite(value))
    return Number.isNaN(value) ? '.nan' : `${value < 0 ? '-' : ''}.inf`;
  if (typeof value !== 'object' || value === null) return String(value ?? null);
  if (Array.isArray(value)) return `[${value.map((item) => formatInline(item)).join(', ')}]`;
  const entries = keysOf(value).map((key) => {
    const name = formatString(key, true);
    const item = formatInline((value as Record<string, unknown>)[key]);
    return `${name.length > implicitKeyLengthMax ? '? ' : ''}${name}: ${item}`;
  });
  return `{${entries.join(', ')}}`;
}

/** Text that is syntax, or that other YAML 1.1 readers take for a date or a base-60 number. */
const special =
  /^[\s,[\]{}#&*!|>'"%@`?:]|^(?:-|---|\.\.\.)(?: |$)|[\s:]$|: | #|[\t\n]|^(?:<<|=)$|^\d{4}-\d\d?-\d\d?(?:$|[Tt ])|^[-+]?\d[\d_]*:[\d:._]+$/;

function formatString(text: string, isInFlow: boolean): string {
  const isPrintable = !unprintable.test(text);
  const isPlain =
    isPrintable &&
    !special.test(text) &&
    !(isInFlow && /[,[\]{}?]/.test(text)) &&
    resolvePlain(text, 'kubernetes') === text &&
    resolvePlain(text, 'core') === text;
  if (isPlain) return text;
  if (isPrintable && text.includes('"') && !/['\n\t]/.test(text)) return `'${text}'`;
  return JSON.stringify(text).replaceAll(
    /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

function keysOf(map: object): string[] {
  return Object.keys(map).filter((key) => (map as Record<string, unknown>)[key] !== undefined);
}
