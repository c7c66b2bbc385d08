import { sha256 } from '@noble/hashes/sha2.js';

import { isApiError } from '../../api/meta/status.ts';
import { formatMicroTime } from '../../api/formats/time.ts';
import type { Lease } from '../../api/types/coordination.ts';
import type { ApiObject, NewObject } from '../../api/types/meta.ts';
import { encodeUtf8 } from '../../base/bytes.ts';
import type { Platform } from '../../platform/platform.ts';
import { CachedObjects } from '../admission/cached-objects.ts';
import type { Registries } from '../registry/registries.ts';
import { uuid } from '../registry/uuid.ts';
import { ownWrites } from '../requests/write-options.ts';

const leaseResource = { group: 'coordination.k8s.io', version: 'v1', resource: 'leases' };
const namespace = 'kube-system';
const durationSeconds = 3_600;
/** What the objects may use of a server's memory. */
const memoryAnnotation = 'drydock.dev/object-memory-bytes';
const digits = 'abcdefghijklmnopqrstuvwxyz234567';

/** Returns the identity of the API server on a host, which is also the name of its Lease. */
export function identityOf(hostname: string): string {
  const bytes = sha256(encodeUtf8(hostname)).subarray(0, 16);
  const bits = [...bytes].map((byte) => byte.toString(2).padStart(8, '0')).join('');
  const groups = bits.match(/.{1,5}/g) ?? [];
  return `apiserver-${groups.map((group) => digits[Number.parseInt(group.padEnd(5, '0'), 2)]).join('')}`;
}

/** The Lease that an API server renews to show that it is alive. */
export class IdentityLease {
  readonly #platform: Platform;
  readonly #registries: Registries;
  readonly #name: string;
  readonly #holder: string;

  constructor(platform: Platform, registries: Registries) {
    this.#platform = platform;
    this.#registries = registries;
    this.#name = identityOf(platform.hostname);
    this.#holder = `${this.#name}_${uuid(platform.random)}`;
  }

  /** Rejects with ApiError or EtcdError. The caller retries at its next interval. */
  async renew(): Promise<void> {
    const leases = this.#registries.of(this.#registries.find('coordination.k8s.io', 'v1', 'leases')!);
    const spec = {
      holderIdentity: this.#holder,
      leaseDurationSeconds: durationSeconds,
      renewTime: formatMicroTime(this.#platform.clock.wallMillis()),
    };
    const memoryBytes = this.#registries.quota?.options.memoryBytes;
    const annotated = (metadata: Partial<ApiObject['metadata']>): typeof metadata => {
      const { [memoryAnnotation]: before, ...others } = metadata.annotations ?? {};
      if (memoryBytes === undefined)
        return before === undefined ? metadata : { ...metadata, annotations: others };
      return { ...metadata, annotations: { ...others, [memoryAnnotation]: `${memoryBytes}` } };
    };
    const update = (current: ApiObject | undefined): ApiObject =>
      ({ ...current!, metadata: annotated(current!.metadata), spec }) as ApiObject;
    try {
      await leases.update(namespace, this.#name, update, ownWrites);
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
      const labels = {
        'apiserver.kubernetes.io/identity': 'kube-apiserver',
        'kubernetes.io/hostname': this.#platform.hostname,
      };
      const lease = {
        kind: 'Lease',
        apiVersion: 'coordination.k8s.io/v1',
        metadata: annotated({ name: this.#name, namespace, labels }),
        spec,
      } as NewObject<ApiObject>;
      await leases.create(lease, namespace, ownWrites);
    }
  }

  /** Returns the lowest memory for objects of the other servers. One counts until its Lease expires, so that it can start again. */
  async findPeerMemoryBytes(): Promise<number> {
    const leases = await new CachedObjects(this.#registries).list<Lease>(leaseResource, namespace);
    const oldestMillis = this.#platform.clock.wallMillis() - durationSeconds * 1000;
    const amounts = leases
      .filter(
        ({ metadata, spec }) =>
          metadata.name !== this.#name && Date.parse(spec.renewTime ?? '') > oldestMillis,
      )
      .map(({ metadata }) => Number(metadata.annotations?.[memoryAnnotation]))
      .filter((bytes) => bytes > 0);
    return Math.min(...amounts);
  }
}
