import { serviceWorkloadSchema, type ServiceTarget } from '../../checks/availability/service-workload.ts';
import { objectSchema, type Schema } from '../../cluster/input/schema.ts';
import { apiWorkload, type ApiWorkload } from './api-workload.ts';
import { authWorkload, type AuthWorkload } from './auth-workload.ts';
import { compactWorkload, type CompactWorkload } from './compact-workload.ts';
import { dataWorkloadSchemas, type DataWorkloads } from './data-workloads.ts';
import { kvWorkload, type KvWorkload } from './kv-workload.ts';
import { leaseWorkload, type LeaseWorkload } from './lease-workload.ts';
import { lockWorkload, type LockWorkload } from './lock-workload.ts';
import { membershipWorkload, type MembershipWorkload } from './membership-workload.ts';
import { snapshotWorkload, type SnapshotWorkload } from './snapshot-workload.ts';
import { watchWorkload, type WatchWorkload } from './watch-workload.ts';
import type { Workload } from './workload.ts';
import { requestsWorkload, type RequestsWorkload } from './requests/requests-workload.ts';
import { secretsWorkload, type SecretsWorkload } from './secrets-workload.ts';

/** The `workload` section of a scenario file. */
export interface Workloads extends DataWorkloads {
  readonly kv?: KvWorkload;
  readonly watch?: WatchWorkload;
  readonly lease?: LeaseWorkload;
  readonly lock?: LockWorkload;
  readonly compact?: CompactWorkload;
  readonly auth?: AuthWorkload;
  readonly snapshot?: SnapshotWorkload;
  readonly membership?: MembershipWorkload;
  readonly requests?: RequestsWorkload;
  readonly secrets?: SecretsWorkload;
  readonly api?: ApiWorkload;
  /** Its clients run on the nodes instead of on hosts of their own (sim/checks/availability). */
  readonly service?: readonly ServiceTarget[];
  /** Watches containers, Jobs and the workloads without a Service. */
  readonly health?: boolean;
}

/** All workloads, in the order in which they are booted. */
export const workloads: readonly Workload[] = [
  kvWorkload,
  watchWorkload,
  leaseWorkload,
  lockWorkload,
  compactWorkload,
  authWorkload,
  snapshotWorkload,
  membershipWorkload,
  apiWorkload,
  requestsWorkload,
  secretsWorkload,
];

/** Returns the schema of a scenario's `workload` section. `added` are the workloads of its extensions. */
export function workloadsSchemaWith(added: readonly Workload[]): Schema {
  return objectSchema({
    ...Object.fromEntries([...workloads, ...added].map(({ name, schema }) => [name, schema])),
    service: serviceWorkloadSchema,
    health: { type: 'boolean' },
    ...dataWorkloadSchemas,
  });
}

/**
 * Validates workloads beyond their schemas. Each error has a path under `workload` and a message that
 * continues it.
 */
export function validateWorkloads(
  chosen: Workloads,
  added: readonly Workload[],
): readonly { readonly at: readonly string[]; readonly problem: string }[] {
  if (chosen.requests !== undefined && chosen.auth !== undefined)
    return [{ at: ['requests'], problem: ' has no credentials for the `auth` workload; remove one' }];
  return [...workloads, ...added].flatMap(({ name, check }) => {
    const value = chosen[name as keyof Workloads];
    const found = value === undefined ? undefined : check?.(value);
    return found === undefined ? [] : [{ at: [name, ...found.at], problem: found.problem }];
  });
}

/** Reports whether any of the workloads needs members that serve gRPC. */
export function needsGrpc(chosen: Workloads): boolean {
  const {
    auth,
    snapshot,
    membership,
    compact,
    requests,
    secrets: _secrets,
    api: _api,
    service: _service,
    health: _health,
    set: _set,
    register: _register,
    ...others
  } = chosen;
  if (auth !== undefined || snapshot !== undefined || membership !== undefined) return true;
  if (requests !== undefined || compact?.defragment === true) return true;
  return Object.values(others).some((one: { readonly client?: string } | null) => one?.client === 'grpc');
}
