import type { Registries } from '../../../src/apiserver/registry/registries.ts';
import type { RecentWrites } from '../../../src/apiserver/storage/recent-writes.ts';
import type { ControlPlaneAdapters } from '../../../src/cluster/server/control-plane.ts';
import type { Incarnation } from '../../engine/core/incarnation.ts';
import type { ApiClient } from '../../../src/client/api-client.ts';
import type { Host } from '../../engine/host.ts';
import type { World } from '../../engine/world.ts';
import type { ClientUser } from '../cluster-observations.ts';
import { LeanMember } from '../lean-member.ts';
import type { StoreHosts } from '../store-hosts.ts';
import { deferWatches } from './deferred-watches.ts';
import { directClient } from './direct-client.ts';
import type { Caller } from './direct-request.ts';
import { LeaseRenewals } from './lease-renewals.ts';
import { dropNormalEvents } from './normal-events.ts';

export interface DirectAccess {
  /** If set, agents watch through the network, so that faults find open connections. */
  readonly hasNetworkFaults: boolean;
}

export interface LeanOptions {
  /** Reports whether the user's code may read or reject a component's write in an API group. */
  readonly isObserved: (group: string) => boolean;
  /** Set if neither drydock's components nor a user's controller is the subject of the run. */
  readonly testsOnlyManifests: boolean;
  readonly direct: DirectAccess | undefined;
  readonly recentWrites: RecentWrites | undefined;
}

export interface LeanClients {
  readonly wrap: (client: ApiClient, user: ClientUser) => ApiClient;
  /** The options that the API server needs for these clients. */
  readonly apiServer: ControlPlaneAdapters['apiServer'] | undefined;
}

/** Shortens or leaves out the components' requests while they cannot fail. */
export function leanClients(
  world: World,
  store: StoreHosts,
  { isObserved, testsOnlyManifests, direct, recentWrites }: LeanOptions,
): LeanClients {
  const renewals = new LeaseRenewals();
  const server = store.all[0]!;
  let api: { registries: Registries; signal: AbortSignal; incarnation: Incarnation } | undefined;
  const runningMember = (): LeanMember | undefined => {
    const member = store.member(server);
    return member instanceof LeanMember ? member : undefined;
  };
  const mayFail = (host: Host): boolean =>
    !host.isUp ||
    server.pausedUntilMillis > world.now ||
    server.moves + host.moves > 0 ||
    host.points.hasFaults ||
    server.points.hasFaults ||
    world.fabric.path(host, server).isFaulty ||
    world.fabric.path(server, host).isFaulty ||
    [host, server].some(({ commands }) => commands.hasInvalidCertificate?.(server.clock.wallMillis()));
  const callerOf = (host: Host, component: string, client = host.incarnation): Caller => ({
    hostName: host.name,
    serverName: server.name,
    identity: component.startsWith('kube-') ? { user: `system:${component}`, groups: [] } : host.identity!,
    fieldManager: host === server ? 'drydock-server' : 'drydock-agent',
    listener: world.fabric.httpListener,
    routeTo({ group, version, resource: name }, method) {
      if (!client.alive || api?.incarnation.alive !== true || api.signal.aborted || mayFail(host))
        return undefined;
      if (
        method === 'WATCH'
          ? host !== server && direct?.hasNetworkFaults
          : method !== 'GET' && isObserved(group)
      )
        return undefined;
      const resource = api.registries.find(group, version, name);
      // A custom resource can have a conversion webhook.
      const registry = resource === undefined || resource.isCustom ? undefined : api.registries.of(resource);
      if (registry?.cache.ready !== true) return undefined;
      const delayMillis = (): number => world.fabric.path(server, host).delayMillis();
      return { registry, client, server: api.incarnation, delayMillis };
    },
  });

  const wrap: LeanClients['wrap'] = (client, user) => {
    // Perturbations act on requests and on open watches.
    if (world.interceptor !== undefined) return client;
    const host = world.host(user.host);
    let holder = renewals.holderClient(
      direct ? directClient(client, callerOf(host, user.component)) : client,
      () => (mayFail(host) || isObserved('coordination.k8s.io') ? undefined : runningMember()),
    );
    if (testsOnlyManifests) holder = dropNormalEvents(holder);
    const member = runningMember();
    return host === server && member !== undefined
      ? renewals.monitorClient(direct ? holder : deferWatches(holder, member))
      : holder;
  };
  const onStarted = (registries: Registries, signal: AbortSignal): void => {
    api = { registries, signal, incarnation: server.incarnation };
  };
  return {
    wrap,
    apiServer: direct && { isBare: true, authorizationMode: ['AlwaysAllow'], recentWrites, onStarted },
  };
}
