import { drydock } from '../../../../sim/live/soak/options.ts';
import { TestHosts } from '../../../../sim/live/test-hosts/test-hosts.ts';
import { baselineCommand, compared } from '../baseline.ts';
import type { BenchCase } from '../bench-case.ts';
import { cpuSecondsOf } from '../host-cpu.ts';

interface Runs {
  readonly cpuSeconds: number[];
  readonly seconds: number[];
}

export const up: BenchCase = {
  summary: 'CPU time of `drydock up --once` on an empty host, including its servers, agents and pods',
  async measure(options) {
    const baseline = baselineCommand(options);
    const own: Runs = { cpuSeconds: [], seconds: [] };
    const other: Runs = { cpuSeconds: [], seconds: [] };
    for (let round = 0; round < options.rounds; round++) {
      if (baseline !== undefined) await addRun(other, baseline);
      await addRun(own, drydock);
    }
    return [
      ...compared({ title: 'up --once, CPU s', values: own.cpuSeconds }, other.cpuSeconds),
      ...compared({ title: 'up --once, s', values: own.seconds }, other.seconds),
    ];
  },
};

async function addRun(runs: Runs, [program, ...first]: readonly string[]): Promise<void> {
  const hosts = await TestHosts.create(1);
  try {
    const host = hosts.all[0]!;
    const [cpuBefore, startedAt] = [cpuSecondsOf(host), performance.now()];
    const { code, stderr } = await host.run(program!, [
      ...first,
      'up',
      '--once',
      '--data-dir',
      '/var/lib/up',
    ]);
    if (code !== 0) throw new Error(`drydock up exited with ${code}: ${stderr}`);
    runs.cpuSeconds.push(cpuSecondsOf(host) - cpuBefore);
    runs.seconds.push((performance.now() - startedAt) / 1000);
  } finally {
    await hosts.close();
  }
}
