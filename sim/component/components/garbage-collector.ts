import type { ApiObject, OwnerReference } from '../../../src/api/types/meta.ts';
import type { ResourceRef } from '../../../src/client/api-client.ts';
import { keyOf } from '../../../src/client/informer.ts';
import { clusterRoles, configMaps, controllerRevisions } from '../../../src/client/resources.ts';
import { garbageCollector } from '../../../src/controllers/housekeeping/garbage-collector.ts';
import { clockErrorMillis } from '../reconcilers/decisions.ts';
import { holdFinalizer, type Operation } from '../reconcilers/population.ts';
import { defineReconciler, isTerminating } from '../reconcilers/reconciler.ts';
import { discoveryOutage, planDiscoveryOutage } from '../stand-ins/discovery-outage.ts';
import { widgets } from '../stand-ins/widgets.ts';
import { countSchema, durationSchema, flagSchema, keysSchema } from '../value-schemas.ts';

const refs: readonly ResourceRef<ApiObject>[] = [configMaps, controllerRevisions, clusterRoles, widgets];
const syncMillisMax = 30_000;

export const garbageCollectorComponent = defineReconciler({
  name: 'garbage-collector',
  durationsMillis: [10_000, 60_000, 200_000],
  writes: refs,
  calls: ['paths'],
  actions: {
    own: keysSchema({ owner: countSchema, dependent: countSchema, blocks: flagSchema }),
    'discovery-outage': durationSchema,
  },
  users(random, plan) {
    const deletions = (['Background', 'Foreground', 'Orphan'] as const).map((propagationPolicy) => ({
      propagationPolicy,
    }));
    const draft = () => ({
      metadata: {
        finalizers: random.chance(0.15)
          ? [random.pick([holdFinalizer, holdFinalizer, 'orphan', 'foregroundDeletion'])]
          : null,
      },
      data: {},
    });
    const own: Operation = (at) =>
      plan.add(at, 'own', {
        owner: random.integer(60),
        dependent: random.integer(60),
        blocks: random.chance(0.7),
      });
    for (let left = 4; left > 0; left--) own(plan.magnitude(1, 100));
    return [
      ...refs.map((ref) => ({ ref, names: ['a', 'b'], draft, deletions, edits: ['metadata'] })),
      own,
      own,
      own,
      own,
      planDiscoveryOutage(plan),
      (at) => plan.patch(at, configMaps, random.integer(2), { metadata: { ownerReferences: null } }),
    ];
  },
  setUp(run, decisions) {
    const { api } = run;

    const all = () => refs.flatMap((ref) => api.list(ref));
    const waited = new Set<string>();
    const isLive = ({ uid }: OwnerReference): boolean =>
      !waited.has(uid) && all().some(({ metadata }) => metadata.uid === uid);
    const orphaned = new Set<string>();
    for (const ref of refs) {
      run.onChange(ref, ({ object }) => {
        if (waitsFor(object, 'foregroundDeletion')) waited.add(object.metadata.uid);
        if (waitsFor(object, 'orphan')) orphaned.add(object.metadata.uid);
      });
      decisions.rule('keeps-owned-objects', ref, ({ before, object }, { call }) => {
        const live = ownersOf(before!).filter(isLive);
        if (call.verb === 'delete') return live.length === 0 && ownersOf(object).length > 0;
        return live.every(({ uid }) => orphaned.has(uid) || ownersOf(object).some((one) => one.uid === uid));
      });
      decisions.rule('finalizes-dependents-first', ref, ({ before, object }, { call, views }) => {
        const removed = before!.metadata.finalizers?.find(
          (name) => !object.metadata.finalizers?.includes(name),
        );
        if (removed === undefined || call.verb === 'delete') return undefined;
        const mayBeUnsynced =
          call.sentAtMillis - call.instance.startedAtMillis > syncMillisMax - clockErrorMillis;
        const isSynced = call.instance.calls.some(
          ({ target, verb }) => target === 'configmaps' && verb === 'watch',
        );
        const isKnown = (one: ApiObject): boolean =>
          views.every(
            (view) =>
              view.find(configMaps, keyOf(one))?.metadata.resourceVersion === one.metadata.resourceVersion,
          );
        const known = api.list(configMaps).filter(isKnown);
        return (
          removed !== holdFinalizer &&
          (isSynced || mayBeUnsynced) &&
          !isReferenced(object, known, removed !== 'orphan')
        );
      });
    }
    const own = (step: { owner: number; dependent: number; blocks: boolean }): void => {
      const [owner, dependent] = [step.owner, step.dependent].map((index) => all()[index % all().length]);
      if (
        !owner ||
        !dependent ||
        owner === dependent ||
        (owner.metadata.namespace && !dependent.metadata.namespace)
      )
        return;
      const {
        apiVersion,
        kind,
        metadata: { name, uid },
      } = owner;
      const others = ownersOf(dependent).filter((one) => one.uid !== uid);
      const ownerReferences = [...others, { apiVersion, kind, name, uid, blockOwnerDeletion: step.blocks }];
      api.patch(
        refs.find((ref) => ref.kind === dependent.kind)!,
        keyOf(dependent),
        { metadata: { ownerReferences } },
      );
    };
    return {
      controllers: [garbageCollector],
      actions: { own, ...discoveryOutage(run, refs).actions },
      settled(expect) {
        const present = all().filter((one) => !waitsFor(one, 'foregroundDeletion'));
        const isLost = ({ uid }: OwnerReference) => !present.some(({ metadata }) => metadata.uid === uid);
        for (const one of all()) {
          if (!isTerminating(one)) expect(one, 'a lost owner', ownersOf(one).find(isLost), undefined);
          expect(one, 'orphaning', waitsFor(one, 'orphan'), false);
          if (waitsFor(one, 'foregroundDeletion'))
            expect(one, 'blocked', isReferenced(one, all(), true), true);
        }
      },
    };
  },
});

function ownersOf({ metadata }: ApiObject): readonly OwnerReference[] {
  return metadata.ownerReferences ?? [];
}

function waitsFor(object: ApiObject, finalizer: string): boolean {
  return isTerminating(object) && (object.metadata.finalizers ?? []).includes(finalizer);
}

function isReferenced(
  { metadata }: ApiObject,
  dependents: readonly ApiObject[],
  onlyBlocking: boolean,
): boolean {
  return dependents
    .flatMap(ownersOf)
    .some((one) => one.uid === metadata.uid && (one.blockOwnerDeletion || !onlyBlocking));
}
