import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';

import { equalJson, type JsonMap } from '../../../src/api/formats/json.ts';
import { eventually } from '../../e2e/live-cluster.ts';
import { requires } from '../../requirements.ts';
import { shareOf } from '../../thorough.ts';
import { snapshotObjects } from './snapshot.ts';
import { ControlPlane, type Step } from './control-plane.ts';

const text = readFileSync(new URL('scenarios.yaml', import.meta.url), 'utf8');
const scenarios = parse(text, { merge: true, maxAliasCount: -1 }) as Readonly<
  Record<string, readonly Step[]>
>;

/** The kinds that controllers create, which are compared in addition to those that a scenario applies. */
const dependentTypes = [
  { apiVersion: 'v1', kind: 'Pod' },
  { apiVersion: 'v1', kind: 'PersistentVolumeClaim' },
  { apiVersion: 'v1', kind: 'Endpoints' },
  { apiVersion: 'apps/v1', kind: 'ReplicaSet' },
  { apiVersion: 'apps/v1', kind: 'ControllerRevision' },
  { apiVersion: 'discovery.k8s.io/v1', kind: 'EndpointSlice' },
];

const pollMillis = 300;
/** The stable period must exceed the second for which the upstream Job controller batches events. */
const stablePolls = 5;
const pollsMax = 200;

describe('kube-controller-manager and drydock produce the same objects', requires('kubernetes'), () => {
  let controlPlanes: readonly ControlPlane[] = [];
  const onBoth = <T>(work: (controlPlane: ControlPlane) => Promise<T>): Promise<T[]> =>
    Promise.all(controlPlanes.map(work));

  beforeAll(async () => {
    controlPlanes = await Promise.all([ControlPlane.open('kubernetes'), ControlPlane.open('drydock')]);
    const accounts = { apiVersion: 'v1', kind: 'ServiceAccount' };
    await onBoth((controlPlane) =>
      eventually(
        'controllers run',
        60_000,
        async () => (await controlPlane.list(accounts, 'default')).length > 0,
      ),
    );
  }, 120_000);

  afterAll(() => onBoth((controlPlane) => controlPlane.close()));

  /** Returns snapshots of both control planes once they are equal and stable, or after the last poll. */
  async function waitUntilSettled(
    types: readonly JsonMap[],
    namespace: string,
  ): Promise<readonly (readonly string[])[]> {
    let snapshots: readonly (readonly string[])[] = [];
    for (let poll = 0, stable = 0; poll < pollsMax && stable < stablePolls; poll++) {
      await sleep(pollMillis);
      const [before] = snapshots;
      snapshots = await onBoth(async (controlPlane) => {
        await controlPlane.syncPods(namespace);
        return snapshotObjects(
          (await Promise.all(types.map((type) => controlPlane.list(type, namespace)))).flat(),
        );
      });
      stable = snapshots.every((snapshot) => equalJson(snapshot, before)) ? stable + 1 : 0;
    }
    return snapshots;
  }

  it.concurrent.each(shareOf(Object.entries(scenarios), 3))(
    '%s',
    { timeout: 300_000 },
    async (namespace, steps) => {
      const named: readonly JsonMap[] = [
        ...dependentTypes,
        ...steps.flatMap((step) => ('apply' in step ? [step.apply] : [])),
      ];
      const types = [...new Map(named.map((type) => [type['kind'], type])).values()];
      await onBoth((controlPlane) => controlPlane.createNamespace(namespace));
      for (const [index, step] of steps.entries()) {
        await onBoth((controlPlane) => controlPlane.runStep(step, namespace));
        const [real, ours] = await waitUntilSettled(types, namespace);
        expect(ours, `after step ${index + 1}`).toEqual(real);
      }
    },
  );
});
