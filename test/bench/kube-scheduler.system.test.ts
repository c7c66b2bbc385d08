import { chmodSync, existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

import { describe, expect, it, vi } from 'vitest';

import { runReplay } from '../../bench/scheduling/api.ts';
import { loadPolicy } from '../../src/host/policies/load-policy.ts';
import { policyFiles } from '../../src/host/policies/read-bundle.ts';
import { requires } from '../requirements.ts';
import { directoryWith } from '../host/policies/policy-directory.ts';

const binary = resolve('.cache/tools/kube-scheduler');
const configuration = (profile: string) =>
  `{apiVersion: kubescheduler.config.k8s.io/v1, kind: KubeSchedulerConfiguration, profiles: [${profile}]}`;

/** Returns a directory with the executable `s`, which runs the script. */
function scriptedScheduler(script: string, files = {}) {
  const directory = directoryWith({ s: `#!/bin/bash\ncd "$(dirname "$0")"\n${script}`, ...files });
  chmodSync(join(directory, 's'), 0o755);
  return directory;
}

describe('kube-scheduler as a policy', requires('kubernetes'), () => {
  it.each([
    ['gangs', (i) => `0,${i % 9 ? 1 : 3}`, 'failures'],
    ['preemption', (i) => `${(i * 37) % 150},1`, 'preemptions'],
  ])(
    'decides as its configuration does in drydock where nothing ties, with %s',
    async (_, cellsOf, metric) => {
      const rows = Array.from(
        { length: 150 },
        (_, i) => `${20 * i},${100 + ((i * 53) % 400)},${1 + (i % 3)},${cellsOf(i)}`,
      );
      // Each node has its own preference.
      const directory = directoryWith({
        'jobs.csv': `submit,run,cpu,priority,pods\n${rows.join('\n')}`,
        'c.yaml': configuration(`{
        plugins: {score: {disabled: [{name: "*"}], enabled: [{name: NodeAffinity}]}},
        pluginConfig: [{name: NodeAffinity, args: {addedAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [${[
          0, 1, 2,
        ].map(
          (i) =>
            `{weight: ${10 + 10 * i}, preference: {matchFields: [{key: metadata.name, operator: In, values: [node-0-0000${i}]}]}}`,
        )}]}}}]}`),
      });
      const run = (policy: string) =>
        runReplay({
          trace: `${directory}/jobs.csv,priority=priority`,
          cluster: '3x8c32g',
          outages: 'node-0-00002@10m+10m',
          policy,
        });
      const [expected, actual] = [
        await run(`${directory}/c.yaml`),
        await run(`scheduler:${binary} --config=${directory}/c.yaml`),
      ];
      expect(actual.metrics[metric]).toBeGreaterThan(0);
      expect(actual.jobs).toEqual(expected.jobs);
      expect(actual.placements).toEqual(expected.placements);
    },
  );

  it.each([
    ['synthetic,nodes=20,jobs=40,services=2,duration=10m', undefined],
    ['DIR/jobs.csv,priority=priority', '6x4c32g'],
  ])(
    'breaks ties in the same way when its process is paused again and again, on %s',
    async (trace, cluster) => {
      const rows = Array.from(
        { length: 30 },
        (_, i) => `${5 * i},${60 + ((i * 53) % 90)},${1 + (i % 3)},${i % 4},${i % 5 ? 1 : 2}`,
      );
      const directory = scriptedScheduler(
        `[[ $1 = --help ]] || while sleep 0.02; do kill -STOP $$; sleep 0.01; kill -CONT $$; done &\nexec ${binary} "$@"`,
        { 'jobs.csv': `submit,run,cpu,priority,pods\n${rows.join('\n')}` },
      );
      const run = (program: string) =>
        runReplay({
          trace: trace.replace('DIR', directory),
          cluster,
          policy: `scheduler:${program}`,
        });
      expect((await run(`${directory}/s`)).decisionHash).toBe((await run(binary)).decisionHash);
    },
  );

  it('preempts only if its configuration does', async () => {
    const directory = directoryWith({
      'jobs.csv': 'submit,run,cpu,priority\n0,60,4,0\n1,60,4,1',
      'c.yaml': configuration('{plugins: {postFilter: {disabled: [{name: DefaultPreemption}]}}}'),
    });
    const startWith = async (flags: string) => {
      const trace = `${directory}/jobs.csv,priority=priority`;
      return (await runReplay({ trace, cluster: '1x4c8g', policy: `scheduler:${binary} ${flags}` })).jobs[1]
        .startMillis;
    };
    expect([await startWith(''), await startWith(`--config=${directory}/c.yaml`)]).toEqual([1000, 60_000]);
  });

  it('ends the run with the log of a scheduler that rejects its configuration', async () => {
    const directory = directoryWith({
      'c.yaml': configuration('{plugins: {score: {enabled: [{name: Missing}]}}}'),
    });
    await expect(
      runReplay({ trace: 'synthetic,jobs=5', policy: `scheduler:${binary} --config ${directory}/c.yaml` }),
    ).rejects.toThrow(/exited with code 1 \(at the start\). Its last log lines:[^]*Missing.* does not exist/);
  });

  it('names the plugins that need the wall clock or the queue', async () => {
    // The filter makes the scheduler's log look like that of a build with these plugins.
    const withPlugins = (edit: string) =>
      runReplay({
        onWarning: () => {},
        trace: 'synthetic,jobs=5',
        policy: `scheduler:${scriptedScheduler(`exec ${binary} "$@" 2> >(sed -u '${edit}' >&2)`)}/s`,
      });
    const { warnings } = await withPlugins('s/ImageLocality/Peaks/g; s/PrioritySort/QOSSort/');
    expect(warnings.join('\n')).toMatch(
      /plugin Peaks needs the wall clock[^]*order of plugin QOSSort has no effect/,
    );
    await expect(
      withPlugins(
        's/"Permit":{"Enabled":null/"Permit":{"Enabled":[{"Name":"Gate"}]/; s/eventhandlers.go.*"Add event for unscheduled pod"/"Pod waiting on permit"/',
      ),
    ).rejects.toThrow('plugin Gate needs the wall clock, because it waits at Permit');
  });
});

describe('a scheduler program', requires('bash'), () => {
  it.each([
    ['for --help', ''],
    ['after its start', '[[ $1 = --help ]] && exit'],
  ])('is killed with its descendants if it hangs %s', async (_, help) => {
    const directory = scriptedScheduler(
      `${help}\necho loading the model >&2; sleep 600 & echo $$ $! > pids; wait`,
    );
    await expect(
      runReplay({ trace: 'synthetic,jobs=5', policy: `scheduler:${directory}/s(timeout=1)` }),
    ).rejects.toThrow(/did not respond for 1 s at the start.*\nloading the model/);
    const isRunning = (pid: string) =>
      existsSync(`/proc/${pid}`) && !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
    const pids = readFileSync(join(directory, 'pids'), 'utf8').trim().split(' ');
    await vi.waitFor(() => expect(pids.map(isRunning)).toEqual([false, false]));
  });

  it('consists of its binary from the PATH and its configuration', () => {
    const directory = scriptedScheduler('', { 'c.yaml': configuration('') });
    vi.stubEnv('PATH', directory);
    const files = policyFiles('scheduler:s --config=c.yaml', directory);
    vi.unstubAllEnvs();
    expect(files).toEqual([join(directory, 's'), join(directory, 'c.yaml')]);
  });

  it.each([
    ['scheduler:no-such-scheduler', 'no-such-scheduler is not on the PATH'],
    ['scheduler:./s --config=missing.yaml', 'missing.yaml does not exist'],
    ['scheduler:./s --kubeconfig=mine', 'drydock sets the flag --kubeconfig itself'],
    ['scheduler:./s(timout=1)', 'did you mean timeout?'],
    ['easy+scheduler:./s', 'cannot be combined with other policies'],
    ['scheduler:./s', 'is a policy only in a replay'],
  ])('is rejected as %s', async (text, message) => {
    const created = loadPolicy(text, { directory: scriptedScheduler('') }).then((source) => source.create());
    await expect(created).rejects.toThrow(message);
  });
});
