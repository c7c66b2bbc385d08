/**
 * The build. It is plain JavaScript because it runs before anything is compiled.
 *
 *   node src/tools/build/build.js            build the package and the developer tools
 *   node src/tools/build/build.js package    build only what the package ships
 *
 * A step is skipped if its inputs and outputs are unchanged since it last ran. Delete dist/ to force it.
 */

import { execFileSync } from 'node:child_process';
import { chmodSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';

import { recordCommit } from './commit.js';
import { packageDirectories, thirdPartyNotices } from './notices.js';
import { packageComponent, sbomFile, writeSbom } from './sbom.js';
import { runIfStale } from './stamp.js';

process.chdir(join(import.meta.dirname, '../../..'));

const inputs = [
  'src',
  'sim',
  'bench',
  'package.json',
  'package-lock.json',
  'node_modules/.package-lock.json',
  'rolldown.config.js',
  'tsconfig.json',
  'tsconfig.build.json',
];

async function buildPackage() {
  const { build } = await import('rolldown');
  const { packageBundles } = await import('../../../rolldown.config.js');
  const bundles = await build(packageBundles);
  const modules = bundles.flatMap(({ output }) =>
    output.flatMap((file) => (file.type === 'chunk' ? file.moduleIds : [])),
  );
  const bundled = packageDirectories(modules);
  writeFileSync('dist/THIRD-PARTY-NOTICES.txt', thirdPartyNotices(bundled));
  // Direct dependencies are pinned. npm chooses the versions of theirs when it installs the package.
  const { dependencies } = JSON.parse(readFileSync('package.json', 'utf8'));
  const pinned = Object.keys(dependencies).map((name) => join('node_modules', name));
  writeSbom('.', [...bundled, ...pinned].map(packageComponent));
  // The worker is a second copy of the simulator, and `sim view` only copies it into a page.
  for (const script of ['dist/view/page.js', 'dist/view/worker.js']) {
    writeFileSync(`${script}.gz`, gzipSync(readFileSync(script)));
    rmSync(script);
  }
  chmodSync('dist/program/cli/drydock.js', 0o755);
}

/** Emits one JavaScript file per module, which benchmarks, generators and some tests run. */
async function buildDeveloperTools() {
  const tsc = 'node_modules/typescript/bin/tsc';
  execFileSync(process.execPath, [tsc, '-p', 'tsconfig.build.json'], { stdio: 'inherit' });
}

const packageOutputs = [
  'dist/program/cli',
  'dist/cni',
  'dist/stand-in.mjs',
  'dist/worst-placement.mjs',
  'dist/cluster-probe.mjs',
  'dist/console',
  'dist/view',
  'dist/sucrase.cjs',
  'dist/THIRD-PARTY-NOTICES.txt',
  sbomFile,
];
await runIfStale('dist/.package-stamp', inputs, packageOutputs, buildPackage);
recordCommit('dist/commit');

if (process.argv[2] !== 'package') {
  const outputs = ['dist/src', 'dist/sim', 'dist/bench', 'dist/program/bench'];
  await runIfStale('dist/.tools-stamp', inputs, outputs, buildDeveloperTools);
}
