/** Compiles a guest's TypeScript files and resolves their path aliases, following their tsconfig.json. */

import { createRequire } from 'node:module';
import { dirname } from 'node:path';

import { createPathsMatcher, getTsconfig, type TsConfigResult } from 'get-tsconfig';
import type * as sucrase from 'sucrase';

import { isDependency } from './guest-paths.ts';

/** The part of the API of the package `typescript` that is used. Version 7 does not have it. */
interface Compiler {
  readonly ModuleKind: { readonly Preserve?: number };
  convertCompilerOptionsFromJson(options: object, directory: string): { readonly options: object };
  transpileModule?(
    source: string,
    options: object,
  ): { readonly outputText: string; readonly diagnostics?: readonly { readonly file?: object }[] };
}

export const isTypeScript = (path: string): boolean => /\.[cm]?ts$/.test(path);

const valueNamespace =
  /^(export\s+)?namespace\s[^]*?(^[ \t]+|[{;}][ \t]*)export\s+(const|let|var|async|function|abstract|class|enum)\b/m;
const targetBefore2022 = /^es([356]|201\d|202[01])$/i;
const parameterProperty = /\bconstructor\s*\([^{]*\b(private|protected|public|readonly)\s/;

export class TypeScriptProject {
  readonly #cache = new Map<string, unknown>();

  /** Returns the paths without extensions that `paths` and `baseUrl` give for a specifier. */
  aliasesOf(specifier: string, parent: string): readonly string[] {
    const config = this.#configOf(parent);
    return (config && createPathsMatcher(config)?.(specifier)) ?? [];
  }

  /**
   * Passes a file without its types to `compile`. The project's own compiler is used only for the syntax that
   * needs it, because it is slow to load and changes line numbers.
   */
  compile<T>(path: string, source: string, compile: (code: string) => T): T {
    const options = this.#configOf(path)?.config.compilerOptions;
    const useDefineForClassFields =
      options?.useDefineForClassFields ?? !targetBefore2022.test(options?.target ?? '');
    try {
      return compile(stripTypes(source, useDefineForClassFields));
    } catch (error) {
      const compiler = compilerOf(path);
      if (compiler?.transpileModule === undefined) {
        if (valueNamespace.test(source) || /^\s*(@\w|(await )?using )/m.test(source))
          (error as Error).message +=
            '; for decorators, namespaces and `using`, install typescript 5 in the project, or name the compiled file';
        throw error;
      }
      const settings = {
        ...options,
        useDefineForClassFields,
        target: 'es2022',
        module: compiler.ModuleKind.Preserve === undefined ? 'esnext' : 'preserve',
      };
      const { outputText, diagnostics = [] } = compiler.transpileModule(source, {
        fileName: path,
        reportDiagnostics: true,
        compilerOptions: compiler.convertCompilerOptionsFromJson(settings, dirname(path)).options,
      });
      // A diagnostic without a file is about the options.
      if (diagnostics.some(({ file }) => file !== undefined)) throw error;
      return compile(outputText);
    }
  }

  #configOf(path: string): TsConfigResult | null {
    return isDependency(path) ? null : getTsconfig(dirname(path), 'tsconfig.json', this.#cache);
  }
}

function stripTypes(source: string, definesFields: boolean): string {
  const { transform } = createRequire(import.meta.url)('sucrase') as typeof sucrase;
  // sucrase would drop it.
  if (valueNamespace.test(source)) throw new Error('a namespace has values');
  // A field's initializer may use a parameter property, so it must then move into the constructor.
  const disableESTransforms = definesFields && !parameterProperty.test(source);
  return transform(source, { transforms: ['typescript'], disableESTransforms }).code;
}

function compilerOf(path: string): Compiler | undefined {
  try {
    return createRequire(path)('typescript') as Compiler;
  } catch {
    return undefined;
  }
}
