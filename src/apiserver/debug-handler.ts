import { clusterErrorsPath, serverErrorsPath, type HostErrors } from '../api/meta/host-errors.ts';
import { storeMembers } from '../api/meta/store-members.ts';
import type { MemberStatusResponse } from '../api/meta/store-members.ts';
import type { Node } from '../api/types/node.ts';
import type { EtcdClient } from '../etcd/client/client.ts';
import type { Address } from '../platform/network.ts';
import type { Platform } from '../platform/platform.ts';
import { collectClusterErrors } from './cluster-errors.ts';
import { tunnelStatusPath } from './kubelets/kubelet-client.ts';
import type { KubeletClient, TunnelStatus } from './kubelets/kubelet-client.ts';
import type { Registries } from './registry/registries.ts';

export interface DebugOptions {
  readonly etcd: EtcdClient;
  /** The address at which other servers reach this one. Clients use it too, unless `externalHost` is set. */
  readonly advertise: Address;
  /** Queries the status of all store members. If unset, only this server's own member is reported. */
  readonly storeMembers?: () => Promise<readonly MemberStatusResponse[]>;
}

/** Serves drydock's own status endpoints, which `drydock status` reads: the store, tunnels and lasting errors. */
export class DebugHandler {
  readonly #platform: Platform;
  readonly #registries: Registries;
  readonly #kubelets: KubeletClient;
  readonly #options: DebugOptions;

  constructor(platform: Platform, registries: Registries, kubelets: KubeletClient, options: DebugOptions) {
    this.#platform = platform;
    this.#registries = registries;
    this.#kubelets = kubelets;
    this.#options = options;
  }

  /** Returns the value to send as JSON, or undefined if `path` is not a status endpoint. */
  read(path: string): Promise<object> | undefined {
    if (path === '/debug/store') return this.#options.etcd.status();
    if (path === '/debug/store/members') return this.#queryMembers().then(storeMembers);
    if (path === serverErrorsPath) return Promise.resolve(this.#platform.lastingErrors?.list() ?? []);
    if (path === clusterErrorsPath) return this.#clusterErrors();
    return path === tunnelStatusPath ? this.#tunnelStatus() : undefined;
  }

  async #clusterErrors(): Promise<readonly HostErrors[]> {
    const [servers, nodes] = await Promise.all([this.#queryMembers(), this.#listNodes()]);
    return collectClusterErrors(this.#platform, this.#kubelets, {
      self: this.#options.advertise,
      servers,
      nodes,
    });
  }

  async #tunnelStatus(): Promise<readonly TunnelStatus[]> {
    return this.#kubelets.tunnelStatus(await this.#listNodes());
  }

  async #listNodes(): Promise<readonly Node[]> {
    const nodes = this.#registries.core('nodes');
    await nodes.waitUntilReady();
    return nodes.cachedObjects() as readonly Node[];
  }

  async #queryMembers(): Promise<readonly MemberStatusResponse[]> {
    const { storeMembers: queryAll, etcd, advertise } = this.#options;
    if (queryAll !== undefined) return queryAll();
    const status = await etcd.status();
    return [{ name: status.name, address: `${advertise.host}:${advertise.port}`, status }];
  }
}
