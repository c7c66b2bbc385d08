import { writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

import type { Command } from 'commander';

import { dumpCommand } from '../../../../bench/plan/missing-kinds.ts';
import type { PlanOptions } from '../../../../bench/plan/plan-types.ts';
import {
  computePlan,
  nodeLossesDefault,
  seedsMax,
  smallClusterPodsMax,
  type Plan,
} from '../../../../bench/plan/plan.ts';
import { parsePrices } from '../../../../bench/plan/prices.ts';
import { renderSavedRow } from '../../../../bench/plan/saved-row.ts';
import { renderScript } from '../../../../bench/plan/script/render-script.ts';
import { writePage } from '../../../../bench/scheduling/report/page.ts';
import { planPage } from '../../../../bench/plan/report/plan-page.ts';
import { numberedRows } from '../../../../bench/plan/report/plan-table.ts';
import { renderPlanText } from '../../../../bench/plan/report/plan-text.ts';
import { parseSeeds, seedCount, seedsIn } from '../../../../sim/runner/seeds.ts';
import { commandLine, invocation } from '../../../host/command-line.ts';
import { collect, integerOption, usageError } from '../../../host/options.ts';
import { splitPolicies } from '../../../host/policies/policy-text.ts';
import { addKubeconfigOptions } from '../../flags/administrator-option.ts';
import { logWarning, printJson, printTable } from './print-results.ts';
import { provenance } from './provenance.ts';
import { checkOutDirectory, reportLine, withOutDirectory } from './out-directory.ts';
import { checkOutputs, writeOutput } from '../../../host/files/output-path.ts';
import { recordInput } from '../../../host/files/recorded-inputs.ts';
import { addSeedsOptions } from '../../flags/seed-options.ts';

interface PlanFlags extends Pick<
  PlanOptions,
  | 'kubeconfig'
  | 'context'
  | 'scheduler'
  | 'replace'
  | 'policies'
  | 'like'
  | 'combine'
  | 'cheapest'
  | 'survive'
  | 'release'
  | 'vouch'
  | 'multiArch'
> {
  readonly shape?: readonly string[];
  readonly drain?: readonly string[];
  readonly add?: readonly string[];
  readonly addNodes?: readonly string[];
  readonly failureDomain?: readonly string[];
  readonly prices?: readonly string[];
  readonly maxUtilization?: string;
  readonly seeds?: string;
  readonly nodeLosses: string;
  readonly save?: string;
  readonly script?: string;
  readonly row?: string;
  readonly out?: string;
  readonly json?: boolean;
}

/** Adds `drydock bench plan`. */
export function addPlanCommand(bench: Command): void {
  const command = bench.command('plan');
  addKubeconfigOptions(command, 'read this cluster instead of a dump, with list requests only')
    .description('show what a change to your cluster saves, and what it risks when a node or a zone is lost')
    .argument(
      '[dump...]',
      'files or directories with the output of kubectl get or cluster-info dump, - for standard input, or a kubeconfig',
    )
    .option(
      '--policies <names>',
      'comma-separated placement policies or scheduler configuration files; each places all pods again',
      collect,
    )
    .option(
      '--shape <shape>',
      'replace the workers with as few nodes as needed of a shape such as 16c64g,price=0.77 (repeatable)',
      collect,
    )
    .option(
      '--replace <nodes>',
      'nodes that --shape replaces and --cheapest may remove, as for --drain (default for --shape: all but control-plane and tainted nodes)',
    )
    .option(
      '--drain <nodes>',
      'remove comma-separated nodes: NAME, PREFIX* or LABEL=VALUE (repeatable)',
      collect,
    )
    .option('--add <path>', 'add the manifests of a file or directory (repeatable)', collect)
    .option(
      '--add-nodes <shape>',
      'add nodes such as 3x8c32g, or without a number as few as the pods need (repeatable)',
      collect,
    )
    .option(
      '--like <nodes>',
      'nodes from which --add-nodes inherits zones, labels and taints (default: as for --replace)',
    )
    .option('--combine', 'make one row of all --shape, --drain, --add, --add-nodes and --cheapest')
    .option(
      '--cheapest',
      'find the cheapest cluster of present nodes and given shapes in which every pod runs',
    )
    .option(
      '--survive <loss>',
      'loss after which --cheapest must still have room: none, node, zone or LABEL[=VALUE] (default: node)',
    )
    .option(
      '--max-utilization <percent>',
      'highest requests and usage of CPU and memory to which --cheapest fills a node (default: 100)',
    )
    .option(
      '--release <daemonset>',
      'NAMESPACE/NAME of a DaemonSet for which --cheapest keeps no nodes (repeatable)',
      collect,
    )
    .option(
      '--vouch <what>',
      'state that a FIELD, FIELD=VALUE, KIND of owner or KIND/NAMESPACE/NAME does not tie pods to their nodes (repeatable)',
      collect,
    )
    .option('--multi-arch', 'let pods move to another architecture, because every image runs on all of them')
    .option(
      '--failure-domain <label>',
      'also test the loss of all nodes with the same value of LABEL, or with LABEL=VALUE (repeatable)',
      collect,
    )
    .option(
      '--prices <prices>',
      'comma-separated hourly prices of the present nodes: INSTANCE-TYPE=PRICE, LABEL=VALUE=PRICE, NODE=PRICE, or one PRICE for all others',
      collect,
    )
    .option(
      '--scheduler <policy>',
      'policy or scheduler configuration that the cluster uses now',
      'kube-default',
    );
  addSeedsOptions(
    command,
    'seeds for the order of pods and for ties',
    `1..5, or 1 above ${smallClusterPodsMax} pods`,
  )
    .option(
      '--node-losses <n>',
      'maximum number of nodes for whose loss the pods are scheduled again',
      `${nodeLossesDefault}`,
    )
    .option('--save <file>', 'write the cluster of a row as input for another plan or `drydock sim test`')
    .option('--script <file>', 'write the steps of a row as a Bash script that uses kubectl')
    .option(
      '--row <n>',
      'number of the row that --save and --script write (default: the cheapest, or else the last)',
    )
    .option('--out <dir>', 'directory for plan.json, figures and an HTML report')
    .option('--json', 'print JSON')
    .addHelpText(
      'after',
      `
The first row is the present placement. Each policy, shape, drain and addition is one more row, unless you use --combine.
The exit code is 0 whatever the rows show, and 2 if an input is invalid or unreadable.

Examples:
  ${dumpCommand()} > cluster.json
  ${dumpCommand(['podmetrics'])} > usage.json
  drydock bench plan cluster.json --prices 0.38 --policies most-allocated --shape 16c64g,price=0.77
  drydock bench plan --kubeconfig ~/.kube/config --drain node-3,node-4 --add manifests/
  drydock bench plan cluster.json --combine --add manifests/ --add-nodes 8c32g
  drydock bench plan cluster.json usage.json --prices 0.38 --cheapest --survive zone`,
    )
    .action(runPlanCommand);
}

async function runPlanCommand(dump: readonly string[], flags: PlanFlags): Promise<void> {
  const {
    shape: shapes = [],
    drain: drains = [],
    add: additions = [],
    addNodes: addedNodes = [],
    save,
    script,
    out,
  } = flags;
  const policies = (flags.policies ?? []).flatMap((text) => splitPolicies(text));
  if (flags.row !== undefined && (save ?? script) === undefined)
    throw usageError('--row requires --save or --script');
  for (const path of [...dump, ...additions, flags.kubeconfig ?? []].flat()) recordInput(path);
  checkOutDirectory(out);
  // Either file may be in the directory of --out, which is created before them.
  const outputs = Object.entries({ '--save': save, '--script': script }).map(([flag, path]) => ({
    flag,
    path,
    createsDirectory: out !== undefined && resolve(dirname(path ?? '')) === resolve(out),
  }));
  checkOutputs(...outputs);
  const { seeds, maxUtilization, ...others } = flags;
  const { result, sources, compareLevels } = await computePlan({
    ...others,
    dump,
    policies,
    shapes,
    drains,
    additions,
    addedNodes,
    failureDomains: flags.failureDomain ?? [],
    prices: parsePrices(flags.prices ?? []),
    nodeLosses: integerOption('--node-losses', flags.nodeLosses, 1, Number.MAX_SAFE_INTEGER),
    ...(seeds !== undefined && { seeds: parseSeedList(seeds) }),
    ...(maxUtilization !== undefined && {
      maxUtilization: integerOption('--max-utilization', maxUtilization, 1, 100),
    }),
  });
  checkOutputs(...outputs);
  const savedRow = integerOption('--row', flags.row ?? `${result.rows.length}`, 1, sources.length);
  if (flags.json === true) printJson(result, result.warnings);
  else printTable(renderPlanText(result, commandWith), result.warnings);
  if (out !== undefined) {
    await withOutDirectory(out, async (draft) => {
      writeFileSync(join(draft, 'plan.json'), `${JSON.stringify(result, null, 2)}\n`);
      writePage(draft, planPage(result, compareLevels(), provenance().command));
    });
    process.stderr.write(reportLine(out));
  }
  if (save !== undefined) saveRow(save, sources[savedRow - 1]!);
  if (script !== undefined) {
    const row = numberedRows(result)[savedRow - 1]!;
    writeOutput({ flag: '--script', path: script }, renderScript(row, sources[savedRow - 1]!));
    process.stderr.write(
      `Wrote the steps of "${row.name}". Read them, and run: bash ${commandLine([script])}\n`,
    );
  }
}

/** The new flags come before a `--`, after which they would be files. */
function commandWith(flags: readonly string[]): string {
  const given = process.argv.slice(2);
  const end = given.includes('--') ? given.indexOf('--') : given.length;
  return `${invocation()} ${commandLine(given.toSpliced(end, 0, ...flags))}`;
}

function parseSeedList(text: string): readonly number[] {
  const seeds = parseSeeds(text, undefined);
  if (seedCount(seeds) <= seedsMax) return [...seedsIn(seeds)];
  throw usageError(`invalid --seeds "${text}": expected at most ${seedsMax} seeds`);
}

function saveRow(file: string, row: Plan['sources'][number]): void {
  const { name, policy } = row;
  writeOutput({ flag: '--save', path: file }, renderSavedRow(row, logWarning));
  const args = [file, ...(policy.name === 'kube-default' ? [] : ['--policy', policy.name])];
  process.stderr.write(`Saved the row "${name}". Test it with: drydock sim test ${commandLine(args)}\n`);
}
