import { equalJson } from '../../api/formats/json.ts';
import { isApiError } from '../../api/meta/status.ts';
import type { NewObject, OwnerReference } from '../../api/types/meta.ts';
import type { Pod, PodTemplateSpec } from '../../api/types/pod.ts';
import type { StatefulSet } from '../../api/types/apps.ts';
import type { PersistentVolumeClaim } from '../../api/types/storage.ts';
import type { ResourceClient } from '../../client/api-client.ts';
import { keyOf, type Indexer, type ObjectKey } from '../../client/informer.ts';
import { persistentVolumeClaims, pods as podResource, statefulSets } from '../../client/resources.ts';
import type { WorkQueue } from '../../client/work-queue.ts';
import type { Controller, ControllerContext } from '../controller.ts';
import { Dependents } from '../dependents.ts';
import { controllerOf } from '../ownership.ts';
import { PodControl, podFromTemplate } from '../pod-control.ts';
import { nextAvailabilityMillis } from './replicaset-decision.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { isSameStatus, writeStatus } from '../status.ts';
import { enqueueFrom } from '../triggers.ts';
import {
  claimOwners,
  calculateStatus,
  keepsOldTemplate,
  nextSteps,
  ordinalOf,
} from './statefulset-decision.ts';
import { revisionLabel } from './template-hash.ts';
import { templateOf, TemplateHistory, type Templates } from './template-history.ts';

const workers = 5;
/** Delay before rechecking whether an old claim has been deleted. */
const claimRecheckMillis = 1000;

/** Maintains pods with stable names, and claims that persist when a pod is recreated. */
export const statefulSet: Controller = reconcilingController(
  'statefulset-controller',
  workers,
  (context, queue) => {
    const reconciler = new StatefulSetReconciler(context, queue);
    return (key) => reconciler.reconcile(key);
  },
);

class StatefulSetReconciler {
  readonly #context: ControllerContext;
  readonly #queue: WorkQueue;
  readonly #sets: ResourceClient<StatefulSet>;
  readonly #claimClient: ResourceClient<PersistentVolumeClaim>;
  readonly #claims: Indexer<PersistentVolumeClaim>;
  readonly #history: TemplateHistory<StatefulSet>;
  readonly #pods: Dependents<StatefulSet, Pod>;
  readonly #podControl: PodControl;

  constructor(context: ControllerContext, queue: WorkQueue) {
    this.#context = context;
    this.#queue = queue;
    this.#sets = context.client.resource(statefulSets);
    this.#claimClient = context.client.resource(persistentVolumeClaims);
    this.#history = new TemplateHistory(context, queue, statefulSets, 'controller.kubernetes.io/hash');
    this.#pods = new Dependents(context, queue, {
      owners: statefulSets,
      dependents: podResource,
      selectorOf: ({ spec }) => spec.selector,
    });
    this.#podControl = new PodControl(context, queue, this.#pods.expectations);
    // A claim may have to be created again, or reach the cache with the owners of an earlier retention policy.
    this.#claims = enqueueFrom(context.informers.get(persistentVolumeClaims), queue, ({ metadata }) =>
      this.#pods.owners
        .inNamespace(metadata.namespace ?? '')
        .filter((set) => metadata.name.includes(`-${set.metadata.name}-`))
        .map(keyOf),
    );
  }

  async reconcile(key: ObjectKey): Promise<void> {
    const set = this.#pods.owners.get(key);
    if (set === undefined || set.metadata.deletionTimestamp !== undefined) return;
    // Check expectations before reading the cache, so that an event in between is not missed.
    const expectationsSatisfied = this.#pods.expectationsSatisfied(key);
    const templates = await this.#history.sync(set);
    const pods = await this.#pods.claim(set, (pod) => ordinalOf(set, pod) !== undefined);
    const nowMillis = this.#context.platform.clock.wallMillis();
    const updateRevision = templates.update.metadata.name;
    const currentRevision = currentRevisionOf(set, templates);
    try {
      if (expectationsSatisfied) await this.#syncPods(key, set, pods, templates, nowMillis);
    } finally {
      // These steps also run if a pod cannot be created, for example while a namesake terminates.
      await writeStatus(this.#sets, set, (current) => {
        // These values carry over from the previous status, so a stale copy must not restore older ones.
        const revisions = {
          currentRevision: currentRevisionOf(current, templates),
          updateRevision,
          collisionCount: Math.max(templates.collisionCount, current.status?.collisionCount ?? 0),
        };
        const status = { ...current.status, ...calculateStatus(set, pods, revisions, nowMillis) };
        return isSameStatus(current.status ?? {}, status) ? undefined : { ...current, status };
      });
      const inUse = pods.flatMap((pod) => pod.metadata.labels?.[revisionLabel] ?? []);
      await this.#history.prune(set, templates, new Set([currentRevision, updateRevision, ...inUse]));
      const waitMillis = nextAvailabilityMillis(set, pods, nowMillis);
      if (waitMillis !== undefined) this.#queue.addAfter(key, waitMillis);
    }
  }

  async #syncPods(
    key: ObjectKey,
    set: StatefulSet,
    pods: readonly Pod[],
    templates: Templates,
    nowMillis: number,
  ): Promise<void> {
    for (const pod of pods) await this.#syncClaimOwners(set, pod);
    const { create, remove } = nextSteps(set, pods, templates.update.metadata.name, nowMillis);
    if (remove.length > 0) await this.#podControl.delete(set, remove);
    try {
      const newPods: NewObject<Pod>[] = [];
      for (const ordinal of create) {
        if (await this.#createClaims(set, ordinal))
          newPods.push(newPod(set, ordinal, templates, currentRevisionOf(set, templates)));
        else this.#queue.addAfter(key, claimRecheckMillis);
      }
      if (newPods.length > 0) await this.#podControl.create(set, newPods);
    } finally {
      // A pod that cannot be created must not keep the others waiting for their claims.
      for (const pod of pods) {
        if (!this.#lacksClaim(set, pod)) continue;
        await this.#createClaims(set, ordinalOf(set, pod)!);
        // A claim that the cache has not seen can be deleted without an event.
        this.#queue.addAfter(key, claimRecheckMillis);
      }
    }
  }

  /** Reports whether a wanted pod waits for a missing claim. Claims are not protected until their pod is scheduled. */
  #lacksClaim(set: StatefulSet, pod: Pod): boolean {
    const { name, namespace = '', deletionTimestamp } = pod.metadata;
    if (pod.status?.phase !== 'Pending' || deletionTimestamp !== undefined) return false;
    const { replicas = 1, ordinals, volumeClaimTemplates = [] } = set.spec;
    const index = ordinalOf(set, pod)! - (ordinals?.start ?? 0);
    if (index < 0 || index >= replicas) return false;
    return volumeClaimTemplates.some(
      ({ metadata }) => this.#claims.get(`${namespace}/${metadata.name}-${name}`) === undefined,
    );
  }

  /**
   * Creates the pod's missing claims and reuses existing ones. Returns false if the pod must wait for one to
   * be deleted.
   */
  async #createClaims(set: StatefulSet, ordinal: number): Promise<boolean> {
    const { namespace = '' } = set.metadata;
    const podName = `${set.metadata.name}-${ordinal}`;
    for (const { metadata, spec } of claimTemplatesOf(set)) {
      const name = `${metadata.name}-${podName}`;
      const labels = { ...metadata.labels, ...set.spec.selector.matchLabels };
      const claimMetadata = {
        name,
        namespace,
        labels,
        annotations: metadata.annotations ?? {},
        ownerReferences: claimOwners(set),
      };
      // Get before create, because an exhausted quota rejects a create even if the claim exists.
      try {
        const claim = await this.#claimClient.get(name, namespace);
        if (claim.metadata.deletionTimestamp !== undefined || controllerOf(claim)?.name === podName)
          return false;
      } catch (error) {
        if (!isApiError(error, 'NotFound')) throw error;
        const claim = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: claimMetadata, spec };
        try {
          await this.#claimClient.create(claim);
        } catch (cause) {
          if (isApiError(cause, 'Forbidden'))
            this.#context.recorder.record(set, 'Warning', 'FailedCreate', `Error creating: ${cause.message}`);
          throw cause;
        }
      }
    }
    return true;
  }

  /**
   * Sets the owners of the pod's claims according to the retention policy. The garbage collector deletes
   * them.
   */
  async #syncClaimOwners(set: StatefulSet, pod: Pod): Promise<void> {
    const isOurs = ({ uid }: OwnerReference): boolean => uid === set.metadata.uid || uid === pod.metadata.uid;
    for (const { metadata } of claimTemplatesOf(set)) {
      const claim = this.#claims.get(`${set.metadata.namespace ?? ''}/${metadata.name}-${pod.metadata.name}`);
      if (claim === undefined) continue;
      const { ownerReferences: before = [] } = claim.metadata;
      const others = before.filter((owner) => !isOurs(owner));
      // A claim with another controller is left to that controller.
      const desiredOwners = others.some(({ controller }) => controller === true) ? [] : claimOwners(set, pod);
      if (equalJson(before.filter(isOurs), desiredOwners)) continue;
      await this.#claimClient.update({
        ...claim,
        metadata: { ...claim.metadata, ownerReferences: [...others, ...desiredOwners] },
      });
    }
  }
}

/** Validation accepts several claim templates with one name. The last one applies, as in Kubernetes. */
function claimTemplatesOf({ spec: { volumeClaimTemplates = [] } }: StatefulSet) {
  return [...new Map(volumeClaimTemplates.map((one) => [one.metadata.name, one])).values()];
}

/** Returns the name of the revision that the set's pods had before the update. */
function currentRevisionOf({ status }: StatefulSet, { all, update }: Templates): string {
  return (all.find(({ metadata }) => metadata.name === status?.currentRevision) ?? update).metadata.name;
}

/** Returns the pod for an ordinal, with its stable name, host name and volumes. */
function newPod(
  set: StatefulSet,
  ordinal: number,
  { all, update }: Templates,
  currentRevision: string,
): NewObject<Pod> {
  const current = all.find(({ metadata }) => metadata.name === currentRevision);
  const revision = current !== undefined && keepsOldTemplate(set, ordinal) ? current : update;
  const template: PodTemplateSpec =
    (revision === update ? undefined : templateOf(revision)) ?? set.spec.template;
  const name = `${set.metadata.name}-${ordinal}`;
  const labels = {
    ...template.metadata?.labels,
    [revisionLabel]: revision.metadata.name,
    'statefulset.kubernetes.io/pod-name': name,
    'apps.kubernetes.io/pod-index': `${ordinal}`,
  };
  const pod = podFromTemplate(set, template, { name, generateName: `${set.metadata.name}-`, labels });
  const claims = claimTemplatesOf(set).map(({ metadata }) => ({
    name: metadata.name,
    persistentVolumeClaim: { claimName: `${metadata.name}-${name}` },
  }));
  const claimed = new Set(claims.map((claim) => claim.name));
  const volumes = [...claims, ...(pod.spec.volumes ?? []).filter((volume) => !claimed.has(volume.name))];
  const { serviceName } = set.spec;
  return {
    ...pod,
    spec: {
      ...pod.spec,
      hostname: name,
      ...(serviceName !== undefined && serviceName !== '' && { subdomain: serviceName }),
      ...(volumes.length > 0 && { volumes }),
    },
  };
}
