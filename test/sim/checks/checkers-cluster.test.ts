import { describe, expect, it } from 'vitest';

import { ApiConsistent } from '../../../sim/checks/checkers/api-consistent.ts';
import { CachesForward } from '../../../sim/checks/checkers/caches-forward.ts';
import { ClaimsStayBound } from '../../../sim/checks/checkers/claims-stay-bound.ts';
import { NoLostUpdate } from '../../../sim/checks/checkers/no-lost-update.ts';
import { NoOvercommit } from '../../../sim/checks/checkers/no-overcommit.ts';
import { QuotaEnforced } from '../../../sim/checks/checkers/quota-enforced.ts';
import { observeApiClient } from '../../../sim/cluster/cluster-observations.ts';
import { ObservationBus, type Checker } from '../../../sim/cluster/observations.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { Node } from '../../../src/api/types/node.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { ApiClient, ResourceClient } from '../../../src/client/api-client.ts';
import { pods } from '../../../src/client/resources.ts';
import { firstViolation, type Fact } from './checker-facts.ts';

function changed(object: ApiObject, at = 1, change: 'ADDED' | 'MODIFIED' | 'DELETED' = 'MODIFIED'): Fact {
  return { type: 'object-changed', change, object, revision: at };
}
function metadata(name: string, version = '1'): Pod['metadata'] {
  return { name, namespace: 'default', uid: name, resourceVersion: version, creationTimestamp: '' };
}
function pod(name: string, cpu: string, nodeName?: string, phase?: 'Running' | 'Succeeded'): Pod {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: metadata(name),
    spec: {
      containers: [{ name: 'c', image: 'i', resources: { requests: { cpu } } }],
      ...(nodeName === undefined ? {} : { nodeName }),
    },
    ...(phase === undefined ? {} : { status: { phase } }),
  };
}

describe('no-overcommit', () => {
  const node: Node = {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name: 'n', uid: 'n', resourceVersion: '1', creationTimestamp: '' },
    spec: {},
    status: { allocatable: { cpu: '1', memory: '1Gi', pods: '3' } },
  };
  const check = (...facts: Fact[]): string | undefined =>
    firstViolation(new NoOvercommit(), [changed(node), ...facts]);

  it('reports pods whose requests exceed their node', () => {
    expect(check(changed(pod('a', '500m', 'n')), changed(pod('b', '500m', 'n')))).toBeUndefined();
    expect(
      check(changed(pod('a', '500m', 'n')), changed(pod('b', '501m')), changed(pod('b', '501m', 'n'))),
    ).toBe('default/b was bound to n, whose 2 pods then request 1.001 of cpu, but only 1 is allocatable');
    const four = ['a', 'b', 'c', 'd'].map((name) => changed(pod(name, '1m', 'n')));
    expect(check(...four)).toContain('whose 4 pods then request 4 of pods, but only 3 is allocatable');
  });

  it('ignores terminal and deleted pods', () => {
    const big = pod('a', '1', 'n');
    expect(
      check(changed(big), changed(pod('a', '1', 'n', 'Succeeded')), changed(pod('b', '1', 'n'))),
    ).toBeUndefined();
    expect(check(changed(big), changed(big, 2, 'DELETED'), changed(pod('b', '1', 'n')))).toBeUndefined();
  });
});

describe('caches-forward', () => {
  const moved = (resourceVersion: number, relisted = false): Fact => ({
    type: 'cache-moved',
    cache: 'agent-1 pods',
    resourceVersion,
    relisted,
  });

  it('requires a list to include the changes from before its request', () => {
    const listed = (listedAtMillis: number): Fact => ({
      type: 'cache-moved',
      cache: 'agent-1 pods',
      resourceVersion: 4,
      relisted: true,
      listedAtMillis,
    });
    const check = (millis: number) =>
      firstViolation(new CachesForward(), [10, changed(pod('p', '1'), 5), 30, listed(millis)]);
    expect(check(5)).toBeUndefined();
    expect(check(20)).toContain('it has version 4, but revision 5 was stored before the list was requested');
  });

  it('allows a cache to go back in time only with a relist', () => {
    expect(
      firstViolation(new CachesForward(), [moved(5, true), moved(6), moved(6), moved(3, true), moved(4)]),
    ).toBeUndefined();
    expect(firstViolation(new CachesForward(), [moved(5, true), 20, moved(6), moved(4)])).toBe(
      'the cache of agent-1 pods went back in time without a relist: it received version 4, but had been at 6 since 20 ms',
    );
  });
});

describe('observeApiClient', () => {
  const written = (version: string): Pod => ({ ...pod('p', '1'), metadata: metadata('p', version) });
  async function* events(): AsyncGenerator<{ type: 'MODIFIED'; object: Pod }> {
    for (const version of ['8', '9']) {
      await Promise.resolve();
      yield { type: 'MODIFIED', object: written(version) };
    }
  }
  const resource: Partial<ResourceClient<Pod>> = {
    list: () =>
      Promise.resolve({ apiVersion: 'v1', kind: 'PodList', metadata: { resourceVersion: '7' }, items: [] }),
    watch: () => events(),
  };
  const client = { resource: () => resource } as unknown as ApiClient;

  it('reports cache updates, and passes results through', async () => {
    const seen: Fact[] = [];
    const all: Checker = {
      name: 'all',
      observe: ({ atMillis, ...fact }) => {
        expect(atMillis).toBe(3);
        seen.push(fact as Fact);
        return undefined;
      },
      finish: () => undefined,
    };
    const bus = new ObservationBus(() => 3, [all]);
    const observed = observeApiClient(client, bus, {
      host: 'server-1',
      component: 'manager',
    });
    const list = await observed.resource(pods).list({ namespace: 'default' });
    expect(list.metadata.resourceVersion).toBe('7');
    const got: string[] = [];
    for await (const { object } of observed
      .resource(pods)
      .watch({ namespace: 'default', resourceVersion: '7' })) {
      got.push(object.metadata.resourceVersion);
    }
    expect(got).toEqual(['8', '9']);
    const cache = 'server-1 manager pods (default)';
    const informer = { host: 'server-1', component: 'manager', resource: 'pods' };
    expect(seen).toEqual([
      { type: 'cache-moved', cache, informer, resourceVersion: 7, relisted: true, listedAtMillis: 3 },
      { type: 'cache-moved', cache, informer, resourceVersion: 8, relisted: false },
      { type: 'cache-moved', cache, informer, resourceVersion: 9, relisted: false },
    ]);
  });
});

/** Returns a ConfigMap change at revision `at`. */
function map(
  name: string,
  at: number,
  count?: string,
  change: 'ADDED' | 'MODIFIED' | 'DELETED' = 'ADDED',
): Fact {
  const data = count === undefined ? {} : { data: { count } };
  return changed(
    { apiVersion: 'v1', kind: 'ConfigMap', metadata: metadata(name), ...data } as ApiObject,
    at,
    change,
  );
}

describe('api-consistent', () => {
  const seen = (
    how: 'list' | 'watch',
    revision: number,
    objects: Readonly<Record<string, number>>,
  ): Fact => ({
    type: 'api-seen',
    client: 'reader',
    how,
    namespace: 'default',
    revision,
    objects: new Map(Object.entries(objects)),
  });
  const asked = (atLeast?: number): Fact => ({ type: 'api-list-started', client: 'reader', atLeast });
  const wrote = (revision: number): Fact => ({ type: 'api-wrote', client: 'writer', revision });
  const history = [map('a', 5), map('b', 6), map('a', 7, undefined, 'DELETED'), map('b', 8)];
  const check = (...facts: Fact[]): string | undefined =>
    firstViolation(new ApiConsistent(), [...history, ...facts]);

  it('requires lists and watches to match the store exactly', () => {
    expect(check(asked(), seen('list', 6, { a: 5, b: 6 }), seen('watch', 8, { b: 8 }))).toBeUndefined();
    expect(check(asked(), seen('list', 8, { b: 6 }))).toBe(
      'the list of reader at revision 8 shows version 6 of b, where the store had version 8',
    );
    expect(check(seen('watch', 7, { a: 5, b: 6 }))).toContain(
      'shows version 5 of a, where the store had nothing',
    );
    expect(check(seen('list', 8, { b: 8, c: 1 }))).toContain('contains an object that was never written');
  });

  it('requires a list to be as new as requested', () => {
    const old = seen('list', 6, { a: 5, b: 6 });
    expect(check(wrote(8), asked(), old)).toContain('is older than the required revision 8');
    expect(check(asked(), wrote(8), old)).toBeUndefined();
    expect(check(wrote(8), asked(6), old)).toBeUndefined();
    expect(check(asked(7), old)).toContain('is older than the required revision 7');
  });
});

describe('no-lost-update', () => {
  it('requires each update to increment the counter by one', () => {
    const check = (...facts: Fact[]): string | undefined => firstViolation(new NoLostUpdate(), facts);
    expect(
      check(map('c', 1, '1'), map('c', 2, '2'), map('c', 3, '2', 'DELETED'), map('c', 4, '1')),
    ).toBeUndefined();
    expect(check(map('c', 1, '1'), map('c', 2, '2'), map('c', 3, '2'))).toContain(
      'went from 2 to 2 at revision 3',
    );
  });
});

describe('quota-enforced', () => {
  it('reports an exceeded quota once the quota has had time to propagate', () => {
    const spec = { hard: { 'count/configmaps': '1' } };
    const quota = changed({
      apiVersion: 'v1',
      kind: 'ResourceQuota',
      metadata: metadata('q'),
      spec,
    } as ApiObject);
    const two = [map('a', 2), map('b', 3)];
    expect(firstViolation(new QuotaEnforced(), [quota, ...two])).toBeUndefined();
    expect(firstViolation(new QuotaEnforced(), [quota, 6000, ...two])).toBe(
      'ConfigMap default/b at revision 3 raises count/configmaps to 2, but quota q allows 1',
    );
  });
});

describe('claims-stay-bound', () => {
  const claim = (name: string, volumeName?: string): ApiObject =>
    ({
      kind: 'PersistentVolumeClaim',
      metadata: { ...metadata(name), annotations: { 'pv.kubernetes.io/bind-completed': 'yes' } },
      spec: { volumeName },
    }) as unknown as ApiObject;
  const volume = (name: string): ApiObject =>
    ({ kind: 'PersistentVolume', metadata: metadata(name), spec: {} }) as unknown as ApiObject;
  const check = (...facts: Fact[]): string | undefined => firstViolation(new ClaimsStayBound(), facts);

  it('reports a volume that is deleted, scrubbed or rebound while its claim exists', () => {
    const had = [changed(claim('a')), changed(claim('a', 'v'))];
    expect(
      check(...had, changed(claim('a'), 1, 'DELETED'), changed(volume('v'), 1, 'DELETED')),
    ).toBeUndefined();
    expect(check(...had, changed(volume('v'), 1, 'DELETED'))).toBe('v was deleted while bound to default/a');
    const ownerReferences = [{ apiVersion: 'v1', kind: 'PersistentVolume', name: 'v', uid: 'v' }];
    const cleaner = { ...pod('rm', '1'), metadata: { ...metadata('rm'), ownerReferences } };
    expect(check(...had, changed(cleaner))).toBe('v is being scrubbed by rm while bound to default/a');
    expect(check(...had, changed(claim('b', 'v')))).toBe(
      'default/b was bound to v, which is already bound to default/a',
    );
    expect(check(...had, changed(claim('a', 'w')))).toBe('default/a was bound to v and is now bound to w');
  });
});
