/**
 * src/api/yaml reads and writes all YAML. Text becomes the nodes of this file, and values.ts converts them to
 * plain values. The entry points are request-body.ts for requests, document.ts for files, and format.ts.
 */

/** An alias is a copy of its anchor's node with its own line, so nodes share children but form no cycle. */
export type YamlNode = YamlScalar | YamlList | YamlMapping;

export interface YamlScalar {
  readonly shape: 'scalar';
  /** Starts at 1. */
  readonly line: number;
  /** The content, without quotes and escapes. */
  readonly text: string;
  /** False for quoted and block scalars, which are strings unless they have a tag. */
  readonly isPlain: boolean;
  /** A tag such as `!!str`, or '' if there is none. */
  readonly tag: string;
}

interface YamlList {
  readonly shape: 'list';
  readonly line: number;
  readonly items: readonly YamlNode[];
  /** True if it is written in brackets. */
  readonly isFlow: boolean;
}

export interface YamlMapping {
  readonly shape: 'mapping';
  readonly line: number;
  readonly entries: readonly YamlEntry[];
}

export interface YamlEntry {
  readonly key: YamlNode;
  readonly value: YamlNode;
}

/** One document of a text. `line` is that of its `---`, or else of its content. */
export interface YamlTree {
  readonly root: YamlNode;
  readonly line: number;
}

export type YamlPath = readonly (string | number)[];

/** Invalid YAML. The message may quote the text, and `code` never does. */
export class YamlError extends Error {
  readonly code: string;
  readonly line: number;

  constructor(code: string, line: number, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
    this.line = line;
  }
}

export function scalarNode(line: number, text = '', isPlain = true, tag = ''): YamlScalar {
  return { shape: 'scalar', line, text, isPlain, tag };
}

/** Returns the text of a scalar, or '' for a collection. */
export function textOfNode(node: YamlNode): string {
  return node.shape === 'scalar' ? node.text : '';
}

export function isNullNode(node: YamlNode): boolean {
  if (node.shape !== 'scalar') return false;
  return (
    (node.tag === '' ? node.isPlain : node.tag === '!!null') && /^(?:|~|null|Null|NULL)$/.test(node.text)
  );
}

/** Returns the line of the value at `path`, or of its key `key`. Falls back to the nearest enclosing node. */
export function lineOf(root: YamlNode, path: YamlPath, key?: string): number {
  let node = root;
  for (const step of path) {
    const child = node.shape === 'list' ? node.items[Number(step)] : findEntry(node, String(step))?.value;
    if (child === undefined) return node.line;
    node = child;
  }
  return (findEntry(node, key)?.key ?? node).line;
}

function findEntry(node: YamlNode, name: string | undefined): YamlEntry | undefined {
  if (node.shape !== 'mapping') return undefined;
  return node.entries.findLast(({ key }) => key.shape === 'scalar' && key.text === name);
}
