/** Runs the user's `go` command for js/wasm, with changes to source files that leave the originals untouched. */

import { spawnSync, type SpawnSyncReturns } from 'node:child_process';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';

import { UserError } from '../../src/base/user-error.ts';

interface GoModule {
  readonly Path: string;
  readonly Version?: string;
  readonly Dir?: string;
  readonly GoMod?: string;
}

/** The fields of `go list -json` that drydock uses. */
export interface GoPackage {
  readonly ImportPath: string;
  readonly Name?: string;
  readonly Dir?: string;
  readonly GoFiles?: readonly string[];
  readonly Module?: GoModule;
  readonly Error?: { readonly Err: string };
}

type GoSettings = Readonly<
  Record<'GOROOT' | 'GOMODCACHE' | 'GOWORK' | 'GOMOD' | 'GOFLAGS' | 'GOVERSION', string>
>;

const errorLinesMax = 12;

export class GoToolchain {
  readonly root: string;
  /** For example, `go1.27.0`. */
  readonly version: string;
  readonly #directory: string;
  readonly #scratch: string;
  readonly #settings: GoSettings;
  #command = 'go';
  /** The compiler is faster if it collects garbage less often. */
  readonly #env: NodeJS.ProcessEnv = {
    GOGC: '400',
    ...process.env,
    GOOS: 'js',
    GOARCH: 'wasm',
    CGO_ENABLED: '0',
  };
  /** The file that Go reads in place of each path. An empty string hides the path. */
  readonly #overlay: Record<string, string> = {};
  /** The links to modules in the module cache, by `path@version`. */
  readonly #links = new Map<string, string>();
  #scratchFiles = 0;

  /** Commands run in `directory`. `scratch` receives temporary files. @throws UserError */
  constructor(directory: string, scratch: string) {
    this.#directory = directory;
    this.#scratch = scratch;
    const names = ['GOROOT', 'GOMODCACHE', 'GOWORK', 'GOMOD', 'GOFLAGS', 'GOVERSION'];
    this.#settings = JSON.parse(this.#output(['env', '-json', ...names])) as GoSettings;
    this.version = this.#settings.GOVERSION;
    this.root = this.#settings.GOROOT;
    if (!this.#isCached(this.root)) return;
    // Go has downloaded the toolchain that go.mod requires.
    this.root = this.#link(this.root);
    this.#command = join(this.root, 'bin/go');
    Object.assign(this.#env, { GOROOT: this.root, GOTOOLCHAIN: 'local' });
  }

  /** Sets the text that Go reads at a path outside the module cache. Undefined hides the file. */
  setFile(path: string, text: string | undefined): void {
    this.#overlay[path] = text === undefined ? '' : this.#write(text);
  }

  /**
   * Returns the directory in which `setFile` changes a package. Go allows no overlay in its module cache, so a
   * module there is replaced with a link to itself. @throws UserError
   */
  editableDirectory({ Dir: directory = '', Module: module }: GoPackage): string {
    if (module?.Dir === undefined || !this.#isCached(directory)) return directory;
    const key = `${module.Path}@${module.Version}`;
    if (!this.#links.has(key)) {
      const link = this.#link(module.Dir);
      this.#links.set(key, link);
      // An old module has no go.mod in its directory.
      this.#overlay[join(link, 'go.mod')] = module.GoMod ?? this.#write(`module ${module.Path}\n`);
      this.#replaceLinkedModules();
    }
    return join(this.#links.get(key)!, relative(module.Dir, directory));
  }

  /** Runs `go list`. A package that cannot be loaded has an `Error`. @throws UserError */
  list(args: readonly string[], env: NodeJS.ProcessEnv = {}): readonly GoPackage[] {
    const fields = '-json=ImportPath,Name,Dir,GoFiles,Module,Error';
    const text = this.#output(['list', '-e', fields, ...this.#buildFlags(), ...args], env);
    return JSON.parse(`[${text.replaceAll('\n}\n{', '},{')}]`) as GoPackage[];
  }

  /** Runs `go build`, and returns its output if it fails. @throws UserError */
  build(args: readonly string[]): string | undefined {
    const { status, stderr } = this.#run(['build', ...this.#buildFlags(), ...args]);
    return status === 0 ? undefined : stderr;
  }

  /** Returns the error for a failed command, with the start of its output. */
  failure(output: string, cause = ''): UserError {
    const lines = output.split('\n').filter((line) => line !== '' && !line.startsWith('go: downloading '));
    const summary = `cannot build ${this.#directory}: ${cause}`.trimEnd();
    return new UserError([summary, ...lines.slice(0, errorLinesMax)].join('\n  '));
  }

  #replaceLinkedModules(): void {
    const { GOWORK, GOMOD, GOFLAGS } = this.#settings;
    const alternative = /-modfile=(\S+)/.exec(GOFLAGS)?.[1];
    const [command, file] = ['', 'off'].includes(GOWORK) ? ['mod', alternative ?? GOMOD] : ['work', GOWORK];
    const edits = [...this.#links].map(([module, link]) => `-replace=${module}=${link}`);
    this.setFile(file, this.#output([command, 'edit', '-print', ...edits, file]));
  }

  /** With `-trimpath`, the temporary paths are not part of the keys of Go's build cache. */
  #buildFlags(): readonly string[] {
    return [
      '-trimpath',
      '-buildvcs=false',
      '-overlay',
      this.#write(JSON.stringify({ Replace: this.#overlay })),
    ];
  }

  #isCached(path: string): boolean {
    return path.startsWith(join(this.#settings.GOMODCACHE, sep));
  }

  #link(directory: string): string {
    const path = join(this.#scratch, `link-${this.#scratchFiles++}`);
    symlinkSync(directory, path, 'junction');
    return path;
  }

  #write(text: string): string {
    const path = join(this.#scratch, `file-${this.#scratchFiles++}`);
    writeFileSync(path, text);
    return path;
  }

  #output(args: readonly string[], env: NodeJS.ProcessEnv = {}): string {
    const { status, stdout, stderr } = this.#run(args, env);
    if (status !== 0) throw this.failure(stderr);
    return stdout;
  }

  #run(args: readonly string[], env: NodeJS.ProcessEnv = {}): SpawnSyncReturns<string> {
    const result = spawnSync(this.#command, args, {
      cwd: this.#directory,
      env: { ...this.#env, PWD: this.#directory, ...env },
      encoding: 'utf8',
      maxBuffer: 2 ** 26,
    });
    if (result.error === undefined) return result;
    throw this.failure(
      '',
      `failed to run go (${result.error.message}); install Go, or name a .wasm file that was built with GOOS=js GOARCH=wasm`,
    );
  }
}
