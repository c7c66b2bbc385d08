/** The steps of the release check. Those that fail most often come first. */
import { globSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';

import { areMet, requirements, type Requirement } from '../../requirements.ts';
import { lastReleaseCommit, releaseDirectory, toolCache } from '../../tools.ts';
import { guestTestInputs } from '../../vm/guest-tests.ts';
import { listTestFiles, root } from '../projects.ts';
import type { Subject } from './concerns.ts';
import { sampleOf, swarmSeedsOf } from './swarm-seeds.ts';
import type { FeatureName } from '../../features.ts';

type Command = readonly string[];

/** The budgets of the steps that a release needs add up to at most this. */
export const checkMinutesMax = 180;

export interface Step {
  readonly name: string;
  readonly about: string;
  /** How long it may take on two idle cores, without the first installation of its tools. */
  readonly budgetMinutes: number;
  /** Set for a long step. Its pass is carried over a change of the product that does not concern this subject. */
  readonly subject?: Subject;
  /** The prefixes of the paths that it depends on besides the product. */
  readonly inputs?: readonly string[];
  /** The features that it runs, besides those that its inputs import or mention. Defaults to all. */
  readonly features?: readonly FeatureName[];
  /** Returns what this machine lacks for the step, each with its remedy. */
  readonly findMissing?: () => readonly string[];
  /** They install what it needs. Their failure says nothing about the source, so it is not recorded. */
  readonly setup?: readonly Command[];
  readonly commands?: readonly Command[];
  /** Test files to run in place of commands. Each has its own result. */
  readonly files?: readonly string[];
  /** Returns the variables with which one of `files` runs. */
  readonly envOf?: (file: string) => Readonly<Record<string, string>>;
  /** Returns what the record must state about a run of `commands` that has just passed. */
  readonly readNote?: () => string;
  /** Steps to run in place of commands. Each has its own result. */
  readonly parts?: readonly Pick<Step, 'name' | 'inputs' | 'commands'>[];
  /** Set if a release does not need it. It then runs only if it is named. */
  readonly isOptional?: true;
}

const publicData = Object.keys(requirements).filter((name) => name.endsWith('-data')) as Requirement[];

function findMissing(...names: readonly Requirement[]): string[] {
  return names
    .filter((name) => !areMet(name))
    .map((name) => `${requirements[name].description}: ${requirements[name].remedy}`);
}

const words = (command: string): string[] => command.split(' ');
const installTools = ['.ci/install-tools'];
const build = words('npm run build');
const machineInputs = ['test/vm/', '.ci/build-vm'];

function machineStep(name: string, arch: string, about: string, setup: Command[], ...files: string[]): Step {
  const vitest = words(`env DRYDOCK_VM_ARCH=${arch} npx vitest run --config test/vm/vitest.config.ts`);
  return {
    name,
    about,
    budgetMinutes: 20,
    subject: 'host',
    inputs: machineInputs,
    features: [],
    findMissing: () => findMissing('root'),
    setup: [...setup, ['.ci/build-vm', arch], build],
    commands: [[...vitest, ...files]],
  };
}

function cloneStep(): Step {
  return {
    name: 'clone',
    about:
      'run npm ci, npm start and npm test in a fresh clone without root, with and without user namespaces',
    budgetMinutes: 6,
    inputs: [''],
    findMissing: () => findMissing('root'),
    commands: [['.ci/check-clone']],
  };
}

/** The budget allows about a minute for one run of each of these cases, because the comparison needs 14. */
const speedCases = ['start', 'store', 'components', 'replay', 'sim-idle', 'sim-test'];

function speedStep(): Step {
  const directory = 'bench/performance/commands';
  const shared = globSync(`${directory}/*.*`, { cwd: root }).sort();
  const baseline = join(toolCache, releaseDirectory, 'dist/program/cli/drydock.js');
  return {
    name: 'speed',
    about: 'compare the CPU time and peak memory of the main commands with those of the last release',
    budgetMinutes: 15,
    findMissing: () => findMissing('release-history', ...publicData),
    setup: [installTools],
    parts: speedCases.map((name) => ({
      name: `speed/${name}`,
      inputs: [`${directory}/cases/${name}.sh`, ...shared, '.ci/released-commits'],
      commands: [[...words(`npm run bench -- commands ${name} --scale 1 --baseline`), baseline]],
    })),
    readNote() {
      const { notCompared } = JSON.parse(readFileSync(join(root, 'bench/results/commands.json'), 'utf8'));
      return notCompared.length > 0
        ? `not compared, because the baseline fails: ${notCompared.join(', ')}`
        : '';
    },
  };
}

function testsStep(version: string): Step {
  const sampled = { DRYDOCK_STRICT_TESTS: '1', DRYDOCK_SAMPLE: String(sampleOf(version)) };
  const thorough = { ...sampled, DRYDOCK_THOROUGH: '1' };
  return {
    name: 'tests',
    about: 'run every system and slow test file with a sample of its cases, and the upgrades with all cases',
    budgetMinutes: 70,
    findMissing: () => findMissing('release-history', ...publicData),
    setup: [installTools, build],
    files: listTestFiles('slow', 'system'),
    envOf: (file) => (file.startsWith('test/upgrade/') ? thorough : sampled),
  };
}

function thoroughStep(): Step {
  const shards = 8;
  return {
    name: 'thorough',
    about: 'run every test file with all its cases',
    budgetMinutes: 300,
    isOptional: true,
    findMissing: () => findMissing('release-history', ...publicData),
    parts: Array.from({ length: shards }, (_, index) => ({
      name: `thorough/${index + 1}`,
      inputs: [''],
      commands: [words(`env DRYDOCK_THOROUGH=1 .ci/run --all --shard ${index + 1}/${shards}`)],
    })),
  };
}

function conformanceStep(): Step {
  const variables = ['DRYDOCK_CONFORMANCE_SUITE', 'DRYDOCK_CONFORMANCE_REGISTRY'];
  const [suite = '', registry = ''] = variables.map((name) => process.env[name]);
  return {
    name: 'conformance',
    about: "run Kubernetes' conformance suite",
    budgetMinutes: 35,
    subject: 'kubernetes',
    features: [],
    inputs: ['bench/conformance/'],
    findMissing: () => [
      ...findMissing('root'),
      ...variables
        .filter((name) => !process.env[name])
        .map((name) => `$${name}: see "Conformance suite" in CONTRIBUTING.md`),
    ],
    setup: [installTools],
    commands: [[...words('npm run conformance -- --procs 20'), '--suite', suite, '--registry', registry]],
  };
}

/** @param archiveFlags further flags of `npm run release` */
export function listSteps(version: string, archiveFlags: readonly string[]): Step[] {
  const runc = join(toolCache, 'runc/bin/runc');
  const seeds = swarmSeedsOf(version);
  return [
    {
      name: 'swarm',
      budgetMinutes: 10,
      subject: 'simulation',
      features: ['swarm'],
      about: `run the seeds ${seeds.join(' and ')}`,
      setup: [build],
      commands: seeds.map((range) => words(`node dist/program/cli/drydock.js sim --swarm --seeds ${range}`)),
    },
    {
      name: 'porcupine',
      budgetMinutes: 1,
      subject: 'simulation',
      features: ['swarm'],
      about: "check histories of the store with Porcupine's search for a linearization",
      inputs: ['test/porcupine/'],
      setup: [['.ci/fetch-go']],
      commands: [['node', 'test/porcupine/check.ts', seeds[1]!.split('..')[0]!]],
    },
    {
      name: 'upstream',
      budgetMinutes: 6,
      subject: 'controllers',
      features: ['swarm'],
      about: "compare with Kubernetes' own controllers",
      inputs: ['bench/performance/upstream/'],
      setup: [['.ci/fetch-go']],
      commands: [words('npm run bench -- upstream --findings --seeds 1..20')],
    },
    testsStep(version),
    {
      name: 'witnesses',
      budgetMinutes: 10,
      subject: 'simulation',
      features: ['swarm'],
      about: 'verify the witness of every mutant',
      inputs: ['bench/mutants/', 'test/sim/found'],
      setup: [build],
      commands: [words(`npm run mutants -- --witnesses-only --jobs ${availableParallelism()}`)],
    },
    speedStep(),
    conformanceStep(),
    {
      ...machineStep(
        'vm',
        'x64',
        'install, operate and upgrade Debian 13 in a virtual machine, and run test hosts on its cgroup v2',
        [['.ci/fetch-runc'], ['.ci/build-release', lastReleaseCommit]],
      ),
      inputs: [...machineInputs, '.ci/released-commits', ...guestTestInputs],
    },
    {
      name: 'unit',
      budgetMinutes: 5,
      about: 'run the unit test files with all their cases, the type checks and the linters',
      inputs: [''],
      commands: [words('env DRYDOCK_THOROUGH=1 DRYDOCK_STRICT_TESTS=1 npm test'), words('npm run check')],
    },
    cloneStep(),
    {
      name: 'archive',
      budgetMinutes: 2,
      about: 'build the release archive',
      setup: [['.ci/fetch-runc']],
      commands: [[...words('npm run release -- --node'), process.execPath, '--runc', runc, ...archiveFlags]],
    },
    {
      ...machineStep(
        'vm-arm64',
        'arm64',
        'install and operate Debian 13 in a virtual machine with ARM64',
        [['.ci/fetch-arm64']],
        'one-host',
      ),
      budgetMinutes: 150,
      isOptional: true,
    },
    {
      name: 'coverage',
      budgetMinutes: 21,
      subject: 'simulation',
      features: ['swarm'],
      about: 'report the code that the search never runs',
      inputs: ['bench/coverage/'],
      commands: [words(`npm run swarm:coverage -- --minutes 20 --first-seed ${seeds[1]!.split('..')[0]}`)],
      isOptional: true,
    },
    thoroughStep(),
  ];
}
