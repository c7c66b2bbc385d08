import { bindCompletedAnnotation } from '../../../src/api/storage/binding.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { PersistentVolumeClaim } from '../../../src/api/types/storage.ts';
import { operationOf } from '../../cluster/api-request.ts';
import { objectLabel } from '../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';

/**
 * Checks that a PersistentVolumeClaim retains its data. While the claim exists, its volume is not bound to
 * another claim, replaced, deleted or scrubbed.
 */
export class ClaimsStayBound implements Checker {
  readonly name = 'claims-stay-bound';
  readonly factTypes: readonly FactType[] = ['object-changed'];
  /** Whether a claim was bound. */
  exercised = false;
  /** Existing claims by UID, each with its volume if it is bound. */
  readonly #claims = new Map<string, { readonly name: string; readonly volume: string }>();

  observe(observation: Observation): Violation | undefined {
    if (observation.type !== 'object-changed') return undefined;
    const { object, change, request, atMillis } = observation;
    const problem =
      object.kind === 'PersistentVolumeClaim'
        ? this.#checkClaim(object as PersistentVolumeClaim, change === 'DELETED')
        : object.kind === 'PersistentVolume' && change === 'DELETED'
          ? this.#checkLoss(object.metadata.name, 'was deleted')
          : object.kind === 'Pod' && change !== 'DELETED'
            ? this.#checkCleanupPod(object)
            : undefined;
    if (problem === undefined) return undefined;
    const label = objectLabel(object);
    const operations = request === undefined ? [] : [operationOf(request, label)];
    return { checker: this.name, atMillis, message: problem, objects: [label], operations };
  }

  finish(): undefined {
    return undefined;
  }

  #checkClaim({ metadata, spec }: PersistentVolumeClaim, isGone: boolean): string | undefined {
    const { uid, name, namespace = '' } = metadata;
    // A user may name any volume in a claim. That is only a request until the binder has completed it.
    const volume =
      metadata.annotations?.[bindCompletedAnnotation] === undefined ? '' : (spec.volumeName ?? '');
    this.exercised ||= volume !== '';
    const before = this.#claims.get(uid)?.volume ?? '';
    if (isGone) {
      this.#claims.delete(uid);
      return undefined;
    }
    this.#claims.set(uid, { name: `${namespace}/${name}`, volume });
    if (before !== '' && before !== volume)
      return `${namespace}/${name} was bound to ${before} and is now bound to ${volume || 'nothing'}`;
    if (volume === '' || before === volume) return undefined;
    const other = [...this.#claims].find(([id, claim]) => id !== uid && claim.volume === volume);
    return other && `${namespace}/${name} was bound to ${volume}, which is already bound to ${other[1].name}`;
  }

  /** Detects a cleanup pod. A PersistentVolume owns a pod only to have its data removed. */
  #checkCleanupPod({ metadata }: ApiObject): string | undefined {
    const volume = metadata.ownerReferences?.find(({ kind }) => kind === 'PersistentVolume')?.name;
    return volume === undefined
      ? undefined
      : this.#checkLoss(volume, `is being scrubbed by ${metadata.name}`);
  }

  #checkLoss(lost: string, how: string): string | undefined {
    const owner = [...this.#claims.values()].find(({ volume }) => volume === lost);
    return owner && `${lost} ${how} while bound to ${owner.name}`;
  }
}
