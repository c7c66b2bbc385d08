import { customResourceDefinitions } from '../../api/kinds/customresourcedefinitions.ts';
import { apiVersionOf } from '../../api/meta/resource.ts';
import type { Resource } from '../../api/meta/resource.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { assert, must } from '../../base/assert.ts';
import type { EtcdClient } from '../../etcd/client/client.ts';
import type { Platform } from '../../platform/platform.ts';
import { Admission } from '../admission/admission.ts';
import type { AdmissionOptions } from '../admission/admission.ts';
import { CachedObjects } from '../admission/cached-objects.ts';
import type { Authorization } from '../authorization/authorization.ts';
import { converterOf } from '../custom-resources/conversion-webhook.ts';
import { ConvertingStore } from '../custom-resources/converting-store.ts';
import { EventLease } from '../storage/event-lease.ts';
import { leaseHooks } from '../storage/fence.ts';
import { convertedByRule } from './conversions.ts';
import { Registry } from './registry.ts';
import type { RegistryLookup } from './registry-lookup.ts';
import { AddressRange } from '../services/address-range.ts';
import { defaultNodePorts } from '../services/port-range.ts';
import type { PortRange } from '../services/port-range.ts';
import { ServiceAllocator } from '../services/service-allocator.ts';
import { RevisionReader } from '../storage/revision-reader.ts';
import { Storage } from '../storage/storage.ts';
import type { ObjectStore } from '../storage/storage.ts';
import { ValueCodec } from '../storage/stored-value.ts';
import type { StorageMediaType } from '../storage/stored-value.ts';
import type { HistoryBudget } from '../watch/event-history.ts';
import { WatchCache } from '../watch/watch-cache.ts';
import { ObjectQuota, type QuotaOptions } from '../storage/object-quota.ts';
import type { RecentWrites } from '../storage/recent-writes.ts';

const serviceCidrs = { group: 'networking.k8s.io', version: 'v1', resource: 'servicecidrs' } as const;

export interface StorageOptions {
  readonly etcd: EtcdClient;
  /** The range of service node ports. Defaults to 30000-32767. */
  readonly nodePorts?: PortRange;
  /** Enables, disables and configures admission plugins. */
  readonly admission?: AdmissionOptions;
  /** The encoding of newly written objects. Both encodings can always be read. Defaults to JSON. */
  readonly storageMediaType?: StorageMediaType;
  /** How long events are retained. Defaults to one hour. */
  readonly eventTtlSeconds?: number | undefined;
  /** If set, the watch caches keep the written objects. That saves decoding, but costs memory. */
  readonly recentWrites?: RecentWrites | undefined;
  /** Without it, only the store's own quota limits the objects. */
  readonly quota?: QuotaOptions | undefined;
}

interface RegistriesOptions extends StorageOptions {
  /** Wraps the etcd client of one resource to record metrics. */
  readonly measured?: (etcd: EtcdClient, resource: Resource) => EtcdClient;
  /** The resources to serve from the start. */
  readonly resources: readonly Resource[];
  /** The CIDRs that cluster IPs are allocated from: one, or one per IP family. */
  readonly serviceCidrs: readonly string[];
  readonly authorization: Authorization;
  readonly historyBudget: HistoryBudget;
}

/**
 * The resources that are currently served, each with its storage and watch cache. They are the built-in kinds
 * and the custom resources.
 */
export class Registries implements RegistryLookup {
  readonly quota: ObjectQuota | undefined;
  readonly #platform: Platform;
  readonly #options: RegistriesOptions;
  readonly #admission: Admission;
  readonly #eventLease: EventLease;
  readonly #objects = new CachedObjects(this);
  readonly #revisions: RevisionReader;
  readonly #all = new Map<Resource, Registry>();
  /** Indexes the resources by plural name, because every request looks up several. */
  readonly #byName = new Map<string, readonly Resource[]>();
  #resources: readonly Resource[] = [];
  #isRunning = false;

  constructor(platform: Platform, options: RegistriesOptions) {
    this.#platform = platform;
    this.#options = options;
    this.quota = options.quota && new ObjectQuota(platform, options.quota, () => this.#all.values());
    this.#admission = new Admission(
      {
        platform,
        registries: this,
        objects: this.#objects,
        authorization: options.authorization,
      },
      options.admission,
    );
    this.#eventLease = new EventLease(options.etcd, platform.clock, options.eventTtlSeconds);
    this.#revisions = new RevisionReader(options.etcd, platform.clock);
    for (const resource of options.resources) this.add(resource);
  }

  /**
   * The served resources, in the order in which they were added. The array is replaced on every change, so it
   * can be a cache key.
   */
  get resources(): readonly Resource[] {
    return this.#resources;
  }

  find(group: string, version: string, resource: string): Resource | undefined {
    return this.#byName.get(resource)?.find((one) => one.group === group && one.version === version);
  }

  of(resource: Resource): Registry {
    return must(this.#all.get(resource), () => `${resource.resource} has no registry`);
  }

  /** Returns the registry of a core/v1 resource that is always served. */
  core(name: string): Registry {
    return this.of(must(this.find('', 'v1', name), () => `${name} is not served`));
  }

  /** Returns all registries, in the order in which they were added. */
  all(): readonly Registry[] {
    return [...this.#all.values()];
  }

  /**
   * Converts an object to another version of its kind. Rejects with ApiError if a conversion webhook fails.
   */
  async convert(object: ApiObject, from: Resource, to: Resource): Promise<ApiObject> {
    if (from === to) return object;
    const { conversion } = to;
    if (conversion !== undefined) {
      const [converted] = await converterOf(
        this.#platform,
        this.#objects,
        conversion,
      )([object], apiVersionOf(to));
      return must(converted, 'a conversion must return one object for each input');
    }
    return convertedByRule(object, from, to);
  }

  /** Starts serving a resource. */
  add(resource: Resource): void {
    const { group, version, resource: name } = resource;
    assert(this.find(group, version, name) === undefined, () => `${name} is already served`);
    const registry = this.#registryOf(resource);
    this.#all.set(resource, registry);
    this.#resources = [...this.#resources, resource];
    this.#index(name);
    if (this.#isRunning) void registry.cache.run();
  }

  /**
   * Returns a registry for a resource that is not served. It has no watch cache, so every call goes to the
   * store.
   */
  unserved(resource: Resource): Registry {
    const registry = this.#registryOf(resource);
    registry.cache.stop();
    return registry;
  }

  /** Stops serving a resource and ends its watches. */
  remove(resource: Resource): void {
    this.of(resource).cache.stop();
    this.#all.delete(resource);
    this.#resources = this.#resources.filter((one) => one !== resource);
    this.#index(resource.resource);
  }

  #index(name: string): void {
    const named = this.#resources.filter(({ resource }) => resource === name);
    if (named.length > 0) this.#byName.set(name, named);
    else this.#byName.delete(name);
  }

  /** Starts filling the caches. */
  run(): void {
    this.#isRunning = true;
    for (const { cache } of this.#all.values()) void cache.run();
  }

  /** Ends all watches. */
  stop(): void {
    this.#isRunning = false;
    for (const { cache } of this.#all.values()) cache.stop();
  }

  /** Wraps the store with the resource's conversion webhook, if it has one. */
  #converting(resource: Resource, etcd: ObjectStore): ObjectStore {
    if (resource.conversion === undefined) return etcd;
    const convert = converterOf(this.#platform, this.#objects, resource.conversion);
    return new ConvertingStore(etcd, resource, convert);
  }

  /**
   * Returns the configured service CIDRs, followed by those of ServiceCIDR objects that are not being
   * deleted.
   */
  async #serviceRanges(): Promise<readonly AddressRange[]> {
    const own = this.#options.serviceCidrs.map((cidr) => new AddressRange(cidr));
    const objects = await this.#objects.list(serviceCidrs);
    const others = objects.filter(
      ({ metadata }) => metadata.name !== 'kubernetes' && metadata.deletionTimestamp === undefined,
    );
    return [...own, ...others.flatMap(rangesOf)];
  }

  #registryOf(resource: Resource): Registry {
    const { etcd, nodePorts = defaultNodePorts, storageMediaType = 'application/json' } = this.#options;
    const { quota } = this;
    const expires = isCore(resource, 'events');
    const storage = new Storage(
      this.#converting(resource, this.#options.measured?.(etcd, resource) ?? etcd),
      resource.storagePrefix,
      new ValueCodec(resource, storageMediaType),
      {
        lease: expires ? () => this.#eventLease.current() : undefined,
        recent: resource.isCustom === true ? undefined : this.#options.recentWrites,
        admit: quota && ((write) => quota.admit({ resource, cache }, write)),
      },
    );
    const cache: WatchCache = new WatchCache(
      this.#platform,
      this.#converting(resource, etcd),
      storage,
      this.#options.historyBudget,
    );
    const hooks = isCore(resource, 'services')
      ? new ServiceAllocator(this.#platform, etcd, resource, {
          addresses: () => this.#serviceRanges(),
          ports: nodePorts,
        })
      : resource.group === 'coordination.k8s.io' && resource.resource === 'leases'
        ? leaseHooks
        : {};
    return new Registry(this.#platform, resource, {
      storage,
      cache,
      revisions: this.#revisions,
      admission: this.#admission,
      kinds: this,
      hooks,
      definitions: resource.isCustom === true ? this.of(customResourceDefinitions) : undefined,
    });
  }
}

/** Returns the ranges of a ServiceCIDR, except those too small for a service. */
function rangesOf(object: ApiObject): readonly AddressRange[] {
  const { spec } = object as ApiObject & { readonly spec?: { readonly cidrs?: readonly string[] } };
  return (spec?.cidrs ?? []).flatMap((cidr) => AddressRange.of(cidr) ?? []);
}

function isCore(resource: Resource, name: string): boolean {
  return resource.group === '' && resource.resource === name;
}
