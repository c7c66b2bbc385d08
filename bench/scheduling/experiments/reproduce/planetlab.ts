import { runPlan } from '../../replay/run.ts';
import { tradeOffFigure } from '../../report/figures/trade-off-figure.ts';
import { findTraces, type DataLayout } from './data.ts';
import { valueOf, type Experiment } from './experiment.ts';
import { shippedPolicy } from './replays.ts';

const cluster = '100x8c32g';
const layout: DataLayout = {
  directories: ['planetlab'],
  tracesAreDirectories: true,
  nameOf: (name) => (/^\d{8}$/.test(name) ? name : undefined),
  wanted: 'the days, such as 20110303/, of github.com/beloglazov/planetlab-workload-traces',
};
const settings = [
  'kube-default',
  'most-allocated',
  ...[40, 50, 60, 70].map((n) => `trimaran(target=${n})`),
  'trimaran(mode=risk)',
];
const nodesUsed = { name: 'nodes-used', unit: 'nodes', better: 'less' } as const;
const overload = { name: 'overload', unit: '% of node time', better: 'less' } as const;

export const planetlab: Experiment = {
  name: 'planetlab',
  about: "Trimaran's load-aware scores on a day of PlanetLab's CPU usage",
  citation: 'Trimaran: Real Load Aware Scheduling, KEP 61 of kubernetes-sigs/scheduler-plugins',
  data: layout.wanted,
  quirks: [],
  notes: [
    'The data has only CPU use in percent. Sizes and arrivals are assumptions, so there are no published values.',
    `A machine is a pod that uses 2 cores at 100%, and requests 0.4 cores and 512 MiB. The nodes are ${cluster}.`,
    'The pods arrive in the order of their files during the first 4 hours, never move, and leave at midnight.',
    'Usage is sampled every minute and arrives 15 s later. Newer pods count with their requests.',
    'Target load packing (target=N) reads the latest sample, and risk balancing (mode=risk) the last 15.',
    'Overload is the share of the time of nodes in use in which their pods want more CPU than the node has.',
  ],
  metrics: { [nodesUsed.name]: 'Nodes in use', [overload.name]: 'Overload (%)' },
  async *run(options) {
    const { files } = findTraces(layout, options);
    for (const { name, path } of options.traces === undefined ? files.slice(0, 1) : files) {
      const text = `planetlab:${path}`;
      for (const setting of settings.filter((each) => options.selects?.(each) !== false)) {
        const policy = setting.replace('trimaran', shippedPolicy);
        const plan = { trace: { text, cluster }, policy, seed: 1, withFaults: false };
        const { metrics } = (await runPlan(plan, { warn: options.warn })).report;
        const values = [nodesUsed.name, overload.name].map((key) => valueOf(key, undefined, metrics[key]!));
        const commands = [['bench', 'replay', '--trace', text, '--cluster', cluster, '--policies', policy]];
        yield { trace: name, setting, values, commands, commandsWithoutQuirks: commands };
      }
    }
  },
  figures: (results) =>
    Array.from(
      Map.groupBy(results, ({ trace }) => trace),
      ([day, ofDay]) => {
        const byPolicy = Map.groupBy(ofDay, ({ setting }) => setting.replace(/\d+/, 'N'));
        const curves = Array.from(byPolicy, ([label, rows]) => ({
          label,
          points: rows.map(({ setting, values: [x, y] }) => ({
            x: x!.ours,
            y: y!.ours,
            label: setting.replaceAll(/\D/g, ''),
          })),
        }));
        const figure = tradeOffFigure(nodesUsed, overload, curves);
        return { ...figure, name: `${figure.name}-${day}`, caption: `${day}: ${figure.caption}` };
      },
    ),
};
