import { join } from 'node:path';

import { clusterDumpPath, clusterDumpSizes } from './cluster-dump.ts';

export interface ReplayCase {
  readonly name: string;
  /** Absent for a case of another command of `drydock bench`, whose name and arguments are then in `flags`. */
  readonly policy?: string;
  /** The flags of `drydock bench replay` that select the trace. Undefined if the trace needs `--data`. */
  readonly flags: readonly string[] | undefined;
  /** An earlier case with a tenth of the jobs. */
  readonly tenthCase?: string;
}

/** `data` is the directory that holds the recorded traces. */
export function casesOf(data: string | undefined): readonly ReplayCase[] {
  const recorded = (format: string, path: string, ...more: string[]): ReplayCase['flags'] =>
    data === undefined ? undefined : ['--trace', `${format}:${join(data, path)}`, ...more];
  const services = (count: number): ReplayCase['flags'] => [
    `--trace=synthetic,services=${count},nodes=${0.4 * count},duration=2h`,
  ];
  const kth = recorded('swf', 'queueing/easy-kth/KTH-SP2-filtered.swf.gz');
  const philly = recorded('philly', 'sia/philly.csv', '--cluster', '64x32c256g8gpu');
  return [
    { name: 'kth-easy', policy: 'easy', flags: kth },
    { name: 'philly-fcfs', policy: 'fcfs', flags: philly },
    ...clusterDumpSizes.map((size) => ({
      name: `plan-${size}`,
      flags: ['plan', clusterDumpPath(size), '--policies=./examples/cluster-plan/pack.yaml'],
      tenthCase: `plan-${size / 10}`,
    })),
    { name: 'services-500', policy: 'kube-default', flags: services(500) },
    { name: 'services-5000', policy: 'kube-default', flags: services(5000), tenthCase: 'services-500' },
  ];
}
