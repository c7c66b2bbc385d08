/**
 * Parses the syntax that Kubernetes accepts, that of go-yaml v2, with its error messages. The `yaml` package
 * rejects some of that syntax, and is too slow for a server's thread. This parser also accepts a little YAML 1.2
 * that Go rejects: `?` within unquoted text in brackets, `\/`, escaped surrogate pairs,
 * and tabs that indent nothing.
 */

import { nestingMax } from '../formats/nesting.ts';
import { scalarNode, YamlError, type YamlEntry, type YamlNode, type YamlTree } from './node.ts';
import { Scanner } from './scanner.ts';

/** Returns the documents of `text`, in linear time. @throws YamlError, also for more than `nodesMax` nodes */
export function parseGoSyntax(text: string, nodesMax = Infinity): YamlTree[] {
  const parser = new Parser(text, nodesMax);
  try {
    return parser.readDocuments();
  } catch (error) {
    const { opening } = parser;
    if (error instanceof YamlError && opening !== undefined && opening.line < error.line)
      error.cause = new YamlError('MISSING_CHAR', opening.line, `unclosed ${opening.character}`);
    throw error;
  }
}

/** An anchor is defined where its node starts, but can be used only after the node ends. */
interface Anchor {
  node: YamlNode | undefined;
}

/** The anchor and the tag before a node. */
interface Properties {
  readonly anchor?: Anchor;
  readonly tag?: string;
}

/** What precedes a block node: `---`, the `:` of an implicit key, `-`, or the `?` or `:` of an explicit key. */
type Position = 'root' | 'value' | 'item' | 'explicit';

/** YAML's limit on a key without `?`, in characters. */
const implicitKeyLengthMax = 1024;
const anchorName = /[\w-]+/y;
const tagText = /!<[!-=?-~]+>|![\w;/?:@&=+$,.!~*'()[\]%-]*/y;
const directive = /%(?:YAML|TAG)[ \t][\t -\uffff]*/y;

class Parser {
  readonly #scanner: Scanner;
  readonly #anchors = new Map<string, Anchor>();
  readonly #nodesMax: number;
  #nodes = 0;
  #depth = 0;
  /** The start of the outermost quoted or bracketed value, until its last line ends. A likely cause of errors. */
  opening: { readonly line: number; readonly character: string } | undefined;

  constructor(text: string, nodesMax: number) {
    this.#scanner = new Scanner(text);
    this.#nodesMax = nodesMax;
  }

  readDocuments(): YamlTree[] {
    const scanner = this.#scanner;
    const trees: YamlTree[] = [];
    for (scanner.skipToToken(); !scanner.isAtEnd;) {
      while (scanner.column === 0 && scanner.read(directive) !== '') scanner.skipToToken();
      const { line } = scanner;
      if (scanner.column === 0 && scanner.isAt('---')) scanner.advance(3);
      else if (trees.length > 0) scanner.failExpecting('<document start>');
      if (this.#anchors.size > 0) this.#anchors.clear();
      trees.push({ root: this.#readBlockNode(-1, 'root'), line });
      while (scanner.column === 0 && scanner.isAt('...')) {
        scanner.advance(3);
        scanner.skipToToken();
      }
    }
    return trees;
  }

  /**
   * Reads a node of the block collection at `indent`. `outer` are its properties from earlier lines. Like every
   * method that reads a node, it stops at the next token.
   */
  #readBlockNode(indent: number, position: Position, outer?: Properties): YamlNode {
    const scanner = this.#scanner;
    const previousLine = scanner.line;
    scanner.skipToToken();
    if (this.#isOmitted(indent, position)) return this.#finish(scalarNode(previousLine), outer);
    const { line, column } = scanner;
    const allowsCollection = scanner.isFirstOnLine || position === 'item' || position === 'explicit';
    if (allowsCollection && scanner.isAt('-'))
      return this.#finish(this.#readBlockList(column, indent), outer);
    if (allowsCollection && scanner.isAt('?')) return this.#finish(this.#readBlockMapping(column), outer);
    const own = this.#readProperties(false);
    if (own !== undefined && (scanner.line > line || scanner.isAtEnd))
      return this.#readBlockNode(indent, position, this.#combine(outer, own));
    if (scanner.character === '|' || scanner.character === '>') {
      const text = scanner.readBlockScalar(indent);
      scanner.skipToToken();
      return this.#finish(scalarNode(line, text, false), this.#combine(outer, own));
    }
    const node = this.#readContent(indent, false, own);
    if (!scanner.isAt(':') || scanner.isFirstOnLine) return this.#finish(node, this.#combine(outer, own));
    if (!allowsCollection || !this.#canEndKey(line, column))
      scanner.fail('mapping values are not allowed in this context');
    return this.#finish(this.#readBlockMapping(column, this.#finish(node, own)), outer);
  }

  /** Reports whether the next token belongs to an enclosing collection. */
  #isOmitted(indent: number, position: Position): boolean {
    const scanner = this.#scanner;
    if (scanner.isAtDocumentEnd || scanner.column < indent) return true;
    if (scanner.column > indent || scanner.character === '|' || scanner.character === '>') return false;
    return position === 'item' || !scanner.isAt('-');
  }

  #canEndKey(line: number, column: number): boolean {
    return this.#scanner.line === line && this.#scanner.column - column <= implicitKeyLengthMax;
  }

  #readBlockList(indent: number, parentIndent: number): YamlNode {
    const scanner = this.#scanner;
    const { line } = scanner;
    const items: YamlNode[] = [];
    this.#descend();
    do {
      scanner.advance();
      items.push(this.#readBlockNode(indent, 'item'));
    } while (scanner.isFirstOnLine && scanner.column === indent && scanner.isAt('-'));
    if (indent > parentIndent && !scanner.isAtDocumentEnd && scanner.column >= indent)
      scanner.failExpecting("'-' indicator");
    this.#depth--;
    return { shape: 'list', line, items, isFlow: false };
  }

  #readBlockMapping(indent: number, firstKey?: YamlNode): YamlNode {
    const scanner = this.#scanner;
    const { line } = scanner;
    this.#descend();
    const entries = [this.#readBlockEntry(indent, firstKey)];
    while (!scanner.isAtDocumentEnd && scanner.column >= indent) {
      if (scanner.column > indent || !scanner.isFirstOnLine || scanner.isAt('-'))
        scanner.failExpecting('key');
      entries.push(
        this.#readBlockEntry(indent, scanner.isAt('?') ? undefined : this.#readImplicitKey(indent)),
      );
    }
    this.#depth--;
    return { shape: 'mapping', line, entries };
  }

  #readImplicitKey(indent: number): YamlNode {
    const scanner = this.#scanner;
    const { line } = scanner;
    if (scanner.isAt(':') || ',]}|>'.includes(scanner.character)) scanner.failExpecting('key');
    const properties = this.#readProperties(false);
    const key = this.#readContent(indent, false, properties);
    if (!scanner.isAt(':') || !this.#canEndKey(line, indent)) scanner.fail("could not find expected ':'");
    return this.#finish(key, properties);
  }

  /** Starts at the `:` after `implicitKey`, or else at a `?`. */
  #readBlockEntry(indent: number, implicitKey: YamlNode | undefined): YamlEntry {
    const scanner = this.#scanner;
    scanner.advance();
    if (implicitKey !== undefined) return { key: implicitKey, value: this.#readBlockNode(indent, 'value') };
    const key = this.#readBlockNode(indent, 'explicit');
    if (scanner.column !== indent || !scanner.isAt(':'))
      return { key, value: this.#finish(scalarNode(key.line)) };
    scanner.advance();
    return { key, value: this.#readBlockNode(indent, 'explicit') };
  }

  /** Reads an alias, a flow collection, or a scalar other than a block scalar. */
  #readContent(indent: number, isInFlow: boolean, properties: Properties | undefined): YamlNode {
    const scanner = this.#scanner;
    const { line, character } = scanner;
    if (!isInFlow) this.opening = '[{"\''.includes(character) ? { line, character } : undefined;
    let node: YamlNode;
    if (character === '[' || character === '{') node = this.#readFlowCollection(indent);
    else if (character === '"' || character === "'") node = scalarNode(line, scanner.readQuoted(), false);
    else if (character === '*' && properties === undefined) node = this.#readAlias();
    else if (this.#isAtPlain(isInFlow)) node = scalarNode(line, scanner.readPlain(indent, isInFlow));
    else if (properties !== undefined) node = scalarNode(line);
    else return scanner.failExpecting('node content');
    scanner.skipToToken(isInFlow);
    if (!isInFlow && (scanner.isFirstOnLine || scanner.line === line)) this.opening = undefined;
    return node;
  }

  #isAtPlain(isInFlow: boolean): boolean {
    const scanner = this.#scanner;
    const { character } = scanner;
    if (scanner.isAtDocumentEnd) return false;
    if (!'-?:,]}&*!|>%@`'.includes(character)) return true;
    if ('|>%@`'.includes(character)) scanner.fail('found character that cannot start any token');
    if (isInFlow) return character === '-' && !scanner.isAt('-');
    if (scanner.isAt('-')) scanner.fail('block sequence entries are not allowed in this context');
    if (scanner.isAt('?')) scanner.fail('mapping keys are not allowed in this context');
    return '-?:'.includes(character) && !scanner.isAt(':');
  }

  #readFlowCollection(indent: number): YamlNode {
    const scanner = this.#scanner;
    const { line } = scanner;
    const close = scanner.character === '[' ? ']' : '}';
    const items: YamlNode[] = [];
    const entries: YamlEntry[] = [];
    this.#descend();
    this.#skipInFlow(scanner.character);
    while (scanner.character !== close) {
      const { line: keyLine, column } = scanner;
      const isExplicit = this.#skipInFlow('?');
      const key = this.#readFlowNode(indent);
      const hasColon = (isExplicit || this.#canEndKey(keyLine, column)) && this.#skipInFlow(':');
      if (close === ']' && !hasColon && !isExplicit) items.push(key);
      else {
        const hasValue = hasColon && scanner.character !== ',' && scanner.character !== close;
        const entry = {
          key,
          value: hasValue ? this.#readFlowNode(indent) : this.#finish(scalarNode(keyLine)),
        };
        if (close === '}') entries.push(entry);
        else items.push(this.#finish({ shape: 'mapping', line: keyLine, entries: [entry] }));
      }
      if (!this.#skipInFlow(',') && scanner.character !== close) scanner.failExpecting(`',' or '${close}'`);
    }
    scanner.advance();
    this.#depth--;
    return close === ']' ? { shape: 'list', line, items, isFlow: true } : { shape: 'mapping', line, entries };
  }

  #readFlowNode(indent: number): YamlNode {
    const properties = this.#readProperties(true);
    return this.#finish(this.#readContent(indent, true, properties), properties);
  }

  #skipInFlow(indicator: string): boolean {
    if (this.#scanner.character !== indicator) return false;
    this.#scanner.advance();
    this.#scanner.skipToToken(true);
    return true;
  }

  /** Outside a flow collection, stops at the end of the line, because later properties may be those of a key. */
  #readProperties(isInFlow: boolean): Properties | undefined {
    const scanner = this.#scanner;
    const { line } = scanner;
    let properties: Properties | undefined;
    while (scanner.character === '&' || scanner.character === '!') {
      if (!isInFlow && scanner.line > line) break;
      const next = scanner.character === '&' ? { anchor: this.#readAnchor() } : { tag: this.#readTag() };
      properties = this.#combine(properties, next);
      this.#count();
      scanner.skipToToken(isInFlow);
    }
    return properties;
  }

  #combine(first: Properties | undefined, second: Properties | undefined): Properties | undefined {
    if (first === undefined || second === undefined) return first ?? second;
    if ((first.anchor && second.anchor) || (first.tag && second.tag)) this.#scanner.failExpecting('key');
    return { anchor: (first.anchor ?? second.anchor)!, tag: (first.tag ?? second.tag)! };
  }

  #readTag(): string {
    const tag = this.#scanner.read(tagText);
    if (this.#scanner.character > ' ') this.#scanner.fail('did not find expected whitespace or line break');
    return tag.replace(/^!<tag:yaml\.org,2002:(\w+)>$/, '!!$1');
  }

  #readAnchor(): Anchor {
    const anchor = { node: undefined };
    this.#anchors.set(this.#readName(), anchor);
    return anchor;
  }

  #readName(): string {
    const scanner = this.#scanner;
    scanner.advance();
    const name = scanner.read(anchorName);
    if (name === '' || (scanner.character > ' ' && !'?:,]}%@`'.includes(scanner.character)))
      scanner.fail('did not find expected alphabetic or numeric character');
    return name;
  }

  #readAlias(): YamlNode {
    const { line } = this.#scanner;
    const name = this.#readName();
    const node = this.#anchors.get(name)?.node;
    if (node === undefined) throw new YamlError('BAD_ALIAS', line, `unknown anchor '${name}' referenced`);
    return { ...node, line };
  }

  /** Counts a complete node, and applies its properties. */
  #finish(node: YamlNode, properties?: Properties): YamlNode {
    this.#count();
    if (properties === undefined) return node;
    const { anchor, tag } = properties;
    const tagged = node.shape === 'scalar' ? scalarNode(node.line, node.text, node.isPlain, tag) : node;
    if (anchor !== undefined) anchor.node = tagged;
    return tagged;
  }

  #count(): void {
    if (++this.#nodes <= this.#nodesMax) return;
    throw new YamlError(
      'TOO_LARGE',
      this.#scanner.line,
      `more than ${this.#nodesMax} keys and values; send JSON`,
    );
  }

  #descend(): void {
    if (++this.#depth > nestingMax)
      throw new YamlError('TOO_DEEP', this.#scanner.line, `exceeded max depth of ${nestingMax}`);
  }
}
