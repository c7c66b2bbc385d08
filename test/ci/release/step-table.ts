/** The steps of the release check. Those that fail most often come first. */
import { globSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { basename, join } from 'node:path';

import { areMet, requirements, type Requirement } from '../../requirements.ts';
import { lastReleaseCommit, releaseDirectory, toolCache } from '../../tools.ts';
import { guestTestInputs } from '../../vm/guest-tests.ts';
import { listTestFiles, root } from '../projects.ts';
import { swarmSeedsOf } from './swarm-seeds.ts';
import type { FeatureName } from '../../features.ts';

type Command = readonly string[];

export interface Step {
  readonly name: string;
  readonly about: string;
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
    inputs: [''],
    findMissing: () => findMissing('root'),
    commands: [['.ci/check-clone']],
  };
}

function speedStep(): Step {
  const list = (pattern: string): string[] =>
    globSync(`bench/performance/commands/${pattern}`, { cwd: root }).sort();
  const baseline = join(toolCache, releaseDirectory, 'dist/program/cli/drydock.js');
  return {
    name: 'speed',
    about: 'compare the CPU time and peak memory with those of the last release, with a result for each case',
    findMissing: () => findMissing('release-history', ...publicData),
    setup: [installTools],
    parts: list('cases/*.sh').map((script) => ({
      name: `speed/${basename(script, '.sh')}`,
      inputs: [script, ...list('*.*'), '.ci/released-commits'],
      commands: [[...words('npm run bench -- commands'), basename(script, '.sh'), '--baseline', baseline]],
    })),
  };
}

function conformanceStep(): Step {
  const variables = ['DRYDOCK_CONFORMANCE_SUITE', 'DRYDOCK_CONFORMANCE_REGISTRY'];
  const [suite = '', registry = ''] = variables.map((name) => process.env[name]);
  return {
    name: 'conformance',
    about: "run Kubernetes' conformance suite",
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
      features: ['swarm'],
      about: `run the seeds ${seeds.join(' and ')}`,
      setup: [build],
      commands: seeds.map((range) => words(`node dist/program/cli/drydock.js sim --swarm --seeds ${range}`)),
    },
    {
      name: 'coverage',
      features: ['swarm'],
      about: 'list the functions that have changed since the last release, and that the search never ran',
      inputs: ['bench/coverage/', '.ci/unsearched-functions.tsv', '.ci/released-commits'],
      findMissing: () => findMissing('release-history'),
      commands: [
        words(
          `npm run swarm:coverage -- --minutes 20 --first-seed ${seeds[1]!.split('..')[0]} --since ${lastReleaseCommit}`,
        ),
      ],
    },
    {
      name: 'porcupine',
      features: ['swarm'],
      about: "check histories of the store with Porcupine's search for a linearization",
      inputs: ['test/porcupine/'],
      setup: [['.ci/fetch-go']],
      commands: [['node', 'test/porcupine/check.ts', seeds[1]!.split('..')[0]!]],
    },
    {
      name: 'upstream',
      features: ['swarm'],
      about: "compare with Kubernetes' own controllers",
      inputs: ['bench/performance/upstream/'],
      setup: [['.ci/fetch-go']],
      commands: [words('npm run bench -- upstream --findings --seeds 1..20')],
    },
    {
      name: 'tests',
      about:
        'run the system and slow test files with all their cases, including the upgrade from the last release',
      findMissing: () => findMissing('release-history', ...publicData),
      setup: [installTools, build],
      files: listTestFiles('slow', 'system'),
    },
    {
      name: 'witnesses',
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
      about: 'run the unit test files with all their cases, the type checks and the linters',
      inputs: [''],
      commands: [words('env DRYDOCK_THOROUGH=1 DRYDOCK_STRICT_TESTS=1 npm test'), words('npm run check')],
    },
    cloneStep(),
    {
      name: 'archive',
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
      isOptional: true,
    },
  ];
}
