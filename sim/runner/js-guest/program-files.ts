import { readFileSync, realpathSync } from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import { basename, dirname, join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

import { moduleResolve } from 'import-meta-resolve';

import { decodeText } from '../../../src/base/decode-text.ts';
import { isFile } from '../../../src/host/files/is-file.ts';
import { callAs } from '../../engine/core/user-code.ts';
import { compileModule, type CompiledModule } from './compile-module.ts';
import { isDependency } from './guest-paths.ts';
import { isTypeScript, TypeScriptProject } from './typescript.ts';
import { recordInput } from '../../../src/host/files/recorded-inputs.ts';

type ImportKind = 'import' | 'require';

/** The packages that the runtime replaces, because they have their own sockets or threads. */
const replacedPackages = new Set(['undici', 'thread-stream']);
const importConditions = new Set(['node', 'import']);

/** Resolves, reads and compiles the modules of one program, once for all its starts. */
export class ProgramFiles {
  readonly entry: string;
  readonly #project = new TypeScriptProject();
  readonly #modules = new Map<string, CompiledModule>();
  readonly #ownTexts = new Map<string, string>();
  readonly #resolved = new Map<string, string>();
  readonly #packageTypes = new Map<string, unknown>();

  /** Compiles the modules ahead, so that a start does not look like a spinning guest. @throws Error */
  constructor(entry: string) {
    this.entry = entry;
    // The value is true for a module that is loaded unconditionally. Any `require` or `import()` may be optional.
    const pending = new Map([[entry, true]]);
    for (const [path, isNeeded] of pending) {
      const attempt = <T>(run: () => T, isRequired: boolean): T | undefined => {
        try {
          return run();
        } catch (error) {
          if (isRequired) throw error;
          return undefined;
        }
      };
      const module = attempt(() => this.module(path), isNeeded);
      if (module === undefined || module.format === 'json') continue;
      const requests = module.format === 'module' ? module.requests : [];
      const imports = [
        ...requests.map(({ specifier }) => [specifier, 'import', isNeeded] as const),
        ...module.lazy.map((one) => [...one, false] as const),
      ];
      for (const [specifier, kind, isRequired] of imports) {
        const target = attempt(() => this.resolve(specifier, path, kind), isRequired);
        if (target?.startsWith('node:') === false && !pending.has(target)) pending.set(target, isRequired);
      }
    }
  }

  /** Reports whether the program's own files are unchanged. A test may rewrite them between two runs. */
  isCurrent(): boolean {
    return [...this.#ownTexts].every(([path, text]) => isFile(path) && readSource(path) === text);
  }

  get paths(): readonly string[] {
    return [...this.#modules.keys()];
  }

  has(path: string): boolean {
    return this.#modules.has(path);
  }

  module(path: string): CompiledModule {
    let module = this.#modules.get(path);
    if (module === undefined) {
      if (path.endsWith('.node')) throw new Error(`cannot load ${path}: native addons cannot be simulated`);
      const text = callAs(undefined, () => readSource(path));
      module = callAs(undefined, () => compileModule(path, text, this.#isModule(path), this.#project));
      if (!isDependency(path)) {
        this.#ownTexts.set(path, text);
        callAs(undefined, () => recordInput(path));
      }
      this.#modules.set(path, module);
    }
    return module;
  }

  /** Returns the contents of a package.json beside or above a module, which programs read for their version. */
  manifest(path: string): Uint8Array | undefined {
    if (basename(path) !== 'package.json' || !this.#packageTypes.has(dirname(path))) return undefined;
    return callAs(undefined, () => (isFile(path) ? readFileSync(path) : undefined));
  }

  /** Reports whether TypeScript would compile this file to CommonJS. */
  isCommonJsTypeScript(path: string): boolean {
    return path.endsWith('.cts') || (path.endsWith('.ts') && this.#packageType(dirname(path)) !== 'module');
  }

  /** Returns a path, or `node:NAME` for a module of the runtime. @throws Error with Node's code */
  resolve(specifier: string, parent: string, kind: ImportKind): string {
    if (isBuiltin(specifier) || replacedPackages.has(specifier))
      return `node:${specifier.replace(/^node:/, '')}`;
    const key = `${kind}\0${dirname(parent)}\0${specifier}`;
    return this.#resolved.getOrInsertComputed(key, () =>
      callAs(undefined, () => resolveFile(specifier, parent, kind, this.#project)),
    );
  }

  #isModule(path: string): boolean | undefined {
    const isInModulePackage = this.#packageType(dirname(path)) === 'module';
    if (path.endsWith('.cjs')) return false;
    return /\.m[jt]s$/.test(path) || (isInModulePackage && !path.endsWith('.cts')) || undefined;
  }

  #packageType(directory: string): unknown {
    if (!this.#packageTypes.has(directory)) {
      const file = join(directory, 'package.json');
      const type = isFile(file)
        ? (JSON.parse(readSource(file)) as { readonly type?: unknown }).type
        : directory === dirname(directory) || this.#packageType(dirname(directory));
      this.#packageTypes.set(directory, type);
    }
    return this.#packageTypes.get(directory);
  }
}

/** A dependency is decoded as Node does it, because the user cannot correct an invalid byte in its comments. */
function readSource(path: string): string {
  const bytes = readFileSync(path);
  return isDependency(path) ? new TextDecoder().decode(bytes) : decodeText(path, bytes);
}

function resolveFile(
  specifier: string,
  parent: string,
  kind: ImportKind,
  project: TypeScriptProject,
): string {
  const isPath = /^\.{0,2}(\/|$)/.test(specifier);
  const paths = isPath ? [resolve(dirname(parent), specifier)] : [];
  // As in TypeScript, `./a.js` and `./a` may stand for `./a.ts`.
  const candidates = isTypeScript(parent)
    ? (isPath ? paths : project.aliasesOf(specifier, parent)).flatMap((path) => [
        path,
        path.replace(/\.([cm]?)js$/, '.$1ts'),
        ...['.ts', '.js', '/index.ts', '/index.js'].map((ending) => path + ending),
      ])
    : paths;
  const found = candidates.find(isFile);
  if (found !== undefined) return realpathSync(found);
  const resolvers = [
    () => fileURLToPath(moduleResolve(specifier, pathToFileURL(parent), importConditions)),
    () => createRequire(parent).resolve(specifier),
  ];
  let cause: unknown;
  // TypeScript also allows the specifiers of `require` in an import.
  for (const resolver of kind === 'import' ? resolvers : resolvers.slice(1)) {
    try {
      return resolver();
    } catch (error) {
      cause ??= error;
    }
  }
  const remedy = /^[./]/.test(specifier)
    ? ''
    : "; install the program's dependencies, for example with npm install";
  throw Object.assign(
    new Error(`Cannot find module '${specifier}' imported from ${parent}${remedy}`, { cause }),
    {
      code: kind === 'import' ? 'ERR_MODULE_NOT_FOUND' : 'MODULE_NOT_FOUND',
    },
  );
}
