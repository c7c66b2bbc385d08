import { accessSync, constants, statSync } from 'node:fs';
import { delimiter, dirname, join, resolve } from 'node:path';

import { Command } from 'commander';

import { parseDurationMillis } from '../../../src/base/duration.ts';
import { UserError } from '../../../src/base/user-error.ts';

/** The validated flags. All paths are absolute. */
export interface ConformanceOptions {
  readonly suite: string;
  readonly kubectl: string;
  /** Undefined if specs run one at a time, which the suite does without it. */
  readonly ginkgo: string | undefined;
  readonly procs: string;
  readonly focus: string;
  readonly skip?: string;
  readonly timeout: string;
  readonly registry?: string;
  readonly output: string;
}

export function parseOptions(args: readonly string[]): ConformanceOptions {
  const flags = new Command('conformance')
    .description("run Kubernetes' end-to-end suite against three nodes on test hosts (needs root)")
    .requiredOption('--suite <path>', 'the e2e.test binary; kubectl must be beside it or on the PATH')
    .option(
      '--registry <url>',
      'plain HTTP registry that serves all images, because test hosts have no internet access',
    )
    .option('--focus <regexp>', 'run the specs whose names match', '\\[Conformance\\]')
    .option('--skip <regexp>', 'omit the specs whose names match')
    .option(
      '--procs <n>',
      'specs to run in parallel; above 1, ginkgo must be beside the suite or on the PATH',
      '1',
    )
    .option('--timeout <duration>', 'time limit of the whole suite', '6h')
    .option('--output <dir>', 'directory for logs and reports', 'bench/results/conformance')
    .exitOverride((error) => process.exit(error.exitCode === 0 ? 0 : 2))
    .parse(args, { from: 'user' })
    .opts<Omit<ConformanceOptions, 'kubectl' | 'ginkgo'>>();
  const check = (name: keyof typeof flags, isValid: boolean, expected: string): void => {
    if (!isValid)
      throw new UserError(`invalid --${name} "${flags[name]}": expected ${expected}`, { exitCode: 2 });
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
  const ginkgoFlags = [
    `focus=${focus}`,
    ...(skip === undefined ? [] : [`skip=${skip}`]),
    `timeout=${timeout}`,
    'no-color',
  ];
  const suiteFlags = [
    `--kubeconfig=${kubeconfig}`,
    `--kubectl-path=${kubectl}`,
    '--provider=skeleton',
    // The dump would run a script of the Kubernetes repository that uses SSH.
    '--disable-log-dump',
    `--report-dir=${output}`,
    '--report-complete-ginkgo',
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

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
