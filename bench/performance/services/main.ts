/**
 * Compares policies on generated services, in a replay and on a local cluster. It needs kubectl on the PATH.
 *
 * The cluster's containers are idle, so it runs only the first replicas. A replay of its dump measures their placement.
 */

import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { Command } from 'commander';

import { scriptPath } from '../../../src/host/program.ts';
import { meanOf } from '../../scheduling/statistics/summary.ts';
import { formatFigure, progress, renderTable } from '../report.ts';

const trace = 'synthetic,services=6,service-load=0.2,duration=1h';
const agents = 6;
const seeds = [1, 2, 3, 4, 5];
const metrics = ['traffic-in-node', 'nodes-used'];
/** A start or a deletion takes seconds. This leaves room for a busy machine. */
const timeoutSeconds = 300;

type Metrics = Readonly<Record<string, number>>;

const policies = new Command('npm run bench -- services')
  .argument('<policies...>', 'placement policies, such as kube-default best-fit')
  .parse().args;

const directory = mkdtempSync(join(tmpdir(), 'drydock-services-'));
const dataDirectory = join(directory, 'cluster');

function run(command: string, words: readonly string[]): string {
  return execFileSync(command, words, { encoding: 'utf8', stdio: 'pipe', maxBuffer: 2 ** 26 });
}

const drydock = (...words: string[]): string => run(process.execPath, [scriptPath('drydock'), ...words]);
const kubectl = (...words: string[]): string =>
  run('kubectl', [`--kubeconfig=${join(dataDirectory, 'kubeconfig')}`, ...words]);

function save(name: string, text: string): string {
  writeFileSync(join(directory, name), text);
  return join(directory, name);
}

function replay(policy: string, ...words: string[]): Metrics {
  const output = drydock('bench', 'replay', '--json', '--policies', policy, ...words);
  return (JSON.parse(output) as [{ metrics: Metrics }])[0].metrics;
}

function measureSeed(policy: string, nodes: string, seed: number): Readonly<Record<string, Metrics>> {
  progress(`${policy}, seed ${seed}`);
  const manifests = drydock('bench', 'trace', trace, '--cluster', nodes, '--seed', `${seed}`, '--manifests');
  const services = save('services.yaml', manifests);
  const timeout = `--timeout=${timeoutSeconds}s`;
  kubectl('apply', '-f', services);
  kubectl('rollout', 'status', 'deployment', timeout);
  const dump = save('cluster.json', kubectl('get', 'nodes,replicasets,pods', '-o', 'json'));
  kubectl('delete', '-f', services, '--cascade=foreground', timeout);
  return {
    'replay of the hour': replay(policy, '--trace', trace, '--cluster', nodes, '--seeds', `${seed}..${seed}`),
    // The run ends before the first decision of an autoscaler.
    'replay of the start': replay(policy, '--trace', `${services},duration=10s`, '--cluster', nodes),
    cluster: replay('kube-default', '--trace', `${dump},placement=keep`),
  };
}

function measurePolicy(policy: string): Readonly<Record<string, string>>[] {
  const size = ['--servers=1', `--agents=${agents}`, `--timeout=${timeoutSeconds}`];
  drydock('local', 'create', '--data-dir', dataDirectory, '--policy', policy, ...size);
  try {
    const nodes = save('nodes.json', kubectl('get', 'nodes', '-o', 'json'));
    const runs = seeds.map((seed) => measureSeed(policy, nodes, seed));
    return metrics.map((metric) => {
      const means = Object.keys(runs[0]!).map(
        (place) => [place, formatFigure(meanOf(runs.map((one) => one[place]![metric]!)))] as const,
      );
      return { policy, metric, ...Object.fromEntries(means) };
    });
  } finally {
    drydock('local', 'delete', '--data-dir', dataDirectory);
  }
}

// Ctrl-C fails the running command, so that the cluster is still deleted.
process.on('SIGINT', () => {});
console.log(renderTable(policies.flatMap(measurePolicy)));
rmSync(directory, { recursive: true });
