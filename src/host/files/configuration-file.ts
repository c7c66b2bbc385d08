/**
 * Finds and parses the operator's configuration file, which drydock never writes. src/cli/settings defines its keys.
 * The file may hold secrets, so no error here quotes its text.
 */

import { resolve } from 'node:path';

import { isNullNode, YamlError, type YamlTree } from '../../api/yaml/node.ts';
import { parseStandardSyntax } from '../../api/yaml/standard-parser.ts';
import { InvalidTextError } from '../../base/decode-text.ts';
import { systemCode } from '../../platform/os/system-errors.ts';
import { usageError } from '../options.ts';
import { readUserText } from './input-file.ts';
import { YamlField } from './yaml-field.ts';

export const configurationFileDefault = '/etc/drydock/config.yaml';
export const configurationFileVariable = 'DRYDOCK_CONFIG_FILE';

export interface ConfigurationFile {
  /** Absolute. */
  readonly path: string;
  readonly entries: readonly YamlField[];
}

/** The value of `--config`, or false if this process must not read a file. */
let selected: string | false | undefined;

/** Selects the file for the rest of this process, in place of the environment's or the default. */
export function selectConfigurationFile(path: string | false): void {
  selected = path;
}

/** Returns the absolute path of the file that `--config` or the environment names. */
export function explicitConfigurationFile(): string | undefined {
  const path = selected ?? (process.env[configurationFileVariable] || false);
  return path === false ? undefined : resolve(path);
}

/**
 * Reads the configuration file. Returns undefined if none was selected, and the default one is missing or is
 * readable only by another user.
 *
 * @throws UserError (exit code 2)
 */
export function readConfigurationFile(
  onUnreadable?: (warning: string) => void,
): ConfigurationFile | undefined {
  if (selected === false) return undefined;
  const explicit = explicitConfigurationFile();
  const path = explicit ?? configurationFileDefault;
  let text: string;
  try {
    text = readUserText(path);
  } catch (error) {
    if (error instanceof InvalidTextError) throw error;
    const code = systemCode(error);
    if (explicit === undefined && code === 'ENOENT') return undefined;
    if (explicit === undefined && code === 'EACCES' && process.getuid?.() !== 0) {
      onUnreadable?.(`ignoring ${path}, which this user cannot read`);
      return undefined;
    }
    const reason = readFailures[code] ?? code;
    throw usageError(`failed to read the configuration file ${path}: ${reason}`);
  }
  return parseConfigurationFile(path, text);
}

/** Returns the scalar value of a key, for a command that needs no other setting. @throws UserError */
export function configuredText(key: string): string | undefined {
  const value = readConfigurationFile()?.entries.find((entry) => entry.name === key);
  if (value === undefined) return undefined;
  if (value.node.shape === 'scalar' && value.text().trim() !== '') return value.text().trim();
  throw value.error(`invalid ${key}: expected one value`);
}

const readFailures: Readonly<Record<string, string>> = {
  ENOENT: 'it does not exist',
  EISDIR: 'it is a directory',
  EACCES: 'permission denied',
};

const checkLayout =
  'check the indentation, and write each setting as `key: value` with a space after the colon';
const quoteValue = 'put a value with special characters in single quotes';

/** Replaces the messages of the YAML library, some of which quote the text. */
const syntaxErrors: Readonly<Record<string, string>> = {
  BAD_ALIAS: `unknown alias: ${quoteValue}`,
  TAB_AS_INDENT: 'indent with spaces, not tabs',
  BAD_INDENT: 'check the indentation, and that each [ and { is closed',
  BAD_DQ_ESCAPE: 'invalid escape sequence: put a value with backslashes in single quotes',
  BAD_SCALAR_START: quoteValue,
  TAG_RESOLVE_FAILED: quoteValue,
  BLOCK_AS_IMPLICIT_KEY: 'check the indentation, and put a value that contains ": " in quotes',
  MISSING_CHAR: `check that each quote and bracket is closed; ${checkLayout}`,
};

/** What copying from a web page leaves in a line, before any quotes or comment. YAML would misread some of it. */
const pastedText = [
  [/^[^#'"]*[\u00A0\u200B]/, 'found a no-break or zero-width space: replace it with an ordinary space'],
  [/^[^#'"]*[\u2018\u2019\u201C\u201D]/, 'found a typographic quotation mark: replace it with " or \''],
  [/^```/, 'found a Markdown code fence: remove the line'],
] as const;

/** Mappings and lists nest no deeper in any setting. */
const depthMax = 3;

/** Parses the text of the file at `path`. @throws UserError (exit code 2) with the file and the line */
export function parseConfigurationFile(path: string, text: string): ConfigurationFile {
  for (const [pattern, remedy] of pastedText) {
    const line = text.split('\n').findIndex((each) => pattern.test(each));
    if (line >= 0) throw usageError(`${path}:${line + 1}: ${remedy}`);
  }
  const locate = ({ line }: { readonly line: number }): string => `${path}:${line}`;
  let documents: readonly YamlTree[];
  try {
    documents = parseStandardSyntax(text, true);
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    if (error.code === 'TOO_DEEP') throw usageError(`${locate(error)}: the value is nested too deeply`);
    throw usageError(`${locate(error)}: invalid YAML: ${syntaxErrors[error.code] ?? checkLayout}`);
  }
  const [document, second] = documents.filter(({ root }) => !isNullNode(root));
  if (document === undefined) return { path, entries: [] };
  if (second !== undefined)
    throw usageError(`${locate(second)}: expected one YAML document: remove the "---" line`);

  const checkNesting = (field: YamlField, depth: number): void => {
    const { node } = field;
    if (node.shape === 'scalar') return;
    if (depth === depthMax) throw field.error('the value is nested too deeply');
    const complex = node.shape === 'mapping' && node.entries.find(({ key }) => key.shape !== 'scalar');
    if (complex) throw usageError(`${locate(complex.key)}: invalid YAML: ${quoteValue}`);
    for (const child of field.isList ? field.items() : field.entries()) checkNesting(child, depth + 1);
  };
  const root = new YamlField(path, document.root, document.root.line);
  checkNesting(root, 0);
  if (root.node.shape === 'mapping') return { path, entries: root.entries() };
  throw root.error(`expected settings: ${checkLayout}`);
}
