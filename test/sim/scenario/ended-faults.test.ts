import { describe, expect, it } from 'vitest';

import { readScenario } from '../../../sim/runner/source.ts';
import { actions } from '../../../sim/scenario/action-registry.ts';
import { isDegraded } from '../../../sim/scenario/actions/link-effects.ts';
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

describe('clear-faults: all', () => {
  const host = 'agent-1';
  const writes = { component: 'job', resource: 'pods' };
  const events = { component: 'scheduler', resource: 'pods', for: '1m' };
  /** The list of faults is all that shows a perturbation. perturbations.slow.test.ts checks what their end does. */
  const perturbations = {
    'crash-at-write': writes,
    'delay-write': { ...writes, by: '1s' },
    'lose-response': writes,
    'reject-write': writes,
    'race-writes': { ...writes, for: '1m' },
    'lag-informer': events,
    'skip-events': events,
    'stale-list': events,
  };
  const faults = {
    cut: host,
    partition: { kind: 'halves', host: ['server-1', host] },
    clog: { host },
    swizzle: { host, for: '20ms' },
    flap: { host, every: '1m', for: '2m' },
    network: { host, latency: '5ms' },
    drop: { host: 'server-1' },
    apply: partition,
    crash: { host, 'after-events': 1_000_000 },
    'crash-point': { host, point: 'raft.elected' },
    'at-point': { host, point: 'raft.elected', fault: 'cut', for: '1s' },
    'rare-paths': { host, branch: 'peers.twice' },
    'slow-backend': { host, backend: 'runtime', by: '1ms', for: '1m' },
    disk: { host, 'slow-sync': '5ms' },
    clock: { host, rate: 1.1 },
    volume: fill(true).volume,
    registry: 'down',
    ...perturbations,
  };
  const otherActions = {
    'end with another step, or with their own time':
      'kill terminate wipe swap-disks old-disk pause defragment expire-certificates cordon drain api-load ' +
      'chaos fail-in-turn reclaim take-down upgrade-nodes test-controller',
    'leave no fault':
      'kill-containers restart upgrade roll-back renew rejoin change-address flush-network join remove-server ' +
      'secrets-encrypt rotate-ca backup test-restore test-recovery reset half-open heal campaign move-leader put ' +
      'copy-disk clear-faults fault-limits patch delete scale rollout evict exec uncordon recreate deploy push-image pool',
  };

  /** Reads the faults from the simulated machines and the cluster, and not from the timeline's list. */
  function findFaults({ world, state, cloud }) {
    const paths = [...world.fabric.paths()];
    const found = {
      links: paths.some((path) => path.isBlocked || isDegraded(path)),
      points: world.hosts.some(({ points, crashCountdown }) => points.hasFaults || crashCountdown > 0),
      disks: world.hosts.some(({ disk }) => Object.values(disk.faults).some(Boolean)),
      clock: world.host(host).clock.rate === 1.1,
      pods: state.podNetwork.active.size + state.fullClaims.size > 0,
      registry: cloud.isRegistryDown,
    };
    return Object.keys(found).filter((name) => found[name]);
  }

  it('has a case for every action', () => {
    const others = Object.values(otherActions).flatMap((names) => names.split(' '));
    expect([...Object.keys(faults), ...others].toSorted()).toEqual(
      actions.map(({ name }) => name).toSorted(),
    );
  });

  it('is not a gap after faults that other steps have ended', async () => {
    const timeline = [
      { at: '1s', crash: 'server-1' },
      { at: '+1s', restart: 'server-1' },
      { at: '+1s', 'clear-faults': 'all' },
    ];
    const scenario = { name: 'a', cluster: { store: 1 }, timeline, expect: {}, duration: '4s' };
    const { untested } = await simulate(readScenario(scenario, 's.yaml', '.'), { seed: 1, engine });
    expect(untested).toBeUndefined();
  });

  it('ends every fault', async () => {
    const timeline = Object.entries(faults).flatMap(([name, value], i) => [
      { at: i === 0 ? '5s' : '+10ms', [name]: value, ...(name === 'apply' && { wait: false }) },
      { at: name === 'apply' ? '+1s' : '+10ms', 'clear-faults': 'all' },
    ]);
    const scenario = readScenario(
      {
        name: 'a',
        cluster: { servers: 1, agents: 1 },
        objects: [db, claim],
        timeline,
        expect: {},
        duration: '0s',
      },
      's.yaml',
      '.',
    );
    const observed = [];
    const observing = (action) => ({
      ...action,
      perform(value, context) {
        const observe = () => ({
          found: findFaults(context),
          isListed: context.faults().some((fault) => fault.isActive()),
        });
        const before = observe();
        const performed = action.perform(value, context);
        observed.push({ wasFound: before.found.length > 0, wasListed: before.isListed, ...observe() });
        return performed;
      },
    });
    const steps = scenario.timeline.map((step, i) =>
      i % 2 === 0 ? step : { ...step, action: observing(step.action) },
    );
    const { violations } = await simulate({ ...scenario, timeline: steps }, { seed: 1, engine });
    expect(violations).toEqual([]);
    expect(Object.keys(faults).map((name, i) => ({ name, ...observed[i] }))).toEqual(
      Object.keys(faults).map((name) => ({
        name,
        wasFound: !(name in perturbations),
        wasListed: true,
        found: [],
        isListed: false,
      })),
    );
  });
});
