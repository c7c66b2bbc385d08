import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';

import { ConfigurationError, type Plugin } from '../../src/scheduler/framework.ts';
import {
  parseSchedulerConfiguration,
  type SchedulerConfiguration,
} from '../../src/scheduler/config/configuration.ts';
import { defaultPlugins } from '../../src/scheduler/plugins/registry.ts';
import { nodeInfo, view } from './objects.ts';

const configured = (yaml: string): SchedulerConfiguration =>
  parseSchedulerConfiguration(
    parse(`apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n${yaml}`),
  );

/** Returns `name:weight` of the plugins at an extension point, in order. */
function at(
  point: keyof Plugin,
  { profiles }: SchedulerConfiguration,
  profile = 'default-scheduler',
): string[] {
  return profiles
    .get(profile)!
    .plugins.filter(({ plugin, weight }) => plugin[point] !== undefined && weight > 0)
    .map(({ plugin, weight }) => `${plugin.name}:${weight}`);
}

describe('a KubeSchedulerConfiguration', () => {
  it('without settings equals the kube-scheduler defaults', () => {
    const all = configured('');
    for (const point of ['filter', 'preFilter', 'score', 'preScore', 'postFilter', 'bind'] as const) {
      const expected = defaultPlugins.filter(({ plugin }) => plugin[point] !== undefined);
      expect(at(point, all)).toEqual(expected.map(({ plugin, weight }) => `${plugin.name}:${weight}`));
    }
    expect(all.profiles.get('default-scheduler')).toMatchObject({ tieBreak: 'kube', sampling: 'adaptive' });
    expect(all).toMatchObject({
      backoff: { initialMillis: 1000, maxMillis: 10_000 },
      leaderElection: { isEnabled: true, timing: { leaseDurationMillis: 15_000 } },
      warnings: [],
    });
  });

  it('changes plugins at one point or at all, and their order and weight', () => {
    const all = configured(`
leaderElection: {leaderElect: false, leaseDuration: 1m30s}
profiles:
- schedulerName: packing
  percentageOfNodesToScore: 100
  tieBreak: seeded
  seed: 7
  plugins:
    multiPoint:
      disabled: [{name: InterPodAffinity}]
      enabled: [{name: TaintToleration, weight: 9}, {name: DynamicResources}]
    score:
      disabled: [{name: "*"}]
      enabled: [{name: NodeResourcesFit, weight: 5}, {name: ImageLocality}]
    filter:
      enabled: [{name: NodePorts}]
  pluginConfig:
  - name: NodeResourcesFit
    args:
      apiVersion: kubescheduler.config.k8s.io/v1
      kind: NodeResourcesFitArgs
      scoringStrategy: {type: MostAllocated}
- schedulerName: fragments
  policy: fgd`);
    expect(at('score', all, 'packing')).toEqual(['NodeResourcesFit:5']);
    expect(at('preScore', all, 'packing')).toEqual(['ImageLocality:1']);
    expect(at('filter', all, 'packing').slice(0, 3)).toEqual([
      'NodePorts:1',
      'NodeUnschedulable:1',
      'TaintToleration:9',
    ]);
    expect(all.profiles.get('packing')).toMatchObject({ sampling: 'all', tieBreak: 'seeded', seed: 7 });
    expect(all.profiles.get('fragments')?.plugins.some(({ plugin }) => plugin.name.startsWith('F'))).toBe(
      true,
    );
    expect(all.leaderElection).toMatchObject({ isEnabled: false, timing: { leaseDurationMillis: 90_000 } });
    expect(all.warnings).toEqual(['DynamicResources has no effect: the plugin is not implemented']);
  });

  it('accepts settings that have no effect, with a warning', () => {
    expect(configured('parallelism: 4').warnings).toEqual([
      expect.stringContaining('parallelism has no effect'),
    ]);
  });

  it('ignores a resource that an extender manages', () => {
    const { profiles } = configured(`
extenders: [{urlPrefix: "http://a", managedResources: [{name: example.com/fpga, ignoredByScheduler: true}]}]`);
    const { plugins } = profiles.get('default-scheduler')!;
    const fit = plugins.find(({ plugin }) => plugin.name === 'NodeResourcesFit' && plugin.filter)!.plugin;
    const [known, unknown] = ['example.com/fpga', 'example.com/gpu'].map((name) =>
      fit.filter?.(view('p', { requests: { [name]: '1' } }).shape, nodeInfo('a')),
    );
    expect([known, unknown?.reasons]).toEqual([undefined, ['Insufficient example.com/gpu']]);
  });

  it.each([
    ['profils: []', 'profils', 'unknown field'],
    ['podInitialBackoffSeconds: 20', 'podMaxBackoffSeconds', 'must not be less'],
    ['leaderElection: {leaseDuration: soon}', 'leaderElection.leaseDuration', 'like 15s'],
    ['leaderElection: {renewDeadline: 20s}', 'leaderElection.leaseDuration', 'longer than renewDeadline'],
    [
      'sampling: all\npercentageOfNodesToScore: 5',
      'sampling',
      'cannot be combined with percentageOfNodesToScore',
    ],
    [
      'profiles: [{schedulerName: a}, {schedulerName: a}]',
      'profiles[1].schedulerName',
      'duplicate profile a',
    ],
    [
      'profiles: [{plugins: {score: {enabled: [{name: NodeResourceFit}]}}}]',
      'profiles[0].plugins.score.enabled[0].name',
      'unknown plugin NodeResourceFit',
    ],
    [
      'profiles: [{plugins: {queueSort: {disabled: [{name: "*"}]}}}]',
      'profiles[0].plugins.queueSort',
      'exactly one',
    ],
    [
      'profiles: [{pluginConfig: [{name: InterPodAffinity, args: {hardPodAffinityWeight: 101}}]}]',
      'profiles[0].pluginConfig[0].args.hardPodAffinityWeight',
      'not in valid range',
    ],
    ['extenders: [{urlPrefix: here}]', 'extenders[0].urlPrefix', 'must be a URL'],
    ['extenders: [{urlPrefix: "http://a", prioritizeVerb: best}]', 'extenders[0].weight', 'must be positive'],
    ['profiles: [{policy: best}]', 'profiles[0].policy', 'unknown policy best'],
  ])('is rejected for %s', (yaml, field, problem) => {
    const error = captured(() => configured(yaml));
    expect(error).toBeInstanceOf(ConfigurationError);
    expect(error).toMatchObject({ field, message: expect.stringContaining(problem) as string });
  });
});

function captured(run: () => unknown): unknown {
  try {
    run();
  } catch (error) {
    return error;
  }
  return undefined;
}
