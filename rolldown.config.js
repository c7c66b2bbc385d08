// The bundles that src/tools/build/build.js produces. Installed systemd units and CNI plugins contain the
// paths dist/program/cli/drydock.js and dist/cni/plugin.js, so these two must not change.

import { readFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';

import { isolatedDeclarationSync } from 'rolldown/experimental';

/**
 * Replaces each call of `embedFile` (src/embed) with the text of its file. No line moves, so the maps stay right.
 *
 * @type {import('rolldown').Plugin}
 */
export const embedFiles = {
  name: 'embed-files',
  transform: {
    filter: { code: 'embedFile(' },
    handler: (code, id) => ({
      code: code.replaceAll(
        /\bembedFile\(\s*import\.meta,\s*['"]([^'"]+)['"],?\s*\)/g,
        (call, name) =>
          JSON.stringify(readFileSync(join(dirname(id), name), 'utf8')) + call.replaceAll(/[^\n]/g, ''),
      ),
      map: null,
    }),
  },
};

/**
 * Self-contained browser scripts: the page and worker of `drydock sim view`, and the web console.
 *
 * @type {import('rolldown').BuildOptions[]}
 */
const browserScripts = Object.entries({
  'view/page': 'sim/view/page.ts',
  'view/worker': 'sim/view/worker.ts',
  'console/page': 'src/console/page.ts',
}).map(([name, input]) => ({
  input,
  plugins: [embedFiles],
  output: { file: `dist/${name}.js`, format: 'iife', minify: true },
}));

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
    'highs-thread': 'src/host/policies/highs-thread.ts',
    'line-relay': 'src/host/policies/line-relay.ts',
    'scheduler-relay': 'bench/scheduling/kube-scheduler/scheduler-relay.ts',
    ...libraryEntries,
  },
  platform: 'node',
  external,
  plugins: [declarations, embedFiles, requireBundledSucrase, httpWithoutFetch],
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
  plugins: [embedFiles],
  platform: 'node',
  output: { file: 'dist/cni/plugin.js', format: 'esm', comments: { legal: true, jsdoc: false } },
};

/**
 * Scripts that run without the rest of the package: the stand-in and the policy `placement: worst` of `sim --real`, and
 * the program in the pods of `drydock check --cluster`. The stand-in runs under CPU limits, so it must load little.
 *
 * @type {import('rolldown').BuildOptions[]}
 */
const standaloneScripts = Object.entries({
  'stand-in.mjs': 'sim/live/stand-in/main.ts',
  'worst-placement.mjs': 'sim/scenario/scheduling/worst-placement-plugin.ts',
  'cluster-probe.mjs': 'src/host/admin/cluster-check/probe.ts',
}).map(([name, input]) => ({
  input,
  platform: 'node',
  plugins: [embedFiles],
  treeshake: { moduleSideEffects: false },
  output: { file: `dist/${name}`, format: 'esm', comments: { legal: true, jsdoc: false } },
}));

export const packageBundles = [...browserScripts, program, sucrase, cniPlugin, ...standaloneScripts];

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
    plugins: [...plugins, embedFiles],
    checks: { pluginTimings: false },
    output: { dir, minify: false, charset: 'ascii', comments: false },
  };
}
