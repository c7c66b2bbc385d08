/**
 * Enforces the import rules of docs/design/architecture.md and the deterministic boundary. `import type`
 * counts as an import.
 */
import { readFileSync, readdirSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { describe, expect, it } from 'vitest';

import { features as featureTable } from './features.ts';

const root = resolve(import.meta.dirname, '..');

const inSrc = (names: string) => names.split(' ').map((name) => `src/${name}`);

const components = inSrc(
  'migrations platform raft wal mvcc grpc etcd api apiserver client scheduler controllers kubelet proxy dns ' +
    'network-policy linux streaming',
);
const hostAndBelow = [
  ...components,
  ...inSrc('cluster host diagnosis console platform/os kubelet/runtime/cri'),
];

/** The core layers of sim/, lowest first. */
const simLayers =
  'engine manifests cluster checks scenario search view runner test-control-plane test-hosts live'
    .split(' ')
    .map((name) => `sim/${name}`);
const simBelow = (layer: string) => simLayers.slice(0, simLayers.indexOf(layer));
const simulated = [...components, 'src/cluster'];
const core = [...hostAndBelow, ...simLayers, 'bench/scheduling'];

/** The features, and their parts that use Node.js. A feature imports the core, but no other feature. */
const features = Object.values(featureTable).map(({ directory }) => directory);
const featureRunners = [
  'sim/application/runner',
  'sim/controller-test/runner',
  'sim/controller-test/native',
  'sim/swarm/runner',
];
const swarm = ['sim/swarm', 'sim/swarm/runner'];
const allButCli = [...core, ...features, ...featureRunners, 'sim/dispatch'];
/** An entry point of the package, which may import features as the command line does. */
const schedulingEntry = 'bench/scheduling/api.ts';

/** The layers that each layer may import, besides itself, src/base and src/embed. */
const allowedImports: Readonly<Record<string, readonly string[]>> = {
  'src/base': [],
  'src/embed': [],
  'src/migrations': ['src/api'],
  'src/platform': [],
  'src/platform/os': inSrc('platform platform/browser'),
  'src/platform/browser': inSrc('platform'),
  'src/page': [],
  'src/diagnosis': inSrc('controllers client api platform'),
  'src/console': inSrc('page diagnosis client api platform platform/browser'),
  'src/raft': [],
  'src/mvcc': [],
  'src/api': [],
  'src/wal': inSrc('platform'),
  'src/grpc': inSrc('platform'),
  'src/etcd': inSrc('migrations raft wal mvcc grpc streaming platform'),
  'src/streaming': inSrc('platform'),
  'src/apiserver': inSrc('etcd api streaming platform'),
  'src/client': inSrc('api platform'),
  'src/scheduler': inSrc('client api platform'),
  'src/controllers': inSrc('client api platform'),
  'src/linux': inSrc('platform'),
  'src/kubelet': inSrc('migrations client api grpc streaming linux platform'),
  'src/kubelet/runtime/cri': inSrc('kubelet grpc streaming platform'),
  'src/proxy': inSrc('client api linux platform'),
  'src/dns': inSrc('client api platform'),
  'src/network-policy': inSrc('client api linux platform'),
  'src/cluster': components,
  'src/host': hostAndBelow,
  'src/maelstrom': inSrc('etcd host platform platform/os'),
  'src/cli': [...allButCli, 'src/maelstrom'],
  'src/tools': inSrc('host'),
  'sim/engine': inSrc('platform wal mvcc etcd proxy cluster'),
  'sim/manifests': [...simBelow('sim/manifests'), ...simulated],
  'sim/cluster': [...simBelow('sim/cluster'), ...simulated],
  'sim/checks': [...simBelow('sim/checks'), ...simulated],
  'sim/scenario': [...simBelow('sim/scenario'), ...simulated],
  'sim/search': [...simBelow('sim/search'), ...simulated],
  'sim/view': [...simBelow('sim/view'), ...simulated, 'src/page'],
  'sim/runner': [...simBelow('sim/runner'), ...inSrc('api host platform platform/os')],
  'sim/test-control-plane': [...simBelow('sim/test-control-plane'), ...hostAndBelow],
  'sim/test-hosts': ['sim/engine', ...hostAndBelow],
  'sim/live': [...simBelow('sim/live'), ...hostAndBelow],
  'bench/scheduling': [...simBelow('sim/runner'), ...inSrc('scheduler controllers client api platform host')],
  ...Object.fromEntries(
    ['sim/application', 'sim/controller-test', 'sim/swarm'].map((feature) => [
      feature,
      [...simBelow('sim/view'), ...simulated],
    ]),
  ),
  ...Object.fromEntries(featureRunners.map((runner) => [runner, [...core, dirname(runner)]])),
  'sim/dispatch': [...simBelow('sim/test-control-plane'), ...swarm, 'src/host'],
  'sim/envtest': core,
  'bench/plan': core,
  'bench/performance': allButCli,
  'bench/conformance': ['sim/test-hosts', ...hostAndBelow],
  'bench/soak': [...core, 'bench/performance'],
  'bench/coverage': ['src/api', 'sim/runner', 'sim/dispatch', ...swarm],
  'bench/mutants': [...simBelow('sim/test-control-plane'), 'sim/dispatch', ...swarm, 'src/host'],
};

/** The layers that may use Node.js, the browser and any package directly. */
const nondeterministicLayers = new Set([
  ...inSrc('embed platform/os platform/browser host maelstrom cli tools'),
  ...featureRunners,
  'sim/runner',
  'sim/dispatch',
  'sim/test-control-plane',
  'sim/envtest',
  'bench/plan',
  'sim/test-hosts',
  'sim/live',
  'bench/scheduling',
  'bench/performance',
  'bench/conformance',
  'bench/soak',
  'bench/coverage',
  'bench/mutants',
]);

/** The packages that deterministic layers may use. None of them performs I/O or reads a clock. */
const allowedPackages: Readonly<Record<string, readonly string[]>> = {
  'src/etcd': ['@noble/hashes', 'bcryptjs', 'msgpackr'],
  'src/api': ['@noble/hashes', 're2js', 'yaml'],
  'src/streaming': ['@noble/hashes', 'pako'],
  'src/apiserver': ['@noble/hashes'],
  'src/controllers': ['@noble/hashes'],
  'src/kubelet': ['@noble/hashes'],
  'sim/engine': ['seedrandom'],
  'sim/manifests': ['@noble/hashes'],
  'sim/cluster': ['@noble/hashes'],
  'sim/checks': ['csv-parse'],
  'sim/scenario': ['ajv'],
  'sim/controller-test': ['ajv'],
  'sim/application': ['ajv'],
};

const yamlImport = /(?:\bfrom\s+|(?:\bimport|\brequire|\))\()'(?:js-)?yaml['/]/;

/** The only files of src/etcd that the API server may import. */
const etcdClientFiles = new Set(['src/etcd/client/client.ts', 'src/etcd/errors.ts']);

/** Code that deterministic layers must not contain, with the remedy. */
const banned: readonly (readonly [RegExp, string])[] = [
  [/\bDate\.now\b|\bnew Date\(\)|(?<![.\w])Date\(\)/, 'use platform.clock'],
  [/\bMath\.random\b/, 'use platform.random'],
  [/(?<![.\w])(setTimeout|setInterval|setImmediate)\b/, 'use platform.clock.setTimer or sleep'],
  [/\bprocess\./, 'pass the value in as an option'],
  [/\bperformance\.|\bcrypto\./, 'use platform.clock or platform.random'],
  [/\bBuffer\b/, 'use Uint8Array and base/bytes.ts'],
  [/\bconsole\./, 'use platform.logger'],
  [
    // Intl.DateTimeFormat is deterministic if it is given a locale and a time zone.
    /\blocaleCompare\b|\bIntl\.(?!DateTimeFormat)|\.toLocale/,
    'use compareStrings from base/order.ts, because locales differ between hosts',
  ],
  [/\bWeakRef\b|\bFinalizationRegistry\b/, 'garbage collection has no defined order'],
  [/\bexport default\b/, 'use a named export'],
];

/** The code that reads users' objects. A search of their text also matches keys, comments and other fields. */
const readsUserObjects =
  /^sim\/(?:application(?!\/runner)|checks\/(?:availability|operations)|manifests|cluster\/(?:admin|traffic|containers))\//;
const search = String.raw`\s*\.(?:includes|indexOf|match|matchAll|search)\(`;
const textSearches = [
  String.raw`JSON\.stringify\((?:[^()]|\([^()]*\))*\)${search}`,
  String.raw`\.(?:test|exec|includes)\([\s\w+]*JSON\.stringify\(`,
  String.raw`const (\w+) = JSON\.stringify\([^]*(?:\b\1${search}|\.(?:test|exec)\(\1\))`,
  String.raw`\b(?:finding\.message|diagnosis\.cause)${search}`,
].map((pattern) => new RegExp(pattern));
/** The code that decides findings. It may quote a message, but another wording must not change the result. */
const decidesFindings =
  /^sim\/(?:application\/(?!test-text|runner)|checks\/(?:availability|operations)\/|cluster\/traffic\/)/;
const messageSearch =
  /\bmessage\)?[?!]?\s*\.(?:includes|indexOf|match|matchAll|search|split|startsWith|endsWith)\(|\.(?:test|exec)\([^)]*\bmessage\b/;

/** A program of eight lines or more in a constant, or one that is made from the text of a function. */
const inlinePrograms = [
  /^(?:export )?const (?:\w*(?:[sS]cript|[pP]rogram|Functions?|Source)|code) = (?:String\.raw)?`(?:[^`\n]*\n){8}/m,
  /\bnew (?:Script|Worker)\(\s*`(?:[^`\n]*\n){8}/,
  /\(\$\{(?:\w+\.toString\(\)|String\(\w+\))\}\)\(/,
];

function sourcesBelow(directory: string): [string, string][] {
  return readdirSync(join(root, directory), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts') && !name.endsWith('.d.ts'))
    .toSorted()
    .map((name) => [`${directory}/${name}`, readFileSync(join(root, directory, name), 'utf8')]);
}

function layerOf(file: string): string {
  const layers = Object.keys(allowedImports).filter((layer) => file.startsWith(`${layer}/`));
  return layers.toSorted((a, b) => b.length - a.length)[0] ?? '';
}

function withoutComments(text: string): string {
  return text.replace(/\/\*[\s\S]*?\*\//g, '').replace(/(^|[^:'"`])\/\/.*$/gm, '$1');
}

/** Returns the imported files, as paths from the repository's root, and the imported modules. */
function importsOf(file: string, text: string) {
  const matches = withoutComments(text).matchAll(/(?:\bfrom\s+|\bimport\s+|\bimport\()\s*'([^'\s]+)'/g);
  const specifiers = [...matches].map((match) => match[1]!);
  return {
    files: specifiers.filter((name) => name.startsWith('.')).map((name) => join(dirname(file), name)),
    modules: specifiers.filter((name) => !name.startsWith('.')),
  };
}

function findViolations(file: string, text: string): string[] {
  const layer = layerOf(file);
  if (layer === '') return [`${file} is in no known layer: add its directory to allowedImports`];
  const allowed = [
    layer,
    'src/base',
    'src/embed',
    ...allowedImports[layer]!,
    ...(file === schedulingEntry ? features : []),
  ];
  const { files, modules } = importsOf(file, text);
  const violations: string[] = [];
  for (const target of files) {
    if (!allowed.includes(layerOf(target))) {
      violations.push(`${file} imports ${target}, but may import only ${allowed.join(', ')}`);
    } else if (layer === 'src/apiserver' && layerOf(target) === 'src/etcd' && !etcdClientFiles.has(target)) {
      violations.push(`${file} imports ${target}, but may use the store only through EtcdClient`);
    }
  }
  if (!file.startsWith('src/api/yaml/') && yamlImport.test(withoutComments(text)))
    return [...violations, `${file} imports a YAML package: use src/api/yaml, so that all readers agree`];
  if (readsUserObjects.test(file) && textSearches.some((pattern) => pattern.test(withoutComments(text))))
    violations.push(`${file} searches a serialized object or the message of a finding: read typed fields`);
  else if (decidesFindings.test(file) && messageSearch.test(withoutComments(text)))
    violations.push(`${file} searches the message of a component: read objects, reasons or filter results`);
  if (inlinePrograms.some((pattern) => pattern.test(text)))
    violations.push(`${file} keeps a program in a string: put it in a file, and use embedFile or a bundle`);
  if (nondeterministicLayers.has(layer)) return violations;
  for (const module of modules) {
    if (module.startsWith('node:')) {
      violations.push(`${file} imports ${module}: use the Platform instead`);
    } else if (!allowedPackages[layer]?.some((name) => `${module}/`.startsWith(`${name}/`))) {
      violations.push(`${file} imports ${module}: if it is deterministic, add it to allowedPackages`);
    }
  }
  const lines = withoutComments(text).split('\n');
  for (const [pattern, remedy] of banned) {
    const line = lines.find((candidate) => pattern.test(candidate));
    if (line !== undefined) violations.push(`${file}: \`${line.trim()}\`: ${remedy}`);
  }
  return violations;
}

/** Returns a path for each import that closes a cycle in a depth-first search. */
function findCycles(sources: ReadonlyMap<string, string>): string[] {
  const cycles: string[] = [];
  const visited = new Set<string>();
  function visit(file: string, path: readonly string[]): void {
    if (path.includes(file)) cycles.push([...path.slice(path.indexOf(file)), file].join(' → '));
    if (visited.has(file)) return;
    visited.add(file);
    for (const target of importsOf(file, sources.get(file) ?? '').files) visit(target, [...path, file]);
  }
  for (const file of sources.keys()) visit(file, []);
  return cycles;
}

describe('the sources', () => {
  const sources = new Map(['src', 'sim', 'bench'].flatMap(sourcesBelow));

  it('follow the import rules and the deterministic boundary', () => {
    expect(sources.has('src/raft/raw-node.ts')).toBe(true);
    expect([...sources].flatMap(([file, text]) => findViolations(file, text))).toEqual([]);
  });

  it("set the limits of V8's heap in one file", () => {
    const setsLimit = /max(?:Young|Old)GenerationSizeMb:|setFlagsFromString\(['`]--(?!wasm)/;
    expect([...sources.keys()].filter((file) => setsLimit.test(sources.get(file)!))).toEqual([
      'src/platform/os/engine-limits.ts',
    ]);
  });

  it('have no import cycles', () => {
    expect(findCycles(sources)).toEqual([]);
  });

  it("print no command that deletes a user's data", () => {
    // These kinds hold no data. A pod is named only on a lost host, whose pods are deleted in any case.
    const isHarmless = (file: string, kind = '') =>
      ['node', 'apiservice', 'serviceaccount'].includes(kind) ||
      // A live benchmark selects its own objects by their label.
      (kind === 'nodes,priorityclasses,namespaces' && file.endsWith('live/run-live.ts')) ||
      (kind === 'pod' && file.startsWith('src/host/admin/lost-'));
    const deletion =
      /kubectl delete ([^\s`'\\]+)|kubectl [^`\n]*--(?:prune|delete-emptydir-data)|run \\?`rm -\w*r/g;
    const commands = [...sources].flatMap(([file, text]) =>
      [...text.replaceAll(/^\s*(?:\/\/|\/?\*).*/gm, '').matchAll(deletion)]
        .filter(([, kind]) => !isHarmless(file, kind))
        .map(([command]) => `${file}: ${command}`),
    );
    expect(commands).toEqual([]);
  });
});

it('every property test awaits fast-check, which otherwise would not fail it', () => {
  const unawaited = /(?<!(?:await|return|=>)\s+)\bfc\.assert\(|\} from 'fast-check';\n/;
  expect(sourcesBelow('test').flatMap(([file, text]) => (unawaited.test(text) ? [file] : []))).toEqual([]);
});

describe('the checks', () => {
  it.each([
    ['src/raft/a.ts', "import { Store } from '../mvcc/store.ts';"],
    ['src/platform/os/a.ts', "import type { Backend } from '../../mvcc/backend.ts';"],
    ['src/raft/a.ts', "import { readFile } from 'node:fs';"],
    ['src/raft/a.ts', "import { Ajv } from 'ajv';"],
    ['src/api/a.ts', "import { parse } from 'yaml';"],
    ['src/cli/a.ts', "createRequire(import.meta.url)('yaml');"],
    ['src/raft/a.ts', 'const now = Date.now();'],
    ['src/apiserver/a.ts', "import { Member } from '../etcd/member/member.ts';"],
    ['src/cluster/a.ts', "import type { Config } from '../host/files/config-file.ts';"],
    ['src/host/a.ts', "const { flags } = await import('../cli/flags/flag.ts');"],
    ['sim/checks/a.ts', "import type { Scenario } from '../scenario/scenario.ts';"],
    ['sim/application/a.ts', "JSON.stringify(specOf(pod)).includes('zone');"],
    ['sim/application/a.ts', '/zone/.test(\nJSON.stringify(pod));'],
    ['sim/application/a.ts', "finding.message.includes('cpu=');"],
    ['sim/manifests/a.ts', "const text = JSON.stringify(pod);\ntext.includes('zone');"],
    ['sim/checks/availability/a.ts', '/quota: (.+)/.exec(warning.message);'],
    ['sim/checks/availability/a.ts', "message.split('preemption:');"],
    ['sim/cluster/traffic/a.ts', 'names.test(text + JSON.stringify(selector));'],
    ['sim/runner/a.ts', "import { generateScenario } from '../swarm/scopes.ts';"],
    ['sim/runner/a.ts', "import type { ApplicationSource } from '../application/runner/source.ts';"],
    ['sim/envtest/a.ts', "import type { Application } from '../application/application.ts';"],
    ['bench/scheduling/a.ts', "import { computePlan } from '../plan/plan.ts';"],
    ['sim/unknown/a.ts', ''],
    ['sim/engine/a.ts', "import { Relay } from '../live/relay.ts';"],
    ['sim/test-hosts/a.ts', "import { Relay } from '../live/relay.ts';"],
    ['sim/swarm/runner/a.ts', "import { selectSource } from '../../dispatch/source.ts';"],
    ['src/host/a.ts', `const copyScript = \`${'cp a b\n'.repeat(8)}\`;`],
    ['src/host/a.ts', 'const text = `(${probe.toString()})()`;'],
    ['src/unknown/a.ts', ''],
  ])('reject %s with: %s', (file, text) => {
    expect(findViolations(file, text)).toHaveLength(1);
  });

  it('ignore comments', () => {
    expect(findViolations('src/raft/a.ts', '// Date.now() is only mentioned here.')).toEqual([]);
  });

  it('find a cycle of type imports', () => {
    const sources = new Map([
      ['src/a.ts', "import type { B } from './b.ts';"],
      ['src/b.ts', "import type { A } from './a.ts';"],
    ]);
    expect(findCycles(sources)).toEqual(['src/a.ts → src/b.ts → src/a.ts']);
  });
});
