/**
 * Compares simulations from measured behaviours with runs of the real images. It builds the images from Debian's packages,
 * so it needs apt-get. Each fault runs once in each mode, with seed 1.
 */

import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

import { Command, Option } from 'commander';

import type { ServiceReport } from '../../../sim/cluster/service-report.ts';
import { scriptPath } from '../../../src/host/program.ts';
import { progress, renderTable } from '../report.ts';
import { cases, type MeasuredCase } from './cases.ts';

const outageBound = '5s';
/** Two outages agree if they differ by at most this share of the real one, or by this time. */
const [toleranceShare, toleranceMillis] = [0.25, 3000];

interface Outcome {
  /** `passed`, or the checkers that have failed, or `incomplete`. */
  readonly verdict: string;
  readonly outageMillis: number;
}

const names = cases.map(({ name }) => name);
const options = new Command('npm run bench -- measured')
  .addOption(new Option('--only <applications...>', 'applications to run').choices(names).default(names))
  .option(
    '--directory <dir>',
    'directory for images, scenarios and reports; images in it are reused',
    'bench/results/measured',
  )
  .parse()
  .opts<{ readonly only: readonly string[]; readonly directory: string }>();
const directory = resolve(options.directory);
const drydock = scriptPath('drydock');

function writeScenario({ name, client }: MeasuredCase, title: string, timeline: readonly object[]): string {
  const file = join(directory, `${name}-${title.toLowerCase().replaceAll(/\W+/g, '-')}.yaml`);
  const scenario = {
    name,
    modes: ['sim', 'real'],
    images: [`${name}.tar`],
    measured: `${name}.measured.yaml`,
    cluster: { servers: 1, agents: 3 },
    objects: [{ file: resolve(`bench/performance/measured/applications/${name}.yaml`) }],
    workload: { service: [client] },
    timeline,
    expect: { bounds: { 'longest-outage': outageBound }, finally: [{ settled: true }] },
    duration: '1s',
  };
  writeFileSync(file, JSON.stringify(scenario, null, 2));
  return file;
}

function run(file: string, mode: 'sim' | 'real'): Outcome {
  const words = [drydock, 'sim', file, '--json', ...(mode === 'real' ? ['--real'] : [])];
  const { stdout, stderr } = spawnSync(process.execPath, words, { encoding: 'utf8', maxBuffer: 2 ** 26 });
  if (stdout === '') throw new Error(`${words.join(' ')} printed no report:\n${stderr}`);
  writeFileSync(file.replace(/yaml$/, `${mode}.json`), stdout);
  const { violations, untested, services } = JSON.parse(stdout) as {
    readonly violations: readonly { readonly checker: string }[];
    readonly untested?: readonly string[];
    readonly services?: readonly ServiceReport[];
  };
  const failed = [...new Set(violations.map(({ checker }) => checker))].join(' ');
  const [service] = services ?? [];
  return {
    verdict: failed || (untested === undefined ? 'passed' : 'incomplete'),
    outageMillis: service?.status === 'measured' ? service.longestOutageMillis : Number.NaN,
  };
}

function compare(application: MeasuredCase) {
  const { name, packages, faults } = application;
  const env = { ...process.env, DRYDOCK: `${process.execPath} ${drydock}` };
  if (!existsSync(join(directory, `${name}.tar`)))
    execFileSync(resolve('examples/real/build-image'), [name, ...packages], {
      cwd: directory,
      env,
      stdio: ['ignore', 2, 2],
    });
  execFileSync(process.execPath, [drydock, 'sim', 'measure', writeScenario(application, 'base', [])], {
    stdio: ['ignore', 2, 2],
  });
  return Object.entries(faults).map(([title, [fault, end]]) => {
    progress(`${name}: ${title}`);
    const file = writeScenario(application, title, [
      { when: { settled: true }, heal: 'all', expect: 'any' },
      { at: '+3s', ...fault },
      ...(end === undefined ? [] : [{ at: '+10s', ...end }]),
    ]);
    const [simulated, real] = [run(file, 'sim'), run(file, 'real')];
    const tolerance = Math.max(toleranceMillis, toleranceShare * real.outageMillis);
    const isClose = Math.abs(simulated.outageMillis - real.outageMillis) <= tolerance;
    return { name, title, simulated, real, isSame: simulated.verdict === real.verdict, isClose };
  });
}

const textOf = ({ verdict, outageMillis }: Outcome): string =>
  `${verdict}, ${(outageMillis / 1000).toFixed(1)} s`;

mkdirSync(directory, { recursive: true });
const results = cases.filter(({ name }) => options.only.includes(name)).flatMap(compare);
console.log(
  renderTable(
    results.map(({ name, title, simulated, real, isSame, isClose }) => ({
      application: name,
      fault: title,
      simulated: textOf(simulated),
      real: textOf(real),
      differs: [!isSame && 'verdict', !isClose && 'outage'].filter(Boolean).join(', '),
    })),
  ),
);
console.log(`equal verdicts: ${results.filter(({ isSame }) => isSame).length} of ${results.length}`);
console.log(
  `outages within 25% or 3 s: ${results.filter(({ isClose }) => isClose).length} of ${results.length}`,
);
