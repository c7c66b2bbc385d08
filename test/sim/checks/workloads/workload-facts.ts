import { controllerUser, type ApiRequest } from '../../../../sim/cluster/api-request.ts';
import { ObservationBus, type Checker, type Violation } from '../../../../sim/cluster/observations.ts';
import { formatTime } from '../../../../src/api/formats/time.ts';
import type { ApiObject, ObjectMeta } from '../../../../src/api/types/meta.ts';

const apiVersions: Readonly<Record<string, string>> = {
  Deployment: 'apps/v1',
  ReplicaSet: 'apps/v1',
  StatefulSet: 'apps/v1',
  DaemonSet: 'apps/v1',
  ControllerRevision: 'apps/v1',
  Job: 'batch/v1',
  CronJob: 'batch/v1',
  PodDisruptionBudget: 'policy/v1',
};
const cachedResources = [
  'pods',
  'nodes',
  'persistentvolumes',
  'replicasets',
  'deployments',
  'statefulsets',
  'daemonsets',
  'controllerrevisions',
  'jobs',
  'cronjobs',
  'poddisruptionbudgets',
];

interface Fields {
  readonly owner?: ApiObject;
  readonly metadata?: Partial<ObjectMeta>;
  readonly spec?: object;
  readonly status?: object;
  readonly data?: object;
}

/** Returns an object whose UID is its name. */
export function object(kind: string, name: string, { owner, metadata, ...rest }: Fields = {}): ApiObject {
  const isGlobal = ['Node', 'Namespace', 'PersistentVolume'].includes(kind);
  const ownerReferences = owner && [
    {
      kind: owner.kind,
      name: owner.metadata.name,
      uid: owner.metadata.uid,
      controller: true,
      blockOwnerDeletion: true,
    },
  ];
  return {
    apiVersion: apiVersions[kind] ?? 'v1',
    kind,
    metadata: { name, uid: name, namespace: isGlobal ? undefined : 'default', ownerReferences, ...metadata },
    spec: {},
    ...rest,
  } as unknown as ApiObject;
}

/** Returns the status of a running pod that became ready at this time. */
export function ready(sinceMillis = 0): object {
  const conditions = [{ type: 'Ready', status: 'True', lastTransitionTime: formatTime(sinceMillis) }];
  return { phase: 'Running', conditions };
}

export function terminating(one: ApiObject, deletionGracePeriodSeconds = 30): ApiObject {
  const metadata = { ...one.metadata, deletionTimestamp: formatTime(0), deletionGracePeriodSeconds };
  return { ...one, metadata };
}

/** Feeds changes to a checker, 1 ms apart. The informers of `server-1` follow them, unless they lag. */
export class FedCluster {
  nowMillis = 0;
  readonly lagging = new Set<string>();
  readonly #bus: ObservationBus;
  #revision = 0;

  constructor(checker: Checker, ...objects: readonly ApiObject[]) {
    this.#bus = new ObservationBus(() => this.nowMillis, [checker]);
    this.#moveCaches(true);
    this.put(...objects);
  }

  get violation(): Violation | undefined {
    return this.#bus.violations[0];
  }

  /** Stores objects without a request. */
  put(...objects: readonly ApiObject[]): this {
    for (const one of objects) this.#change(one, 'MODIFIED', undefined);
    return this;
  }

  remove(one: ApiObject): this {
    this.#change(one, 'DELETED', undefined);
    return this;
  }

  lag(resource: string): this {
    this.lagging.add(resource);
    return this;
  }

  at(millis: number): this {
    this.nowMillis = millis;
    return this;
  }

  /** Stores an acknowledged write of a user or a controller's account, and returns the first violation's message. */
  write(
    author: string,
    one: ApiObject,
    fields: Partial<ApiRequest> = {},
    change: 'MODIFIED' | 'DELETED' = 'MODIFIED',
  ): string | undefined {
    const sentAtMillis = fields.sentAtMillis ?? ++this.nowMillis;
    this.#change(one, change, {
      user: author.includes(':') ? author : controllerUser(author),
      host: 'server-1',
      verb: this.#bus.state.byUid(one.metadata.uid) === undefined ? 'create' : 'update',
      resource: `${one.kind?.toLowerCase()}s`,
      subresource: undefined,
      namespace: one.metadata.namespace,
      name: one.metadata.name,
      sentAtMillis,
      sentAtWallMillis: sentAtMillis,
      clockDriftMillis: 0,
      clockErrorMillis: 0,
      decidedAfterMillis: sentAtMillis,
      outcome: { atMillis: this.nowMillis + 1, status: 200 },
      ...fields,
    });
    return this.violation?.message;
  }

  /** Starts a graceful deletion. */
  delete(author: string, one: ApiObject, fields: Partial<ApiRequest> = {}): string | undefined {
    const deleted = terminating(one, fields.deletion?.gracePeriodSeconds);
    return this.write(author, deleted, { verb: 'delete', deletion: {}, ...fields });
  }

  #change(one: ApiObject, change: 'MODIFIED' | 'DELETED', request: ApiRequest | undefined): void {
    this.nowMillis++;
    this.#bus.emit({ type: 'object-changed', change, object: one, revision: ++this.#revision, request });
    this.#moveCaches(false);
  }

  #moveCaches(relisted: boolean): void {
    for (const component of ['kube-controller-manager', 'kube-scheduler', 'controller/app']) {
      for (const resource of cachedResources.filter((one) => !this.lagging.has(one))) {
        const cache = `server-1 ${component} ${resource}`;
        this.#bus.emit({ type: 'cache-moved', cache, resourceVersion: this.#revision, relisted });
      }
    }
  }
}
