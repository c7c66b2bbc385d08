import { Visitor } from 'rolldown/utils';

// What runs in browsers, each one script without imports: the page of `drydock sim view` and the worker in it, and the console of the API server.
const scripts = { 'view/page': 'sim/view/page.ts', 'view/worker': 'sim/view/worker.ts', 'console/page': 'src/console/page.ts' };
const pages = Object.entries(scripts).map(([name, input]) => ({
  input,
  output: { file: `dist/${name}.js`, format: 'iife', minify: true },
}));

/** Packages with native parts, and one that a thread of its own loads by its name. */
const external = ['lmdb', 'msgpackr', 'bcryptjs', 'vega', 'vega-lite', 'hyparquet-writer', 'amaro'];

/**
 * Writes `{ ...a, b }` as `{ ...null, ...a, b }`, which means the same. Node 20 gives the first a new hidden class each time that `a` lacks `b`:
 * 2 µs instead of 0.1, and a miss for all code that reads it. So it does to `{ ...a }` when a field is added later.
 */
const sharedShapes = {
  name: 'shared-shapes',
  renderChunk(code) {
    const places = [];
    new Visitor({
      ObjectExpression({ properties }) {
        if (properties[0]?.type === 'SpreadElement') places.push(properties[0].start);
      },
    }).visit(this.parse(code));
    const pieces = [0, ...places.sort((a, b) => a - b)].map((from, i) => code.slice(from, places[i]));
    // Lines stay where they are, so the source map does too.
    return { code: pieces.join('...null, '), map: null };
  },
};

/**
 * The program as it is run: a thousand modules joined into a few scripts, for each module costs a process half a millisecond at its start. Not made
 * smaller, so that stack traces can be read; with `node --enable-source-maps` they name the sources.
 */
const program = {
  input: ['src/cli/drydock.ts', 'src/host/store/store-thread.ts', 'sim/node/sim-worker.ts', 'bench/scheduling/bench-worker.ts'],
  platform: 'node',
  external,
  plugins: [sharedShapes],
  output: {
    dir: 'dist/program/cli',
    cleanDir: true,
    chunkFileNames: '[name].js',
    sourcemap: true,
    minify: false,
    // Less to read at each start: one character beyond ASCII makes all of a script twice as long in memory.
    charset: 'ascii',
    comments: { legal: true, jsdoc: false, annotation: false },
  },
};

/** The dock is measured as `drydock sim` runs it. */
const dockBench = { ...program, input: 'bench/performance/sim/main.ts', output: { file: 'dist/program/bench/sim.js', minify: false } };

/** Started anew for each pod, with nothing but what it needs. */
const cniPlugin = {
  input: 'src/host/runtime/cni-plugin.ts',
  platform: 'node',
  output: { file: 'dist/cni/plugin.js', format: 'esm' },
};

export default [...pages, program, dockBench, cniPlugin];
