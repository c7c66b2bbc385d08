import { describe, expect, it } from 'vitest';

import { requireFaults } from '../../../sim/live/faults/fault-support.ts';
import { pathShape, podStages } from '../../../sim/live/faults/network-stages.ts';
import { lineKindOf, shapingScript } from '../../../sim/live/faults/shaping-script.ts';
import { readScenario } from '../../../sim/runner/source.ts';
import { workload } from '../application/application-manifests.ts';

const shape = (low, high, bytesPerSecond = Infinity, loss = 0) => ({
  latencyMillis: [low, high],
  bytesPerSecond,
  loss,
});

describe('the lines that hold packets', () => {
  it.each([
    [shape(1, 2), { netem: true, tbf: true }, 'netem'],
    [shape(1, 2), { netem: false, tbf: true }, 'relay'],
    [shape(0, 0, 1000), { netem: true, tbf: true }, 'tbf'],
    [shape(0, 0, 1000), { netem: false, tbf: false }, 'relay'],
    [shape(0, 0, Infinity, 0.5), { netem: true, tbf: true }, undefined],
    [shape(1, 2, Infinity, 1), { netem: true, tbf: true }, undefined],
  ])('%j with %j is of the kind %s', (one, disciplines, kind) => {
    expect(lineKindOf(one, disciplines)).toBe(kind);
  });

  // No system test runs these commands on a kernel without netem.
  it.each([
    [shape(5, 25), 'limit 100000 delay 15000us 10000us rate 100000000000bit'],
    [shape(100, 100, 250_000), 'limit 100 delay 100000us 0us rate 2000000bit'],
  ])('netem gets %j as %s', (one, settings) => {
    const line = { kind: 'netem', id: 7, device: 'eth0' };
    const lines = shapingScript([[{ key: '', device: 'eth0', slot: 0, shape: one }, line]], [line]).split(
      '\n',
    );
    expect(lines).toContain(`tc qdisc replace dev fault7 root netem ${settings}`);
    expect(lines[0]).toContain('type veth peer name fault7end');
    expect(lines).toContain('type filter hook ingress device "fault7end" priority 0;');
  });

  it('still returns the packets in a line whose fault has ended', () => {
    const script = shapingScript([], [{ kind: 'tbf', id: 1, device: 'eth0' }]);
    expect(script).toContain('fwd to "eth0"');
    expect(script).not.toContain('egress');
  });

  it('multiplies the stated or the usual latency by `slow`', () => {
    expect(pathShape({ latencyMillis: [5, 10], slowness: 3 })).toEqual(shape(15, 30));
    expect(pathShape({ slowness: 10 })).toEqual(shape(2, 8));
    expect(pathShape({ latencyMillis: [0, 0], slowness: 1, lossProbability: 0.5 })).toBeUndefined();
  });

  it('has no stage for a target whose pods are gone, which would select all traffic', () => {
    const pods = [{ metadata: { uid: 'a' }, spec: { nodeName: 'n' }, status: { podIP: '10.0.0.2' } }];
    const fault = {
      latencyMillis: 1,
      jitterMillis: 0,
      loss: 0,
      bytesPerSecond: Infinity,
      from: new Set(['a']),
    };
    expect(podStages({ ...fault, to: new Set(['b']) }, 0, pods)).toEqual([]);
    expect(podStages(fault, 0, pods)).toMatchObject([{ pod: pods[0] }]);
  });
});

describe('the faults of a real run', () => {
  const experiment = (kind, spec) => ({
    apiVersion: 'chaos-mesh.org/v1alpha1',
    kind,
    metadata: { name: 'x' },
    spec: { mode: 'all', selector: { labelSelectors: { app: 'db' } }, ...spec },
  });
  const read = (step) => {
    const cluster = { servers: 1, agents: 2 };
    const raw = {
      name: 's',
      modes: ['real'],
      cluster,
      objects: [workload('db')],
      expect: {},
      duration: '1s',
    };
    return readScenario({ ...raw, timeline: [{ at: '1s', ...step }] }, 's.yaml', '.');
  };
  const lacking = { checkShaping: async () => 'needs netem', checkResets: async () => 'needs ss' };

  it.each([
    [{ network: { host: 'agents', latency: '1s' } }, 'network needs netem'],
    [{ reset: { host: 'agents' } }, 'reset needs ss'],
    [{ chaos: experiment('NetworkChaos', { action: 'partition' }) }, 'chaos needs netem'],
    [{ apply: experiment('NetworkChaos', { action: 'partition' }) }, 'apply needs netem'],
  ])('rejects %j on a machine without its feature', async (step, message) => {
    await expect(requireFaults(read(step), lacking, {})).rejects.toMatchObject({
      message: `s.yaml:1: ${message}`,
      exitCode: 2,
    });
  });

  it.each([
    { network: { host: 'agents', loss: '1%' } },
    { chaos: experiment('PodChaos', { action: 'pod-kill' }) },
    { terminate: 'agent-1' },
  ])('accepts %j there', async (step) => expect(await requireFaults(read(step), lacking, {})).toEqual([]));

  it.each(['chaos', 'apply'])('rejects pod-failure in %s', (action) => {
    expect(() => read({ [action]: experiment('PodChaos', { action: 'pod-failure' }) })).toThrow(
      /pod-failure is only available in simulation; use pod-kill/,
    );
  });
});
