// The bundles that src/tools/build/build.js produces. Installed systemd units and CNI plugins contain the
// paths dist/program/cli/drydock.js and dist/cni/plugin.js, so these two must not change.

import { readFileSync } from 'node:fs';
import { posix } from 'node:path';

import { isolatedDeclarationSync } from 'rolldown/experimental';

/**
 * Self-contained browser scripts: the page and worker of `drydock sim view`, and the web console.
 *
 * @type {import('rolldown').BuildOptions[]}
 */
const browserScripts = Object.entries({
  'view/page': 'sim/view/page.ts',
  'view/worker': 'sim/view/worker.ts',
  'console/page': 'src/console/page.ts',
}).map(([name, input]) => ({ input, output: { file: `dist/${name}.js`, format: 'iife', minify: true } }));

/**
 * Packages that are not bundled: lmdb and msgpackr-extract have native parts, and a worker thread loads bcryptjs by
 * name. They must be dependencies in package.json. msgpackr is bundled, because its package takes 2.8 MB.
 */
const external = ['lmdb', 'msgpackr-extract', 'bcryptjs'];

/**
 * sucrase is loaded synchronously, and only for a user's TypeScript file, so it is a CommonJS script of its own.
 * As a dependency it would take five times the space.
 *
 * @type {import('rolldown').BuildOptions}
 */
const sucrase = {
  input: 'sucrase',
  platform: 'node',
  output: { file: 'dist/sucrase.cjs', format: 'cjs', minify: true, comments: { legal: true, jsdoc: false } },
};

/** @type {import('rolldown').Plugin} */
const requireBundledSucrase = {
  name: 'require-bundled-sucrase',
  transform: {
    filter: { code: "('sucrase')" },
    handler: (code) => ({ code: code.replace("('sucrase')", "('../../sucrase.cjs')"), map: null }),
  },
};

/**
 * An import of node:http reads all its exports, which loads Node's `fetch` in 20 ms. No line moves, so the maps stay right.
 *
 * @type {import('rolldown').Plugin}
 */
const httpWithoutFetch = {
  name: 'http-without-fetch',
  renderChunk: (code) => ({
    code: code.replace(
      /^import (\{.+\}) from "node:http";$/m,
      (_, names) => `const ${names.replaceAll(' as ', ': ')} = process.getBuiltinModule("node:http");`,
    ),
    map: null,
  }),
};

/** The modules behind `exports` in package.json, by output name. */
const libraryEntries = {
  'sim-api': 'sim/runner/api.ts',
  'scheduling-api': 'bench/scheduling/api.ts',
  'testing-api': 'sim/envtest/testing/api.ts',
};

/** The modules with public types that library entries may refer to, by output name. */
const sharedTypes = {
  'placement-types': 'bench/scheduling/placement/placement-types.ts',
  'plan-types': 'bench/plan/plan-types.ts',
  'queue-policy': 'src/scheduler/jobs/queue-policy.ts',
  'sim-extension': 'sim/scenario/extensions/extension.ts',
};

/**
 * Emits one declaration file per library entry, and one per module of shared types. No others are shipped.
 *
 * @type {import('rolldown').Plugin}
 */
const declarations = {
  name: 'declarations',
  generateBundle() {
    for (const [name, path] of Object.entries({ ...libraryEntries, ...sharedTypes })) {
      const { code, errors } = isolatedDeclarationSync(path, readFileSync(path, 'utf8'));
      if (errors.length > 0) this.error(`${path}: ${errors[0]?.message}`);
      const source = code.replace(/ from ["']([^"']+)["'];$/gm, (_, specifier) => {
        const target = posix.join(posix.dirname(path), specifier);
        const shared = Object.entries(sharedTypes).find(([, one]) => one === target);
        if (shared === undefined) this.error(`${path}: a public type refers to ${specifier}`);
        return ` from './${shared[0]}.js';`;
      });
      this.emitFile({ type: 'asset', fileName: `${name}.d.ts`, source });
    }
  },
};

/**
 * The program, its worker threads and the library. They are bundled because loading a module costs about half
 * a millisecond and there are a thousand. They are not minified, so that stack traces stay readable. In a
 * checkout, `node --enable-source-maps` maps stack traces to the sources; the package omits the maps.
 *
 * @type {import('rolldown').BuildOptions}
 */
const program = {
  input: {
    drydock: 'src/cli/drydock.ts',
    'store-thread': 'src/host/store/store-thread.ts',
    'testing-process': 'sim/envtest/testing/testing-process.ts',
    'image-process': 'sim/live/images/image-process.ts',
    'sim-worker': 'sim/runner/sim-worker.ts',
    'dispatch-worker': 'sim/dispatch/worker.ts',
    'application-worker': 'sim/application/runner/worker.ts',
    'controller-worker': 'sim/controller-test/runner/controller-worker.ts',
    'image-digests': 'sim/runner/image-digests/main.ts',
    'bench-worker': 'bench/scheduling/bench-worker.ts',
    ...libraryEntries,
  },
  platform: 'node',
  external,
  plugins: [declarations, requireBundledSucrase, httpWithoutFetch],
  output: {
    dir: 'dist/program/cli',
    cleanDir: true,
    chunkFileNames: '[name].js',
    sourcemap: true,
    minify: false,
    // A single non-ASCII character would double the memory that V8 needs for a script's source.
    charset: 'ascii',
    comments: { legal: true, jsdoc: false, annotation: false },
  },
};

/**
 * The container runtime starts the CNI plugin for every pod, so it is a separate, small script.
 *
 * @type {import('rolldown').BuildOptions}
 */
const cniPlugin = {
  input: 'src/host/runtime/cni-plugin.ts',
  platform: 'node',
  output: { file: 'dist/cni/plugin.js', format: 'esm', comments: { legal: true, jsdoc: false } },
};

/**
 * The containers of `sim --real` run this script under CPU limits, so it must load little.
 *
 * @type {import('rolldown').BuildOptions}
 */
const standIn = {
  input: 'sim/live/stand-in/main.ts',
  platform: 'node',
  treeshake: { moduleSideEffects: false },
  output: { file: 'dist/stand-in.mjs', format: 'esm', comments: { legal: true, jsdoc: false } },
};

export const packageBundles = [...browserScripts, program, sucrase, cniPlugin, standIn];

/**
 * The simulator for `npm run mutants`, with the plugins that plant a bug. It is bundled like the program, so
 * that a search takes the CPU time of `drydock sim`.
 *
 * @param {string} dir
 * @param {import('rolldown').Plugin[]} plugins
 * @returns {import('rolldown').BuildOptions}
 */
export function mutantBundle(dir, plugins) {
  return {
    cwd: import.meta.dirname,
    input: {
      trial: 'bench/mutants/trial.ts',
      'blind-search': 'bench/mutants/blind/search.ts',
      'condition-search': 'bench/mutants/conditions/search.ts',
      'dispatch-worker': 'bench/mutants/blind/worker.ts',
    },
    platform: 'node',
    external,
    plugins,
    checks: { pluginTimings: false },
    output: { dir, minify: false, charset: 'ascii', comments: false },
  };
}
