import { mapOf, textOf } from '../../../src/api/formats/json.ts';
import { parseYaml } from '../../../src/api/yaml/document.ts';
import { parseGoSyntax } from '../../../src/api/yaml/go-parser.ts';
import { ValueBuilder } from '../../../src/api/yaml/values.ts';
import { UserError } from '../../../src/base/user-error.ts';

/** An object of a dump, and the line on which it begins. */
export interface Located {
  readonly value: unknown;
  readonly line: number;
}

interface Source {
  /** For error messages. */
  readonly name: string;
  /** The greatest number of characters in one object. */
  readonly lengthMax: number;
}

function malformed({ name }: Source, line: number, cause: string): UserError {
  return new UserError(`cannot use ${name}: line ${line}: ${cause}`);
}

const tooLong = ({ lengthMax }: Source): string => `an object exceeds ${lengthMax} characters`;

/**
 * Streams the objects of JSON documents. A list, either with `items` or bare, yields its items one at a time, so
 * that only one is in memory. A list such as a PodList then yields itself, because only it has the kind.
 * @throws UserError if the syntax is invalid
 */
export function* jsonObjects(chunks: Iterable<string>, source: Source): Generator<Located> {
  /** The text of the current document without its items, and of the current item. */
  let [document, item] = ['', ''];
  let [line, documentLine, itemLine] = [1, 1, 1];
  let depth = 0;
  /** The depth inside the list of items, or 0 outside it. */
  let listDepth = 0;
  let [hasList, isInString, isEscaped] = [false, false, false];
  const parsed = (text: string, at: number): Located => {
    try {
      return { value: JSON.parse(text), line: at };
    } catch (error) {
      throw malformed(source, at, `the object that begins here is not valid JSON: ${firstLine(error)}`);
    }
  };
  for (const chunk of chunks) {
    let from = 0;
    const flush = (to: number): void => {
      if (listDepth === 0) document += chunk.slice(from, to);
      else if (depth > listDepth) item += chunk.slice(from, to);
      else if (/[^\s,]/.test(chunk.slice(from, to)))
        throw malformed(source, line, 'an item is not an object');
      from = to;
    };
    for (let at = 0; at < chunk.length; at++) {
      const char = chunk[at];
      if (char === '\n') line++;
      if (isInString) {
        isInString = isEscaped || char !== '"';
        isEscaped = !isEscaped && char === '\\';
      } else if (char === '"') isInString = true;
      else if (char === '{' || char === '[') {
        if (depth === 0) documentLine = line;
        if (listDepth > 0 && depth === listDepth) {
          flush(at);
          itemLine = line;
        } else if (listDepth === 0 && char === '[' && depth <= 1) {
          flush(at + 1);
          if (depth === 0 || /"items"\s*:\s*\[$/.test(document.slice(-200)))
            [listDepth, hasList] = [depth + 1, true];
        }
        depth++;
      } else if (char === '}' || char === ']') {
        if (listDepth > 0 && depth === listDepth + 1) {
          flush(at + 1);
          yield parsed(item, itemLine);
          item = '';
        } else if (depth === listDepth) {
          flush(at);
          listDepth = 0;
        }
        if (--depth > 0) continue;
        flush(at + 1);
        const whole = parsed(document, documentLine);
        if (!hasList || isTypedList(whole.value)) yield whole;
        [document, hasList] = ['', false];
      }
    }
    flush(chunk.length);
    if (document.length + item.length > source.lengthMax) throw malformed(source, line, tooLong(source));
  }
  if (document.trim() !== '')
    throw malformed(source, line, 'the JSON is truncated, or is followed by other text');
}

/** Like `jsonObjects`, for YAML. */
export function* yamlObjects(lines: Iterable<string>, source: Source): Generator<Located> {
  /** The lines of the current document without its items, and of the current item. */
  let [document, item] = ['', ''];
  let [line, documentLine, itemLine] = [0, 1, 1];
  let [hasList, isInList] = [false, false];
  /** The indentation of the dashes that begin items. */
  let indent: number | undefined;
  const parsed = (text: string, at: number): unknown => {
    try {
      return parseDocument(text);
    } catch (error) {
      // The parser's message may quote a value of a Secret.
      const [, inner] = / at line (\d+)/.exec((error as Error).message) ?? [];
      throw malformed(
        source,
        at,
        `the object that begins here is not valid YAML${inner ? `: see its line ${inner}` : ''}`,
      );
    }
  };
  function* endItem(): Generator<Located> {
    if (item !== '') yield { value: (parsed(item, itemLine) as unknown[])[0], line: itemLine };
    item = '';
  }
  function* endDocument(): Generator<Located> {
    yield* endItem();
    const value = parsed(document, documentLine) as { readonly items?: unknown } | null;
    if (!hasList && value !== null)
      for (const each of Array.isArray(value.items) ? value.items : [value])
        yield { value: each, line: documentLine };
    if (isTypedList(value)) yield { value, line: documentLine };
    [document, documentLine, hasList, isInList, indent] = ['', line + 1, false, false, undefined];
  }
  for (const text of lines) {
    line++;
    const column = text.search(/[^ \t]/);
    if (item !== '' && column > indent! && item.length + text.length < source.lengthMax) {
      item += `${text}\n`;
      continue;
    }
    const isContent = column >= 0 && text[column] !== '#';
    const isDash = /^ *-(?: |$)/.test(text);
    if (/^(?:---|\.\.\.)\s*(?:#.*)?$|^%/.test(text)) yield* endDocument();
    else if (/^["']?items["']? *:\s*(?:#.*)?$/.test(text)) [hasList, isInList] = [true, true];
    else if (
      isDash &&
      (isInList || /^(?:\s*(?:#.*)?\n)*$/.test(document)) &&
      column === (indent ??= column)
    ) {
      yield* endItem();
      [item, itemLine, hasList, isInList] = [`${text}\n`, line, true, true];
    } else if (item !== '' && (!isContent || column > indent!)) item += `${text}\n`;
    else {
      if (isContent) isInList = false;
      yield* endItem();
      document += `${text}\n`;
    }
    if (document.length + item.length > source.lengthMax) throw malformed(source, line, tooLong(source));
  }
  yield* endDocument();
}

/** The parser for the syntax of kubectl is many times faster than the standard one, which gets all other text. */
function parseDocument(text: string): unknown {
  try {
    const [tree, second] = parseGoSyntax(text);
    if (tree && !second)
      return new ValueBuilder({ dialect: 'scenario', fileLength: text.length }).build(tree.root);
  } catch {
    // The standard parser accepts the text, or reports the error.
  }
  return parseYaml(text, 'scenario');
}

function isTypedList(value: unknown): boolean {
  return /.List$/.test(textOf(mapOf(value)['kind']));
}

/** Leaves out the input that V8 quotes, because it may be part of a Secret. */
function firstLine(error: unknown): string {
  return (error as Error).message.split('\n')[0]!.replace(/, (\.\.\.)?".*/, '');
}
