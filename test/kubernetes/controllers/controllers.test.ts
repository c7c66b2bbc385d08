import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';

import { equalJson, type JsonMap } from '../../../src/api/formats/json.ts';
import { eventually } from '../../e2e/live-cluster.ts';
import { requires } from '../../requirements.ts';
import { shareOf } from '../../thorough.ts';
import { pictureOf } from './snapshot.ts';
import { Stage, type Step } from './control-plane.ts';

const text = readFileSync(new URL('stories.yaml', import.meta.url), 'utf8');
const stories = parse(text, { merge: true, maxAliasCount: -1 }) as Readonly<Record<string, readonly Step[]>>;

/** The kinds that controllers create, which are compared in addition to those that a scenario applies. */
const dependentTypes = [
  { apiVersion: 'v1', kind: 'Pod' },
  { apiVersion: 'v1', kind: 'PersistentVolumeClaim' },
  { apiVersion: 'v1', kind: 'Endpoints' },
  { apiVersion: 'apps/v1', kind: 'ReplicaSet' },
  { apiVersion: 'apps/v1', kind: 'ControllerRevision' },
  { apiVersion: 'discovery.k8s.io/v1', kind: 'EndpointSlice' },
];

const lookMillis = 300;
/** The stable period must exceed the second for which the upstream Job controller batches events. */
const quietLooks = 5;
const looksMax = 200;

describe('kube-controller-manager and drydock produce the same objects', requires('kubernetes'), () => {
  let stages: readonly Stage[] = [];
  const onBoth = <T>(work: (stage: Stage) => Promise<T>): Promise<T[]> => Promise.all(stages.map(work));

  beforeAll(async () => {
    stages = await Promise.all([Stage.open('kubernetes'), Stage.open('drydock')]);
    const accounts = { apiVersion: 'v1', kind: 'ServiceAccount' };
    await onBoth((stage) =>
      eventually('controllers run', 60_000, async () => (await stage.list(accounts, 'default')).length > 0),
    );
  }, 120_000);

  afterAll(() => onBoth((stage) => stage.close()));

  /** Returns snapshots of both control planes once they are equal and stable, or after the last poll. */
  async function settled(
    types: readonly JsonMap[],
    namespace: string,
  ): Promise<readonly (readonly string[])[]> {
    let pictures: readonly (readonly string[])[] = [];
    for (let look = 0, quiet = 0; look < looksMax && quiet < quietLooks; look++) {
      await sleep(lookMillis);
      const [before] = pictures;
      pictures = await onBoth(async (stage) => {
        await stage.tendPods(namespace);
        return pictureOf((await Promise.all(types.map((type) => stage.list(type, namespace)))).flat());
      });
      quiet = pictures.every((picture) => equalJson(picture, before)) ? quiet + 1 : 0;
    }
    return pictures;
  }

  it.concurrent.each(shareOf(Object.entries(stories), 3))(
    '%s',
    { timeout: 300_000 },
    async (namespace, steps) => {
      const named: readonly JsonMap[] = [
        ...dependentTypes,
        ...steps.flatMap((step) => ('apply' in step ? [step.apply] : [])),
      ];
      const types = [...new Map(named.map((type) => [type['kind'], type])).values()];
      await onBoth((stage) => stage.begin(namespace));
      for (const [index, step] of steps.entries()) {
        await onBoth((stage) => stage.play(step, namespace));
        const [real, ours] = await settled(types, namespace);
        expect(ours, `after step ${index + 1}`).toEqual(real);
      }
    },
  );
});
