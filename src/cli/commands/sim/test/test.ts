import { Option, type Command } from 'commander';

import { controlPlanes } from '../../../../../sim/cluster/lean-member.ts';
import { includeSecretsOption } from '../../../../../sim/runner/exported-scenario.ts';
import { ApplicationInput } from '../../../../../sim/application/runner/application-input.ts';
import { toolFor } from '../../../../../sim/runner/rendering/render-manifests.ts';
import { failLevels, gapLevels } from '../../../../../sim/search/fail-on.ts';
import { printableLines } from '../../../../base/printable.ts';
import { collect, usageError } from '../../../../host/options.ts';
import { policySyntaxHelp } from '../../../flags/policy-option.ts';
import { addControllerOptions } from '../controller-options.ts';
import { addReplaceOptions } from '../replace-options.ts';
import { testApplication } from './application.ts';
import { addTestHelp, rejectForeignFlags } from './help.ts';
import { outageMaxDefault, waitDefault, type TestOptions } from './options.ts';

/** The flags that concern an application's findings. */
const findingFlags = [
  'cache',
  'baseline',
  'accept',
  'writeBaseline',
  'writeBehaviours',
  'patch',
  'skipRemedies',
  'details',
  'markdown',
  'sarif',
  'sarifSource',
] as const;

/** Adds `drydock sim test`. */
export function addTestCommand(sim: Command): void {
  const command = sim
    .command('test')
    .description(
      "test whether an application's Services stay available through rollouts, drains and failures, or search for bugs in a controller",
    )
    .argument(
      '<path...>',
      'files or directories of manifests, charts, kustomizations, or - for standard input',
    )
    .option('-n, --namespace <name>', 'namespace of the objects that have none (default: default)')
    .option('-f, --values <file>', 'values file of the charts; can be repeated', collect)
    .option('--set <key=value>', 'value of the charts, as in Helm; can be repeated', collect)
    .option('--release <name>', 'release name of the charts (default: release)')
    .option('--kube-version <version>', "your cluster's version, for charts (default: 1.36) and validation")
    .option('--charts <dir>', 'directory that has the remote charts, as archives or directories')
    .option('--pull-charts', 'let Helm download missing remote charts into the directory of --charts')
    .option('--complete', 'the input has every object that it refers to, so a missing one is an error')
    .option(
      '--from <path>',
      'manifests of the version that is running; the rollout then tests the change from that version',
    )
    .addOption(
      new Option(
        '--since <revision>',
        'test only what differs from this Git revision, as an upgrade from it; only new errors and gaps fail',
      ).conflicts('from'),
    )
    .option(
      '--behaviours <file>',
      'YAML list of behaviour models: start times, crashes and dependencies of containers',
    )
    .option(
      '--write-behaviours <file>',
      'write what the test guesses about the application, to correct and pass to --behaviours',
    )
    .option('--service <name>', 'test only this Service, as NAME or NAMESPACE/NAME; can be repeated', collect)
    .option(
      '--group <workload>',
      'test only the group of this workload, as NAME, NAMESPACE/NAME or KIND/NAMESPACE/NAME',
    )
    .option(
      '--faults <list>',
      'kinds of fault to inject, such as drain,rollout (default: all, or with --since those that the change can affect)',
    )
    .addOption(
      new Option(
        '--failover <profile>',
        'how soon the pods of a lost node are replaced: fast after about 7 s, default after about 6 minutes as in Kubernetes (default: default)',
      ).choices(['fast', 'default']),
    )
    .addOption(
      new Option(
        '--control-plane <mode>',
        'lean is faster, because it is one server whose store has no Raft or disk; full has three servers where servers fail (default: lean)',
      ).choices(controlPlanes),
    )
    .option(
      '--max-outage <time>',
      `fail if no endpoint of a Service answers for longer than this (default: ${outageMaxDefault})`,
    )
    .option(
      '--min-availability <percent>',
      'fail if a Service answers a smaller share of the requests of a run, such as 95%',
    )
    .option(
      '--max-lost-requests <n>',
      'fail if a Service loses more requests of a run in planned operations, such as rollouts (default: 0, but a pod that stops too early is only a warning)',
    )
    .option(
      '--max-downtime <time>',
      'fail if a workload without a Service has no working pod for longer than this (default: only warn)',
    )
    .option(
      '--load-balancer-delay <time>',
      'how long Ingresses and load balancers keep a removed endpoint; if the manifests have none, it applies to all Services (default: by their kind)',
    )
    .option(
      '--quorum <service=n>',
      'number of pods that a Service needs to respond; can be repeated (default: a majority, if the budget of its StatefulSet implies one)',
      collect,
    )
    .option(
      '--wait <time>',
      `simulated time in which the application must start, recover from a fault, and advance a rollout (default: ${waitDefault})`,
    )
    .option('--policy <policy>', `scheduling policy: ${policySyntaxHelp} (default: kube-default)`)
    .option('--zones <n>', 'number of zones (default: 3, or as many as the pods need)')
    .option(
      '--nodes <n>',
      'number of nodes for each set of node selectors (default: 2 per zone, or as many as the pods need)',
    )
    .option(
      '--node-capacity <list>',
      'capacity of each node, such as cpu=2,memory=4Gi (default: enough for all pods)',
    )
    .option(
      '--seeds <from..to>',
      'seeds to run; consecutive seeds cycle through the faults (default: one for each kind that can affect the application, and a partition of nodes)',
    )
    .addOption(new Option('--seed <n>', 'run only this seed').conflicts('seeds'))
    .option('--fail-fast', 'start no more seeds after the first failure')
    .option('--jobs <n>', 'number of threads (default: one per core)')
    .addOption(
      new Option(
        '--cache <dir>',
        'keep results in this directory, and simulate only the groups that have changed',
      ).conflicts(['policy', 'replace']),
    )
    .addOption(
      new Option(
        '--fail-on <level>',
        'which findings fail the test: errors, or also warnings; incomplete is warning with --fail-on-gaps all (default: error)',
      ).choices(failLevels),
    )
    .addOption(
      new Option(
        '--fail-on-gaps <level>',
        'which gaps fail the test; major ones are untested workloads and faults (default: all)',
      ).choices(gapLevels),
    )
    .option('--baseline <file>', 'YAML file of accepted findings and gaps, which do not fail the test')
    .option(
      '--accept <id>',
      'add this gap to the file of --baseline, which is created if needed; can be repeated',
      collect,
    )
    .option('--write-baseline <file>', 'write a baseline that accepts the findings and gaps of this test')
    .option(
      '--patch <file>',
      'write the verified remedies as patches for kustomize, and new objects to NAME.resources.yaml beside it',
    )
    .addOption(
      new Option('--skip-remedies', 'do not repeat a failed test to verify remedies').conflicts('patch'),
    )
    .option('--details', "print every finding and assumption, and each Service's availability")
    .option('--markdown <file>', 'also write the report as Markdown, for the summary of a pull request')
    .option('--sarif <file>', 'also write the findings as SARIF 2.1.0')
    .option('--sarif-source <file>', 'file to which SARIF results for piped manifests point')
    .option('--json', 'print the report as JSON')
    .option('--junit <file>', 'also write the report as JUnit XML')
    .addOption(
      new Option('--print', 'print the scenario of --seed instead of running it').conflicts([
        'seeds',
        'json',
        'junit',
        'save',
        'failOn',
        'failOnGaps',
        ...findingFlags,
      ]),
    )
    .addOption(
      new Option(
        '--save <file>',
        'write the scenario of --seed to a file, for `sim`, `sim view` and `sim shrink`',
      ).conflicts(['seeds', 'json', 'junit', 'failOn', 'failOnGaps', ...findingFlags]),
    )
    .option(...includeSecretsOption);
  addTestHelp(addControllerOptions(addReplaceOptions(command)));
  command.action(async (paths: readonly string[], options: TestOptions) => {
    const input = new ApplicationInput();
    const oldInput = new ApplicationInput();
    let keepsCopies = false;
    try {
      rejectForeignFlags(command);
      rejectUnusedChartFlags(paths, options);
      const { controller } = options;
      keepsCopies = await (controller === undefined
        ? testApplication(paths, input, oldInput, options)
        : (await import('./controller.ts')).testController(controller, paths, input, options));
      if (keepsCopies && (input.hasCopies || oldInput.hasCopies))
        process.stderr.write(
          'The replay commands read a temporary copy of the piped input. On another machine, pipe it in again and use - as the path.\n',
        );
    } catch (error) {
      // Messages quote the input and the output of Helm.
      if (error instanceof Error) error.message = printableLines(error.message);
      throw error;
    } finally {
      if (!keepsCopies) for (const each of [input, oldInput]) each.removeCopies();
    }
  });
}

function rejectUnusedChartFlags(paths: readonly string[], options: TestOptions): void {
  const flag = (['values', 'set', 'release'] as const).find((name) => options[name] !== undefined);
  if (flag !== undefined && !paths.concat(options.from ?? []).some((path) => toolFor(path) === 'helm'))
    throw usageError(
      `--${flag} applies to charts, but no path is one; name a directory that has a Chart.yaml`,
    );
}
