import { describe, expect, it } from 'vitest';

import { readScenario } from '../../../sim/runner/source.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { service, workload } from '../application/application-manifests.ts';
import { engine } from '../engine/engine.ts';

const db = workload('db');
db.spec.template.spec.volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }];
db.spec.template.spec.containers[0].volumeMounts = [{ name: 'data', mountPath: '/data' }];
const claim = {
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { name: 'data' },
  spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
};
const fill = (full, app = 'db') => ({ volume: { pods: { app }, full } });
const partition = {
  apiVersion: 'chaos-mesh.org/v1alpha1',
  kind: 'NetworkChaos',
  metadata: { name: 'x' },
  spec: { action: 'partition', mode: 'all', selector: { labelSelectors: { app: 'db' } }, duration: '15s' },
};

function run(fault, end, name = 'db') {
  const scenario = {
    name: 'a',
    cluster: { servers: 1, agents: 1, 'control-plane': 'lean' },
    objects: [db, claim, service('db'), workload('web'), service('web')],
    workload: { service: [{ name }] },
    timeline: [{ at: '10s', ...fault }, ...(end ? [{ at: '15s', ...end }] : [])],
    expect: { 'internal-rules': false },
    duration: '20s',
  };
  return simulate(readScenario(scenario, 's.yaml', '.'), { seed: 1, engine });
}

describe('a simulated fault of pods', () => {
  it.each([
    [fill(true), fill(false), /the volume of its claim data was full/],
    [fill(true), { 'clear-faults': 'agent-1' }, /the volume of its claim data was full/],
    [{ apply: partition }, { heal: 'all' }, /NetworkChaos/],
  ])('%j lasts until %j', async (fault, end, cause) => {
    const { services, untested } = await run(fault, end);
    expect(services[0].outages[0].cause).toMatch(cause);
    expect(services[0].longestOutageMillis).toBeGreaterThan(4500);
    expect(services[0].longestOutageMillis).toBeLessThan(7500);
    expect(untested).toBeUndefined();
  });

  it('is a gap if no request reaches the full volume', async () => {
    expect((await run(fill(true), undefined, 'web')).untested).toContainEqual(
      expect.stringContaining('no request reached'),
    );
  });

  it('fails the run if the pod has no claim', async () => {
    expect((await run(fill(true, 'web'))).violations[0].message).toMatch(/mounts no bound claim/);
  });
});
