import { equalJson } from '../../api/formats/json.ts';
import { isPodActive, isPodTerminal } from '../../api/pods/state.ts';
import { isApiError } from '../../api/meta/status.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { ResourceClaim, ResourceClaimTemplate } from '../../api/types/devices.ts';
import { keyOf, type Lister, type ObjectKey } from '../../client/informer.ts';
import { pods as podResource, resourceClaims, resourceClaimTemplates } from '../../client/resources.ts';
import type { WorkQueue } from '../../client/work-queue.ts';
import type { Controller, ControllerContext } from '../controller.ts';
import { removeFinalizer } from '../finalizers.ts';
import { controllerOf, controllerReference } from '../ownership.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { writeStatus } from '../status.ts';
import { enqueueFrom, recheckCreation } from '../triggers.ts';

const workers = 10;
const claimNameAnnotation = 'resource.kubernetes.io/pod-claim-name';
/** The allocator sets this finalizer, so that deleting a claim cannot leak its devices. */
const finalizer = 'resource.kubernetes.io/delete-protection';
const nameCharsMax = 253;

/** Creates ResourceClaims from pods' templates, and releases devices that no pod uses any more. */
export const resourceClaim: Controller = reconcilingController(
  'resourceclaim-controller',
  workers,
  (context, queue) => {
    const reconciler = new ClaimReconciler(context, queue);
    return (key) =>
      key.startsWith('pod ') ? reconciler.ensureClaims(key.slice('pod '.length)) : reconciler.release(key);
  },
  'resource-claim-controller',
);

class ClaimReconciler {
  readonly #context: ControllerContext;
  readonly #queue: WorkQueue;
  readonly #pods: Lister<Pod>;
  readonly #claims: Lister<ResourceClaim>;
  readonly #templates: Lister<ResourceClaimTemplate>;

  constructor(context: ControllerContext, queue: WorkQueue) {
    const { informers } = context;
    this.#context = context;
    this.#queue = queue;
    const pods = enqueueFrom(informers.get(podResource), queue, keysOfPod);
    this.#pods = pods;
    // A deleted claim that its pod still needs is created again, and a new one may be missing from the pod's status.
    this.#claims = enqueueFrom(informers.get(resourceClaims), queue, (claim) => [
      keyOf(claim),
      ...pods.indexKeys(keysOfPod, keyOf(claim)).map((key) => `pod ${key}`),
    ]);
    // Pods may be waiting for the template.
    this.#templates = enqueueFrom(informers.get(resourceClaimTemplates), queue, ({ metadata }) =>
      this.#pods.list().flatMap((pod) => {
        const isUser = (pod.spec.resourceClaims ?? []).some(
          (each) => each.resourceClaimTemplateName === metadata.name,
        );
        return isUser && pod.metadata.namespace === metadata.namespace ? [`pod ${keyOf(pod)}`] : [];
      }),
    );
  }

  /** Creates a pod's missing claims, and records their names in its status. */
  async ensureClaims(key: ObjectKey): Promise<void> {
    const pod = this.#pods.get(key);
    if (pod === undefined || !isPodActive(pod)) return;
    const { name, namespace = '', uid } = pod.metadata;
    const statuses: { readonly name: string; readonly resourceClaimName: string }[] = [];
    for (const { name: podClaimName, resourceClaimTemplateName } of pod.spec.resourceClaims ?? []) {
      if (resourceClaimTemplateName === undefined) continue;
      const template = this.#templates.get(`${namespace}/${resourceClaimTemplateName}`);
      const resourceClaimName = claimName(pod, podClaimName);
      if (this.#claims.get(`${namespace}/${resourceClaimName}`) === undefined) {
        if (template === undefined) continue;
        recheckCreation(this.#queue, `pod ${key}`);
        await this.#create(pod, podClaimName, resourceClaimName, template);
      }
      statuses.push({ name: podClaimName, resourceClaimName });
    }
    if (statuses.length === 0 || equalJson(statuses, pod.status?.resourceClaimStatuses)) return;
    const change = { metadata: { uid }, status: { resourceClaimStatuses: statuses } };
    try {
      const options = { type: 'merge', namespace, subresource: 'status' } as const;
      await this.#context.client.resource(podResource).patch(name, change, options);
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
    }
  }

  async #create(
    pod: Pod,
    podClaimName: string,
    name: string,
    { spec }: ResourceClaimTemplate,
  ): Promise<void> {
    const { namespace = '' } = pod.metadata;
    const { labels, annotations } = spec.metadata ?? {};
    const client = this.#context.client.resource(resourceClaims);
    try {
      await client.create({
        apiVersion: 'resource.k8s.io/v1',
        kind: 'ResourceClaim',
        metadata: {
          name,
          namespace,
          ...(labels && { labels }),
          annotations: { ...annotations, [claimNameAnnotation]: podClaimName },
          ownerReferences: [controllerReference(pod)],
        },
        spec: spec.spec,
      });
    } catch (error) {
      if (!isApiError(error, 'AlreadyExists')) throw error;
      // The cache may be stale. If the existing claim belongs to something else, retry until it is gone.
      if (controllerOf(await client.get(name, namespace))?.uid !== pod.metadata.uid) throw error;
    }
  }

  /**
   * Removes finished pods from a claim's reservations. With none left, deallocates it and deletes it if a pod
   * owns it.
   */
  async release(key: ObjectKey): Promise<void> {
    const claim = this.#claims.get(key);
    if (claim === undefined) return;
    const client = this.#context.client.resource(resourceClaims);
    const { name, namespace = '', uid, deletionTimestamp } = claim.metadata;
    const { reservedFor = [], allocation } = claim.status ?? {};
    const gone = new Set<string>();
    for (const { apiGroup, resource, name: user, uid: userUid } of reservedFor)
      if (!apiGroup && resource === 'pods' && (await this.#isPodDone(key, namespace, user, userUid)))
        gone.add(userUid);
    const isFree = gone.size === reservedFor.length;
    // An allocation without the finalizer belongs to another allocator.
    const isProtected = (claim.metadata.finalizers ?? []).includes(finalizer);
    const deallocates =
      isFree && isProtected && allocation !== undefined && (gone.size > 0 || deletionTimestamp !== undefined);
    if (gone.size > 0 || deallocates) {
      // The update requeues the claim.
      return writeStatus(
        client,
        claim,
        ({ status: { allocation: currentAllocation, ...rest } = {}, ...current }) => {
          const remaining = (rest.reservedFor ?? []).filter((user) => !gone.has(user.uid));
          const keepsAllocation = (remaining.length > 0 || !isProtected) && currentAllocation !== undefined;
          return {
            ...current,
            status: {
              ...rest,
              reservedFor: remaining,
              ...(keepsAllocation && { allocation: currentAllocation }),
            },
          };
        },
      );
    }
    if (isFree && allocation === undefined && isProtected) return removeFinalizer(client, claim, finalizer);
    const owner = controllerOf(claim);
    if (!isFree || owner?.kind !== 'Pod' || deletionTimestamp !== undefined) return;
    const pod = this.#pods.get(`${namespace}/${owner.name}`);
    // If the pod is gone, the garbage collector deletes the claim.
    if (pod === undefined || pod.metadata.uid !== owner.uid || !willNeverRun(pod)) return;
    try {
      await client.delete(name, { namespace, uid });
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
    }
  }

  /**
   * Reports whether a pod is finished or gone. Absence is confirmed with the server (M3 in
   * controller-manager.ts).
   */
  async #isPodDone(claimKey: ObjectKey, namespace: string, name: string, uid: string): Promise<boolean> {
    let pod = this.#pods.get(`${namespace}/${name}`);
    if (pod?.metadata.uid !== uid) {
      try {
        pod = await this.#context.client.resource(podResource).get(name, namespace);
        recheckCreation(this.#queue, claimKey);
      } catch (error) {
        if (!isApiError(error, 'NotFound')) throw error;
        return true;
      }
    }
    return pod.metadata.uid !== uid || willNeverRun(pod);
  }
}

function willNeverRun(pod: Pod): boolean {
  return (
    isPodTerminal(pod) || (pod.metadata.deletionTimestamp !== undefined && pod.spec.nodeName === undefined)
  );
}

/** Returns the queue keys of a pod and of the claims that it uses. */
function keysOfPod(pod: Pod): readonly string[] {
  const { resourceClaims: podClaims = [] } = pod.spec;
  if (podClaims.length === 0) return [];
  const names = podClaims.map(({ name, resourceClaimName }) => resourceClaimName ?? claimName(pod, name));
  return [`pod ${keyOf(pod)}`, ...names.map((name) => `${pod.metadata.namespace ?? ''}/${name}`)];
}

/**
 * Returns a deterministic name, so that a stale cache cannot cause a duplicate claim (M2 in
 * controller-manager.ts).
 */
function claimName({ metadata: { name, uid } }: Pod, podClaimName: string): string {
  const suffix = `-${uid.slice(-5)}`;
  return `${`${name}-${podClaimName}`.slice(0, nameCharsMax - suffix.length)}${suffix}`;
}
