import { delimiter, dirname, join, resolve } from 'node:path';

import { Command } from 'commander';

import { parseDurationMillis } from '../../src/base/duration.ts';
import { UserError } from '../../src/base/user-error.ts';
import { isExecutable } from '../../src/host/files/is-file.ts';
import { specSets } from './sets.ts';

export const nodeCount = 3;

/** The validated flags. All paths are absolute. */
export interface ConformanceOptions {
  readonly suite: string;
  readonly kubectl: string;
  /** Undefined if specs run one at a time, which the suite does without it. */
  readonly ginkgo: string | undefined;
  readonly procs: string;
  readonly set: string;
  readonly focus?: string;
  readonly labelFilter?: string;
  readonly seed?: string;
  readonly skip?: string;
  readonly timeout: string;
  readonly stallTimeout: string;
  readonly ginkgoArg?: readonly string[];
  readonly suiteArg?: readonly string[];
  readonly keep?: boolean;
  readonly registry?: string;
  readonly output: string;
}

export function parseOptions(args: readonly string[]): ConformanceOptions {
  const setNames = [...specSets.keys()].join(', ');
  const collect = (value: string, earlier: readonly string[] = []) => [...earlier, value];
  const flags = new Command('conformance')
    .description("run Kubernetes' end-to-end suite against three nodes on test hosts (needs root)")
    .requiredOption('--suite <path>', 'the e2e.test binary; kubectl must be beside it or on the PATH')
    .option(
      '--registry <url>',
      'plain HTTP registry that serves all images, because test hosts have no internet access',
    )
    .option('--set <name>', `the specs to run: ${setNames}`, 'conformance')
    .option(
      '--focus <regexp>',
      "run the specs whose names match; replaces the set's focus, but not its skips",
    )
    .option('--skip <regexp>', 'also omit the specs whose names match')
    .option('--label-filter <query>', 'run only the specs whose labels match this Ginkgo query')
    .option('--seed <n>', 'seed of the order of the specs')
    .option('--ginkgo-arg <flag>', 'a further Ginkgo flag, such as flake-attempts=2; repeatable', collect)
    .option(
      '--suite-arg <flag>',
      'a further flag of e2e.test, such as delete-namespace=false; repeatable',
      collect,
    )
    .option('--keep', 'keep the cluster running after the suite, until you press Enter')
    .option(
      '--procs <n>',
      'specs to run in parallel; above 1, ginkgo must be beside the suite or on the PATH',
      '1',
    )
    .option('--timeout <duration>', 'time limit of the whole suite', '6h')
    .option('--stall-timeout <duration>', 'interrupt the suite if it prints nothing for this long', '30m')
    .option('--output <dir>', 'directory for logs and reports', 'bench/results/conformance')
    .exitOverride((error) => process.exit(error.exitCode === 0 ? 0 : 2))
    .parse(args, { from: 'user' })
    .opts<Omit<ConformanceOptions, 'kubectl' | 'ginkgo'>>();
  const check = (name: keyof typeof flags, isValid: boolean, expected: string): void => {
    const flag = name.replace(/[A-Z]/, (letter) => `-${letter.toLowerCase()}`);
    if (!isValid)
      throw new UserError(`invalid --${flag} "${flags[name]}": expected ${expected}`, { exitCode: 2 });
  };
  const { procs, registry, timeout } = flags;
  const suite = resolve(flags.suite);
  check(
    'suite',
    isExecutable(suite),
    "an executable file, such as e2e.test from a release's kubernetes-test archive",
  );
  check('procs', /^[1-9]\d?$/.test(procs), 'an integer from 1 to 99');
  check(
    'suite',
    procs === '1' || suite.endsWith('.test'),
    'a name that ends in .test, which ginkgo requires',
  );
  check('timeout', (parseDurationMillis(timeout) ?? 0) > 0, 'a duration such as 90m');
  const stallMillis = parseDurationMillis(flags.stallTimeout) ?? 0;
  check('stallTimeout', stallMillis > 0 && stallMillis <= 86_400_000, 'a duration of up to 24h');
  check('set', specSets.has(flags.set), `one of ${setNames}`);
  check('seed', /^\d+$/.test(flags.seed ?? '0'), 'a non-negative integer');
  check('registry', registry === undefined || /^http:\/\/[^/@?#]+\/?$/.test(registry), 'http://HOST:PORT');
  return {
    ...flags,
    suite,
    output: resolve(flags.output),
    kubectl: findProgram('kubectl', suite),
    ginkgo: procs === '1' ? undefined : findProgram('ginkgo', suite),
  };
}

/** Returns the command that runs the suite, which then writes ginkgo/report.json in the output directory. */
export function suiteCommand(
  options: ConformanceOptions,
  kubeconfig: string,
): readonly [string, ...string[]] {
  const { suite, ginkgo, procs, focus, skip, timeout, kubectl, output } = options;
  const { labelFilter, seed, ginkgoArg = [], suiteArg = [] } = options;
  const set = specSets.get(options.set)!;
  const withoutDashes = (flag: string): string => flag.replace(/^--?/, '');
  const ginkgoFlags = [
    `focus=${focus ?? set.focus}`,
    ...set.skip.concat(skip ?? []).map((pattern) => `skip=${pattern}`),
    ...(labelFilter === undefined ? [] : [`label-filter=${labelFilter}`]),
    ...(seed === undefined ? [] : [`seed=${seed}`]),
    `timeout=${timeout}`,
    'no-color',
    ...ginkgoArg.map(withoutDashes),
  ];
  const suiteFlags = [
    `--kubeconfig=${kubeconfig}`,
    `--kubectl-path=${kubectl}`,
    '--provider=skeleton',
    // Parallel processes do not count the nodes, and would skip the specs that need several.
    `--num-nodes=${nodeCount}`,
    // The dump would run a script of the Kubernetes repository that uses SSH.
    '--disable-log-dump',
    `--report-dir=${output}`,
    '--report-complete-ginkgo',
    ...suiteArg.map((flag) => `--${withoutDashes(flag)}`),
  ];
  return ginkgo === undefined
    ? [suite, ...ginkgoFlags.map((flag) => `--ginkgo.${flag}`), ...suiteFlags]
    : [ginkgo, `--procs=${procs}`, ...ginkgoFlags.map((flag) => `--${flag}`), suite, '--', ...suiteFlags];
}

function findProgram(name: string, suite: string): string {
  const directories = [dirname(suite), ...(process.env['PATH'] ?? '').split(delimiter)];
  const path = directories.map((directory) => join(directory, name)).find(isExecutable);
  if (path === undefined)
    throw new UserError(`failed to find ${name}: put it in ${dirname(suite)} or on the PATH`);
  return resolve(path);
}
