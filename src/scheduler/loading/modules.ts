import type { ModuleGraph } from './bundle.ts';

export type ModuleExports = Readonly<Record<string, unknown>>;

/** Returns a module of the JavaScript runtime, such as `node:assert`, or undefined if there is none. */
export type RequireBuiltIn = (specifier: string) => unknown;

type ModuleBody = (exports: object, require: (specifier: string) => unknown) => unknown;

/** Marks the stack frames of a user's code. */
const sourcePrefix = 'policy-file:';
const framePattern = new RegExp(`${sourcePrefix}(\\S+?):(\\d+):\\d+`);

/**
 * Evaluates a policy file and its imports, each time with new module-level variables. Each file is compiled to a
 * function once, because the engine never frees a module that `import()` has loaded.
 */
export class ModuleEvaluator {
  readonly #graph: ModuleGraph;
  readonly #requireBuiltIn: RequireBuiltIn | undefined;
  readonly #bodies = new Map<string, ModuleBody>();

  constructor(graph: ModuleGraph, requireBuiltIn: RequireBuiltIn | undefined) {
    this.#graph = graph;
    this.#requireBuiltIn = requireBuiltIn;
  }

  /** Reports whether the policy file uses `await` outside functions, which requires `evaluateAsync`. */
  hasTopLevelAwait(): boolean {
    const compiles = (keyword: 'function' | 'async function'): boolean => {
      try {
        this.#compile(this.#graph.path, keyword);
        return true;
      } catch {
        return false;
      }
    };
    return !compiles('function') && compiles('async function');
  }

  evaluate(): ModuleExports {
    return this.#evaluate(this.#graph.path, new Map());
  }

  async evaluateAsync(): Promise<ModuleExports> {
    const { path } = this.#graph;
    const exports = {};
    await this.#compile(path, 'async function')(exports, this.#requireFrom(path, new Map([[path, exports]])));
    return exports;
  }

  #evaluate(path: string, evaluated: Map<string, ModuleExports>): ModuleExports {
    const known = evaluated.get(path);
    if (known !== undefined) return known;
    const exports = {};
    evaluated.set(path, exports);
    const body = this.#bodies.getOrInsertComputed(path, () => this.#compile(path, 'function'));
    body(exports, this.#requireFrom(path, evaluated));
    return exports;
  }

  #requireFrom(path: string, evaluated: Map<string, ModuleExports>): (specifier: string) => unknown {
    const { imports } = this.#graph.modules[path]!;
    return (specifier) => {
      if (Object.hasOwn(imports, specifier)) return this.#evaluate(imports[specifier]!, evaluated);
      const builtIn = this.#requireBuiltIn?.(specifier);
      if (builtIn !== undefined) return builtIn;
      const reason = /^[./]/.test(specifier)
        ? 'the file does not exist'
        : 'a policy can import only types, relative files and modules of Node.js';
      throw new Error(`cannot import ${specifier}: ${reason}`);
    };
  }

  #compile(path: string, keyword: 'function' | 'async function'): ModuleBody {
    const { code } = this.#graph.modules[path]!;
    const url = sourcePrefix + encodeURI(path);
    // oxlint-disable-next-line no-eval -- Running the user's policy is the purpose.
    return globalThis.eval(`(${keyword} (exports, require) {${code}\n})\n//# sourceURL=${url}`) as ModuleBody;
  }
}

/** Describes what a user's code threw in one line, with the file and line if the stack has them. */
export function describeThrown(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const location = locationOf(error);
  return error.message.replace(/\s*\n\s*/g, ' ') + (location === undefined ? '' : ` (${location})`);
}

/** Returns the innermost line of a policy file in the error's stack, as `FILE:LINE`. */
export function locationOf({ stack = '' }: Error): string | undefined {
  const [, path, line] = framePattern.exec(stack) ?? [];
  return path === undefined ? undefined : `${decodeURI(path)}:${line}`;
}
