/**
 * Compiles a module to a function that can be evaluated once per start of a guest. Node's own loader evaluates
 * an ES module only once and never frees it. Line numbers do not change.
 */

import { Script } from 'node:vm';

import { parse, type Export, type Import, type StaticImport } from 'es-module-lexer';

import { must } from '../../../src/base/assert.ts';
import { isDependency } from './guest-paths.ts';
import { withMemoryChecks } from './memory-checks.ts';
import { isTypeScript, type TypeScriptProject } from './typescript.ts';

/** A static import or re-export. */
export interface ModuleRequest {
  readonly specifier: string;
  /** `imported` is `*` for the namespace. With `isExported`, `name` is an export instead of a variable. */
  readonly bindings: readonly { readonly name: string; readonly imported: string }[];
  readonly isExported: boolean;
  readonly isStar: boolean;
}

/** A module that the code may load while it runs. */
type LazyImport = readonly [specifier: string, kind: 'import' | 'require'];

export type CompiledModule =
  | { readonly format: 'json'; readonly text: string }
  /** `script` evaluates to `(host) => function (exports, require, module, __filename, __dirname)`. */
  | { readonly format: 'commonjs'; readonly script: Script; readonly lazy: readonly LazyImport[] }
  /**
   * `script` evaluates to `(host) => function* ()`. The generator's first step passes getters of the exports to
   * `host.export`, and its second runs the module. Imports are getters of `host.scope`, so they are live.
   */
  | {
      readonly format: 'module';
      readonly script: Script;
      readonly requests: readonly ModuleRequest[];
      readonly lazy: readonly LazyImport[];
      readonly isAsync: boolean;
    };

type Edit = readonly [start: number, end: number, text: string];

const host = '$drydock';
const comments = /\/\*[\s\S]*?\*\/|\/\/.*/g;

/** `isModule` is undefined if the syntax decides. @throws Error with the place of a syntax error */
export function compileModule(
  path: string,
  text: string,
  isModule: boolean | undefined,
  project: TypeScriptProject,
): CompiledModule {
  const source = text.replace(/^#!.*/, '');
  const compile = (code: string): CompiledModule =>
    compileJavaScript(path, isDependency(path) ? code : withMemoryChecks(code), isModule);
  try {
    if (!path.endsWith('.json'))
      return isTypeScript(path) ? project.compile(path, source, compile) : compile(source);
    JSON.parse(source);
    return { format: 'json', text: source };
  } catch (error) {
    const { message, stack = '', loc } = error as Error & { readonly loc?: { readonly line: number } };
    const line = loc?.line ?? /^.*:(\d+)\n/.exec(stack)?.[1] ?? /@:(\d+):/.exec(message)?.[1];
    throw new Error(`syntax error in ${path}${line === undefined ? '' : `:${line}`}: ${message}`, {
      cause: error,
    });
  }
}

function compileJavaScript(path: string, code: string, isModule: boolean | undefined): CompiledModule {
  const [imports, exports, , hasModuleSyntax] =
    isModule === true || /\b(import|export)\b/.test(code) ? parse(code) : [[], [], false, false];
  if (isModule ?? hasModuleSyntax) return compileEsModule(path, code, imports, exports);
  try {
    return compileCommonJs(path, code, imports);
  } catch (error) {
    // As in Node, a top-level `await` also marks an ES module.
    if (isModule === false || !/\bawait\b/.test(code)) throw error;
    return compileEsModule(path, code, imports, exports);
  }
}

function lazyImportsOf(code: string, imports: readonly Import[]): readonly LazyImport[] {
  return [
    ...[...code.matchAll(/\brequire\((['"])([^'"\n]+)\1\)/g)].map((match): LazyImport => [
      match[2]!,
      'require',
    ]),
    ...imports.flatMap((one): LazyImport[] =>
      one.type === 'dynamic' && one.specifier !== undefined && !one.glob ? [[one.specifier, 'import']] : [],
    ),
  ];
}

function compileCommonJs(path: string, code: string, imports: readonly Import[]): CompiledModule {
  const body = applyEdits(code, imports.flatMap(expressionEdits));
  const wrapped = `(${host}) => function (exports, require, module, __filename, __dirname) {${body}\n}`;
  return {
    format: 'commonjs',
    script: new Script(wrapped, { filename: path }),
    lazy: lazyImportsOf(code, imports),
  };
}

function compileEsModule(
  path: string,
  code: string,
  imports: readonly Import[],
  exports: readonly Export[],
): CompiledModule {
  const statements = imports.filter(isStatic);
  const edits: Edit[] = [
    ...imports.flatMap(expressionEdits),
    ...statements.map(({ importStart, importEnd }): Edit => [importStart, importEnd, ';']),
  ];
  const edited = new Set(statements.map(({ importStart }) => importStart));
  const own = exports
    .filter((one) => one.type !== 'reexport-all')
    .filter(({ exportStart }) => !edited.has(exportStart));
  for (const one of own)
    if (!edited.has(one.exportStart) && edited.add(one.exportStart)) edits.push(exportEdit(code, one));
  const getters = own.map((one) => `[${JSON.stringify(one.name)}, () => ${variableOf(code, one, imports)}]`);
  const compile = (body: string, isAsync: boolean): CompiledModule => {
    const start = `${isAsync ? 'async ' : ''}function* () {'use strict'; ${host}.export([${getters.join()}]); yield;`;
    const wrapped = `(${host}) => { with (${host}.scope) return ${start}${body}\n}}`;
    const requests = statements.map((one) => requestOf(code, one));
    return {
      format: 'module',
      script: new Script(wrapped, { filename: path }),
      requests,
      lazy: lazyImportsOf(code, imports),
      isAsync,
    };
  };
  const body = applyEdits(code, edits);
  try {
    // In a function that is not async, `await (x)` would be a call. In a static block it is an error.
    if (/\bawait\s*[([`+-]/.test(body)) void new Script(`(class { static {${body}\n}})`);
    return compile(body, false);
  } catch {
    // The lexer does not report `export {}`.
    const withoutEmptyExports = body.replace(/(?<=^|[;}])\s*export\s*\{\s*\}/gm, (found) =>
      blank(found, ';'),
    );
    return compile(withoutEmptyExports, /\bawait\b/.test(body));
  }
}

function isStatic(one: Import): one is StaticImport {
  return one.type === 'static' || one.type === 'reexport-star';
}

/** Returns the variable that holds an export. The lexer reports the export of an imported variable as a re-export. */
function variableOf(
  code: string,
  one: Exclude<Export, { type: 'reexport-all' }>,
  imports: readonly Import[],
): string {
  if (one.type === 'direct') return one.localName ?? `${host}Default`;
  const { bindings } = requestOf(code, imports[one.importIndex] as StaticImport);
  return must(bindings.find(({ imported }) => imported === (one.importName ?? '*'))).name;
}

/** Rewrites `import.meta` and `import()`. */
function expressionEdits(one: Import): Edit[] {
  if (isStatic(one)) return [];
  const start = one.importStart;
  return [[start, start + 'import'.length, one.type === 'import-meta' ? host : `${host}.import`]];
}

function exportEdit(code: string, one: Export): Edit {
  const start = one.exportStart;
  const head = code.slice(start, start + 200);
  if (/^export\s*\{/.test(head)) {
    const list = /(?:\/\*[\s\S]*?\*\/|\/\/.*|"[^"]*"|'[^']*'|[^}])*\}/y;
    list.lastIndex = start;
    return [start, start + list.exec(code)![0].length, ';'];
  }
  const [keywords] = /^export(\s+default\b)?/.exec(head)!;
  if (keywords === 'export' || (one.type === 'direct' && one.localName !== undefined))
    return [start, start + keywords.length, ';'];
  const anonymous = /^\s*((async\s+)?function\s*\*?\s*(?=\()|class\b)/.exec(head.slice(keywords.length));
  return anonymous === null
    ? [start, start + keywords.length, `;const ${host}Default =`]
    : [start, start + keywords.length + anonymous[0].length, `;${anonymous[1]!.trim()} ${host}Default `];
}

function requestOf(code: string, { specifier, importStart, start }: StaticImport): ModuleRequest {
  const statement = code.slice(importStart, start - 1).replace(comments, ' ');
  const clause = statement
    .slice('import'.length)
    .replace(/from\s*$/, '')
    .trim();
  const isExported = statement.startsWith('export');
  const [, before = '', list = ''] = /^([^{]*)(?:\{([\s\S]*)\})?/.exec(clause)!;
  const split = (text: string): string[] =>
    text
      .split(',')
      .map((one) => one.trim())
      .filter((one) => one !== '');
  const binding = (item: string): ModuleRequest['bindings'][number] => {
    const [imported, name = imported] = item
      .replace(/^\*\s*/, '* ')
      .split(/\s+as\s+/)
      .map((one) => one.replace(/^['"]|['"]$/g, ''));
    return { name: name!, imported: imported! };
  };
  const isStar = clause === '*';
  const leading = split(before).map((item) => binding(item.startsWith('*') ? item : `default as ${item}`));
  return {
    specifier,
    bindings: isStar ? [] : [...leading, ...split(list).map(binding)],
    isExported,
    isStar,
  };
}

function applyEdits(code: string, edits: readonly Edit[]): string {
  let result = '';
  let position = 0;
  for (const [start, end, text] of edits.toSorted((a, b) => a[0] - b[0])) {
    result += code.slice(position, start) + blank(code.slice(start, end), text);
    position = end;
  }
  return result + code.slice(position);
}

/** Returns `text`, followed by the line breaks of the code that it replaces. */
function blank(replaced: string, text: string): string {
  return text + replaced.replace(/[^\n]/g, '');
}
