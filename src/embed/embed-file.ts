/**
 * Makes the text of a file a constant of the program, like Go's `//go:embed`. It is for programs that another
 * interpreter runs, often in a container or a namespace that cannot see drydock's files.
 *
 * The bundler replaces each call with the text (rolldown.config.js), so only unbundled code reads a file. Deterministic
 * code imports this module, which is therefore compiled without Node's types.
 */

declare const process: {
  getBuiltinModule(name: 'node:fs'): { readFileSync(path: string, encoding: 'utf8'): string };
};

const directoryOf = (module: object): string => (module as { readonly dirname: string }).dirname;

/** Returns the text of a file in the calling module's directory. Pass `import.meta` and a string literal. */
export function embedFile(module: object, name: string): string {
  // tsc writes the modules to dist/, but does not copy other files.
  const compiledRoot = directoryOf(import.meta).replace(/src.embed$/, '');
  const directory = directoryOf(module).replace(compiledRoot, () =>
    compiledRoot.replace(/(?<=[\\/])dist.$/, ''),
  );
  return process.getBuiltinModule('node:fs').readFileSync(`${directory}/${name}`, 'utf8');
}
