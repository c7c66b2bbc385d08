import { join } from 'node:path';

import { loadPolicy } from '../../../../src/host/policies/load-policy.ts';
import { statOf } from '../../traces/input/files.ts';
import { nodeListPath, readOpenbNodes, readOpenbPods } from '../../traces/openb.ts';
import { validRows } from '../../traces/rows.ts';
import { prepareTrace, runFgd } from '../fgd/experiment.ts';
import { readPublishedRuns } from '../fgd/published.ts';
import { findTraces } from './data.ts';
import { valueOf, type Experiment, type Value } from './experiment.ts';

const layout = {
  directories: ['openb', '../openb'],
  publishedAt: ['data/csv', 'cluster-trace-gpu-v2023/csv'],
  nameOf: (fileName: string) => /^openb_pod_list_(.+)\.csv$/.exec(fileName)?.[1],
  wanted:
    'the openb_*.csv files of cluster-trace-gpu-v2023 in github.com/alibaba/clusterdata, or with the results in github.com/hkust-adsl/kubernetes-scheduler-simulator',
};

/** Where the authors' analysis_*_discrete.csv files may be, relative to the traces. */
const resultDirectories = [
  '.',
  'expected',
  '../fgd/expected',
  '../fgd',
  '../expected',
  '../../experiments/analysis/expected_results',
];

const policies = ['random', 'dot-product', 'gpu-clustering', 'gpu-packing', 'best-fit', 'fgd'];
/** The first of the paper's ten seeds. `bench fgd` runs any others. */
const seed = 42;
const figures = { allocated: 'allocatedPercent', fragmented: 'fragmentedPercent' } as const;
/** The authors round each sample to two decimals, and then the mean of the samples. */
const tolerancePercent = 0.0101;

export const fgd: Experiment = {
  name: 'fgd',
  about: "GPU allocation and fragmentation of six placement policies, on Alibaba's gpu-v2023 trace",
  data: layout.wanted,
  citation:
    "Weng et al., Beware of Fragmentation: Scheduling GPU-Sharing Workloads with Fragmentation Gradient Descent, ATC'23",
  quirks: [
    '--tie-break name: nodes with equal scores are taken in one fixed order, and not at random as in kube-scheduler',
  ],
  metrics: {
    allocated: `GPUs allocated when 130 % are requested, %, seed ${seed}`,
    fragmented: `GPUs fragmented when 130 % are requested, %, seed ${seed}`,
  },
  async *run(options) {
    const { warn } = options;
    const { directory, files } = findTraces(layout, options);
    // Each of the 23 pod lists takes twelve runs, so the variants run only on request.
    const original = files.filter(({ name }) => name === 'default' && options.traces === undefined);
    if (original.length > 0 && files.length > 1)
      warn(`running the pod list default: add --traces all for all ${files.length}`);
    const results = resultDirectories
      .map((each) => join(directory, each))
      .find((each) => statOf(join(each, 'analysis_allo_discrete.csv')) !== undefined);
    if (results === undefined)
      warn(
        `no published results: put the authors' analysis_*_discrete.csv files, from experiments/analysis/expected_results in github.com/hkust-adsl/kubernetes-scheduler-simulator, into ${directory}`,
      );
    const publishedRuns = results === undefined ? [] : readPublishedRuns(results);
    const nodes = validRows(nodeListPath(directory, 'gpu'), readOpenbNodes, warn);
    for (const { name, path } of original.length > 0 ? original : files) {
      const trace = prepareTrace(nodes, validRows(path, readOpenbPods, warn));
      for (const policy of policies) {
        if (options.selects?.(policy) === false) continue;
        const source = await loadPolicy(policy, { warn });
        const ours = runFgd(trace, source.create(), seed).columns.at(-1)!;
        const plain = runFgd(trace, { ...source.create(), tieBreak: 'kube' }, seed).columns.at(-1)!;
        const paper = publishedRuns.find(
          (run) => run.list === name && run.policy === policy && run.seed === seed,
        );
        const values = Object.entries(figures).map(([metric, figure]): Value => {
          const published = paper?.curves[figure].get(ours.arrivedPercent);
          // The authors' random policy uses other random numbers, so only its distribution is comparable.
          const matches =
            published === undefined || policy === 'random'
              ? null
              : Math.abs(ours[figure] - published) <= tolerancePercent;
          return { ...valueOf(metric, published, ours[figure], plain[figure]), matches };
        });
        const command = ['bench', 'fgd', '--trace', directory, '--lists', name, '--policies', policy];
        yield {
          trace: name,
          setting: policy,
          values,
          commands: [command],
          commandsWithoutQuirks: [[...command, '--tie-break', 'kube']],
        };
      }
    }
  },
};
