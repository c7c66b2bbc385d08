import { afterEach, describe, expect, it } from 'vitest';

import { widgetDefinition, widgets } from '../../../sim/swarm/component/stand-ins/widgets.ts';
import { formatTime } from '../../../src/api/formats/time.ts';
import type { ApiObject, ObjectMeta, OwnerReference } from '../../../src/api/types/meta.ts';
import { garbageCollector } from '../../../src/controllers/housekeeping/garbage-collector.ts';
import { failure } from '../../client/fake-api-server.ts';
import { meta } from '../builders.ts';
import { ControllerHarness } from '../controller-harness.ts';

let lab: ControllerHarness;
afterEach(() => lab.stop());

function put(apiVersion: string, kind: string, name: string, more: Partial<ObjectMeta> = {}): ApiObject {
  const root = apiVersion.includes('/') ? `/apis/${apiVersion}` : `/api/${apiVersion}`;
  const metadata = meta(name, more);
  return lab.server.put(`${root}/${kind.toLowerCase()}s`, { apiVersion, kind, metadata });
}

const ownedBy = ({ apiVersion, kind, metadata }: ApiObject): { ownerReferences: OwnerReference[] } => ({
  ownerReferences: [
    { apiVersion, kind, name: metadata.name, uid: metadata.uid, controller: true, blockOwnerDeletion: true },
  ],
});

const remainingNames = (): string[] =>
  ['/apis/apps/v1/deployments', '/apis/apps/v1/replicasets', '/api/v1/pods', '/api/v1/configmaps']
    .flatMap((collection) => lab.server.objects(collection))
    .map(({ metadata }) => metadata.name);

it('deletes the dependents of a deleted owner, of any kind', async () => {
  lab = new ControllerHarness(garbageCollector);
  const owner = put('apps/v1', 'Deployment', 'web');
  put('v1', 'ConfigMap', 'settings', ownedBy(owner));
  put(
    'v1',
    'ConfigMap',
    'of-a-namesake',
    ownedBy({ ...owner, metadata: { ...owner.metadata, uid: 'other' } }),
  );
  put('v1', 'ConfigMap', 'free');
  await lab.advanceSeconds(3);
  expect(remainingNames()).toEqual(['web', 'free', 'settings']);
  lab.server.remove('/apis/apps/v1/namespaces/default/deployments/web');
  await lab.advanceSeconds(3);
  expect(remainingNames()).toEqual(['free']);
});

it('deletes an owner after all its dependents in foreground deletion', async () => {
  lab = new ControllerHarness(garbageCollector);
  const deployment = put('apps/v1', 'Deployment', 'web');
  const set = put('apps/v1', 'ReplicaSet', 'web-1', ownedBy(deployment));
  put('v1', 'Pod', 'web-1-a', { ...ownedBy(set), finalizers: ['example.com/slow'] });
  await lab.advanceSeconds(2);
  put('apps/v1', 'Deployment', 'web', {
    uid: deployment.metadata.uid,
    deletionTimestamp: '2026-11-23T00:00:00Z',
    finalizers: ['foregroundDeletion'],
  });
  await lab.platform.clock.advance(3000);
  expect(remainingNames()).toEqual(['web', 'web-1', 'web-1-a']);
  lab.server.remove('/api/v1/namespaces/default/pods/web-1-a');
  await lab.platform.clock.advance(3000);
  expect(remainingNames()).toEqual([]);
});

it('orphans the dependents of an owner on request', async () => {
  lab = new ControllerHarness(garbageCollector);
  const owner = put('apps/v1', 'ReplicaSet', 'web');
  put('v1', 'Pod', 'a', ownedBy(owner));
  await lab.advanceSeconds(2);
  put('apps/v1', 'ReplicaSet', 'web', {
    uid: owner.metadata.uid,
    deletionTimestamp: '2026-11-23T00:00:00Z',
    finalizers: ['orphan'],
  });
  await lab.advanceSeconds(3);
  expect(remainingNames()).toEqual(['a']);
  expect(lab.pods()[0]?.metadata.ownerReferences).toEqual([]);
});

describe('an orphaning deletion with a dependent of a custom kind', () => {
  const widgetOwners = () =>
    lab.server.objects('/apis/example.com/v1/widgets').map(({ metadata }) => metadata.ownerReferences);
  const define = () =>
    lab.server.put('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', widgetDefinition);
  const serveWidget = (owner: ApiObject) => {
    lab.server.addResource(widgets);
    put('example.com/v1', 'Widget', 'a', ownedBy(owner));
  };
  const orphan = ({ metadata: { uid } }: ApiObject) => {
    const deletionTimestamp = formatTime(lab.platform.clock.wallMillis());
    put('apps/v1', 'ReplicaSet', 'web', { uid, deletionTimestamp, finalizers: ['orphan'] });
  };
  const failLists = () => {
    lab.server.intercept = ({ path }) =>
      path.includes('/widgets') ? failure(500, 'InternalError', 'conversion failed') : undefined;
  };

  async function start(): Promise<ApiObject> {
    lab = new ControllerHarness(garbageCollector);
    lab.server.addResource({ resource: 'customresourcedefinitions' });
    const owner = put('apps/v1', 'ReplicaSet', 'web');
    await lab.advanceSeconds(2);
    return owner;
  }

  it.each([
    ['has been listed', 3],
    ['has just been defined', 0],
  ])('keeps the dependent if its resource %s', async (_, seconds) => {
    const owner = await start();
    define();
    await lab.platform.clock.advance(10);
    serveWidget(owner);
    await lab.advanceSeconds(seconds);
    orphan(owner);
    await lab.advanceSeconds(4);
    expect(remainingNames()).toEqual([]);
    expect(widgetOwners()).toEqual([[]]);
  });

  it.each([10, 300])('waits for the first list of the resource, which fails for %d s', async (seconds) => {
    const owner = await start();
    failLists();
    define();
    serveWidget(owner);
    await lab.advanceSeconds(3);
    orphan(owner);
    await lab.advanceSeconds(seconds);
    expect(remainingNames()).toEqual(['web']);
    lab.server.intercept = () => undefined;
    await lab.advanceSeconds(Math.min(1.5 * seconds, 90));
    expect(remainingNames()).toEqual([]);
    expect(widgetOwners()).toEqual([[]]);
  });

  it('waits for at most 30 s for a resource that is never served', async () => {
    const owner = await start();
    define();
    await lab.advanceSeconds(1);
    orphan(owner);
    await lab.advanceSeconds(27);
    expect(remainingNames()).toEqual(['web']);
    await lab.advanceSeconds(4);
    expect(remainingNames()).toEqual([]);
  });
});

it('does not treat an owner as absent because of a reference from another namespace', async () => {
  lab = new ControllerHarness(garbageCollector);
  const owner = put('apps/v1', 'Deployment', 'web');
  put('v1', 'ConfigMap', 'copy', { ...ownedBy(owner), namespace: 'other' });
  await lab.advanceSeconds(3);
  put('v1', 'ConfigMap', 'own', ownedBy(owner));
  await lab.advanceSeconds(3);
  expect(remainingNames()).toEqual(['web', 'own']);
});

it('deletes an owner whose dependent has another owner', async () => {
  lab = new ControllerHarness(garbageCollector);
  const owners = ['a', 'b'].map((name) => put('apps/v1', 'Deployment', name));
  put('v1', 'ConfigMap', 'shared', {
    ownerReferences: owners.flatMap((owner) => ownedBy(owner).ownerReferences),
  });
  await lab.advanceSeconds(2);
  const { uid } = owners[0]!.metadata;
  put('apps/v1', 'Deployment', 'a', {
    uid,
    deletionTimestamp: '2026-11-23T00:00:00Z',
    finalizers: ['foregroundDeletion'],
  });
  await lab.advanceSeconds(3);
  expect(remainingNames()).toEqual(['b', 'shared']);
});
