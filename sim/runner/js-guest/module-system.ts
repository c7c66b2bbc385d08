import { dirname } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { runInContext, type Context } from 'node:vm';

import type { ModuleRequest } from './compile-module.ts';
import { toGuestPath, toHostPath } from './guest-paths.ts';
import type { ProgramFiles } from './program-files.ts';

type Getter = () => unknown;
type Exports = Record<string, unknown>;

/** A CommonJS, JSON or built-in module. It is also the `module` of its code. */
interface PlainModule {
  readonly filename: string;
  exports: unknown;
  loaded: boolean;
}

interface EsModule {
  readonly path: string;
  readonly requests: readonly (ModuleRequest & { readonly target: string })[];
  readonly getters: Map<string, Getter>;
  readonly isAsync: boolean;
  body?: Generator | AsyncGenerator;
  /** A promise while it waits for a top-level `await`, or if it has failed. */
  state: 'linked' | 'evaluating' | 'evaluated' | Promise<void>;
  allGetters?: ReadonlyMap<string, Getter>;
}

/** The modules of one start of a guest, with the semantics of `require` and `import`. */
export class ModuleSystem {
  readonly #files: ProgramFiles;
  readonly #context: Context;
  readonly #builtIn: (name: string) => unknown;
  readonly #parseJson: (text: string) => unknown;
  readonly #plainModules: Record<string, PlainModule> = Object.create(null);
  readonly #esModules = new Map<string, EsModule>();
  readonly #namespaces = new Map<string, Exports>();

  constructor(files: ProgramFiles, context: Context, builtIn: (name: string) => unknown) {
    this.#files = files;
    this.#context = context;
    this.#builtIn = builtIn;
    this.#parseJson = runInContext('JSON.parse', context);
  }

  /** Returns a promise if the program has a top-level `await`. */
  runEntry(): Promise<void> | undefined {
    return this.#evaluate(this.#files.entry);
  }

  createRequire(parent: string | URL): (specifier: string) => unknown {
    const path = String(parent).startsWith('file:')
      ? fileURLToPath(String(parent))
      : toHostPath(String(parent));
    const resolve = (specifier: string): string =>
      this.#files.resolve(toHostPath(specifier), path, 'require');
    const require = (specifier: string): unknown => {
      const target = resolve(specifier);
      if (!this.#isEsModule(target)) return this.#plain(target).exports;
      if (this.#evaluate(target) === undefined) return this.#namespace(target);
      throw new Error(`require() cannot be used on ${target}, which has a top-level await; use import()`);
    };
    const main = this.#plainModules[this.#files.entry];
    return Object.assign(require, {
      resolve: (specifier: string) => toGuestPath(resolve(specifier)),
      main,
      cache: this.#plainModules,
      extensions: {},
    });
  }

  #isEsModule(path: string): boolean {
    return !path.startsWith('node:') && this.#files.module(path).format === 'module';
  }

  #plain(path: string): PlainModule {
    const known = this.#plainModules[path];
    if (known !== undefined) return known;
    const compiled = path.startsWith('node:') ? undefined : this.#files.module(path);
    const module = this.#newModule(path);
    try {
      if (compiled === undefined) module.exports = this.#builtIn(path.slice('node:'.length));
      else if (compiled.format === 'json') module.exports = this.#parseJson(compiled.text);
      else {
        const body = compiled.script.runInContext(this.#context)(this.#hostOf(path));
        body.call(
          module.exports,
          module.exports,
          module.require,
          module,
          toGuestPath(path),
          toGuestPath(dirname(path)),
        );
      }
    } catch (error) {
      delete this.#plainModules[path];
      throw error;
    }
    module.loaded = true;
    return module;
  }

  #newModule(path: string): PlainModule & { readonly require: unknown } {
    const parent = path === this.#files.entry ? null : {};
    const module = {
      id: toGuestPath(path),
      filename: toGuestPath(path),
      exports: this.#parseJson('{}'),
      loaded: false,
      parent,
      paths: [],
    };
    this.#plainModules[path] = module;
    return Object.assign(module, { require: this.createRequire(path) });
  }

  /** Returns what compiled code uses in place of `import()` and `import.meta`. */
  #hostOf(path: string): object {
    const resolve = (specifier: unknown): string =>
      this.#files.resolve(toHostPath(String(specifier)), path, 'import');
    let meta: object | undefined;
    const main = path === this.#files.entry;
    return {
      import: async (specifier: unknown): Promise<Exports> => {
        await undefined;
        const target = resolve(specifier);
        await this.#evaluate(target);
        return this.#namespace(target);
      },
      get meta() {
        return (meta ??= {
          url: pathToFileURL(path).href,
          filename: toGuestPath(path),
          dirname: toGuestPath(dirname(path)),
          main,
          resolve: (specifier: string) =>
            resolve(specifier).replace(/^(?!node:).*/, (file) => pathToFileURL(file).href),
        });
      },
    };
  }

  /** Declares the imports and exports of a module and of those that it imports, without running them. */
  #link(path: string): EsModule | undefined {
    const known = this.#esModules.get(path);
    if (known !== undefined || path.startsWith('node:')) return known;
    const compiled = this.#files.module(path);
    if (compiled.format !== 'module') return undefined;
    const requests = compiled.requests.map((one) => ({
      ...one,
      target: this.#files.resolve(one.specifier, path, 'import'),
    }));
    const module: EsModule = {
      path,
      requests,
      getters: new Map(),
      isAsync: compiled.isAsync,
      state: 'linked',
    };
    this.#esModules.set(path, module);
    const scope: Exports = Object.create(null);
    const isCommonJs = this.#files.isCommonJsTypeScript(path);
    if (isCommonJs) {
      const own = this.#newModule(path);
      Object.assign(scope, {
        module: own,
        exports: own.exports,
        require: own.require,
        __filename: toGuestPath(path),
        __dirname: toGuestPath(dirname(path)),
      });
    }
    for (const { bindings, isExported, target } of requests) {
      for (const { name, imported } of bindings) {
        const get = this.#getterOf(target, imported, isCommonJs);
        if (isExported) module.getters.set(name, get);
        else Object.defineProperty(scope, name, { get, configurable: true });
      }
    }
    const declare = (getters: readonly (readonly [string, Getter])[]): void => {
      for (const [name, get] of getters) module.getters.set(name, get);
    };
    const host = Object.assign(this.#hostOf(path), { scope, export: declare });
    const generate = compiled.script.runInContext(this.#context)(host) as () => Generator;
    module.body = generate();
    module.body.next();
    for (const { target } of requests) this.#link(target);
    return module;
  }

  /** `isInCommonJs` is true for an import that TypeScript would compile to `require`. */
  #getterOf(path: string, name: string, isInCommonJs: boolean): Getter {
    if (name === '*') {
      return () => {
        const exports = isInCommonJs && !this.#esModules.has(path) && this.#plain(path).exports;
        // Without `esModuleInterop`, this is how TypeScript imports a module that is a function.
        return typeof exports === 'function' ? exports : this.#namespace(path);
      };
    }
    let get: Getter | undefined;
    return () => {
      const module = this.#esModules.get(path);
      if (module !== undefined)
        return (get ??= module.getters.get(name) ?? this.#gettersOf(path).get(name))?.();
      const exports = this.#plain(path).exports as Exports;
      const isWhole = name === 'default' && !(isInCommonJs && exports['__esModule'] === true);
      return isWhole ? exports : exports[name];
    };
  }

  /** Returns all exports of a module, including those of `export *`. */
  #gettersOf(path: string, visiting = new Set<string>()): ReadonlyMap<string, Getter> {
    const module = this.#esModules.get(path);
    if (module === undefined) {
      const exports = Object(this.#plain(path).exports) as Exports;
      const named = Object.keys(exports).map((name): [string, Getter] => [name, () => exports[name]]);
      return new Map([...named, ['default', () => this.#plain(path).exports]]);
    }
    if (module.allGetters !== undefined) return module.allGetters;
    const getters = new Map(module.getters);
    const isOutermost = visiting.size === 0;
    visiting.add(path);
    for (const { isStar, target } of module.requests) {
      if (!isStar || visiting.has(target)) continue;
      for (const [name, get] of this.#gettersOf(target, visiting))
        if (name !== 'default' && !getters.has(name)) getters.set(name, get);
    }
    if (isOutermost) module.allGetters = getters;
    return getters;
  }

  #namespace(path: string): Exports {
    let namespace = this.#namespaces.get(path);
    if (namespace === undefined) {
      namespace = Object.create(null, { [Symbol.toStringTag]: { value: 'Module' } }) as Exports;
      const getters = this.#gettersOf(path);
      for (const name of [...getters.keys()].sort())
        Object.defineProperty(namespace, name, { get: getters.get(name)!, enumerable: true });
      if (this.#esModules.has(path) && !getters.has('__esModule'))
        Object.defineProperty(namespace, '__esModule', { value: true });
      this.#namespaces.set(path, namespace);
    }
    return namespace;
  }

  /** Runs a module after those that it imports. `importers` are waiting for it, so it must not wait for them. */
  #evaluate(path: string, importers: readonly EsModule[] = []): Promise<void> | undefined {
    const module = this.#link(path);
    if (module === undefined) return void this.#plain(path);
    if (importers.includes(module)) return undefined;
    if (module.state !== 'linked') return typeof module.state === 'string' ? undefined : module.state;
    module.state = 'evaluating';
    const chain = [...importers, module];
    try {
      const waits = module.requests.flatMap(({ target }) => this.#evaluate(target, chain) ?? []);
      if (waits.length > 0 || module.isAsync) {
        const run = async (): Promise<void> => {
          await module.body!.next();
          module.state = 'evaluated';
        };
        return (module.state = Promise.all(waits).then(run));
      }
      module.body!.next();
      module.state = 'evaluated';
      return undefined;
    } catch (error) {
      module.state = Promise.reject(error);
      module.state.catch(() => {});
      throw error;
    }
  }
}
