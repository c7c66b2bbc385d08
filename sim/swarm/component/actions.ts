import { isApiError } from '../../../src/api/meta/status.ts';
import { notFound } from '../../../src/api/meta/errors.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { ResourceRef } from '../../../src/client/api-client.ts';
import { keyOf } from '../../../src/client/informer.ts';
import type { CrashPoint } from '../../../src/platform/fault-points.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import type { ApiModel, Draft } from './api/api-model.ts';
import type { CallFault, WatchFault } from './call-faults.ts';
import type { Actions } from './component.ts';
import type { Choice, Deletion } from './plan.ts';
import type { Run } from './run.ts';
import type { Supervisor } from './supervisor.ts';

type OnObject<T> = T & { readonly resource: string; readonly object: Choice };
type Patch = { readonly patch: object; readonly subresource?: string; readonly type?: 'strategic' };
type OnInstance<T = unknown> = T & { readonly instance?: number };

/** Returns the chosen object. Throws ApiError NotFound, which skips the step. */
export function choose<T extends ApiObject>(api: ApiModel, ref: ResourceRef<T>, choice: Choice): T {
  if (typeof choice === 'string') return api.get(ref, choice);
  const all = api.list(ref);
  if (all.length === 0) throw notFound(ref, `${choice}`);
  return all[choice % all.length]!;
}

/** Returns the actions that every component has. */
export function commonActions({ api, faults, world }: Run, supervisors: readonly Supervisor[]): Actions {
  const supervisorOf = ({ instance = 0 }: OnInstance): Supervisor =>
    supervisors[instance % supervisors.length]!;
  return {
    create({ resource, object }: { resource: string; object: Draft }) {
      const ref = api.refOf(resource);
      try {
        const created = api.create(ref, object);
        if ('status' in object) api.patch(ref, keyOf(created), { status: object['status'] }, 'status');
      } catch (error) {
        throw isApiError(error, 'Invalid') ? new ScenarioError(error.message) : error;
      }
    },
    patch({ resource, object, patch, subresource, type }: OnObject<Patch>) {
      const ref = api.refOf(resource);
      api.patch(ref, keyOf(choose(api, ref, object)), patch, subresource, type);
    },
    'set-owner'({ resource, object, owner, ...flags }: OnObject<{ owner: OnObject<unknown> }>) {
      const ref = api.refOf(resource);
      const { apiVersion, kind, metadata } = choose(api, api.refOf(owner.resource), owner.object);
      const ownerReferences = [{ apiVersion, kind, name: metadata.name, uid: metadata.uid, ...flags }];
      api.patch(ref, keyOf(choose(api, ref, object)), { metadata: { ownerReferences } }, '', 'strategic');
    },
    delete({ resource, object, ...options }: OnObject<Deletion>) {
      const ref = api.refOf(resource);
      api.delete(ref, keyOf(choose(api, ref, object)), options);
    },
    fault: (fault: CallFault) => faults.add(fault),
    stale: (fault: WatchFault) => faults.addStale(fault),
    restart: (step: OnInstance<{ how: 'kill' | 'crash' | 'stop'; after: string }>) =>
      supervisorOf(step).restart(step.how, faults.endOf(step.after)),
    pause: (step: OnInstance<{ for: string }>) =>
      supervisorOf(step).host.pause(faults.endOf(step.for) - world.now),
    'crash-at': (step: OnInstance<{ point: CrashPoint; nth: number }>) =>
      supervisorOf(step).host.points.arm(step.point, step.nth),
    rare: (step: OnInstance) => supervisorOf(step).host.points.enableRareBranches({ activeProbability: 0.5 }),
  };
}
