/** A control-plane host: store member, API server, scheduler and controller manager. */

import { runTogether } from '../../client/run-together.ts';
import { runContained } from '../../platform/containment.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { UserError } from '../../base/user-error.ts';
import { httpsUrl } from '../address.ts';
import { renewServerCertificates, type ServerCertificates } from '../certificates/server-certificates.ts';
import type { ServerSettings } from '../settings.ts';
import { timingOf } from '../timing.ts';
import type { ControlPlaneAdapters, runControlPlane } from './control-plane.ts';
import type { ServerMemberOptions, ServerStore } from './store.ts';

/** What a server needs from its environment in addition to the Platform. */
export interface ServerAdapters {
  /** Starts the store member. Rejects with a UserError if it cannot start. */
  openStore(member: ServerMemberOptions): Promise<ServerStore>;
  /**
   * Loads control-plane.ts and its adapters. They are two thirds of the program, so a real host loads them while the
   * store opens on another thread. The simulator imports them statically, because loading a module takes real time.
   */
  loadControlPlane(): Promise<{
    readonly run: typeof runControlPlane;
    readonly adapters: ControlPlaneAdapters;
  }>;
  /** Undefined if the server does not renew its own certificates. */
  readonly certificates: ServerCertificates | undefined;
}

/**
 * Starts a server and runs it until `signal` aborts. Resolves once it has shut down.
 *
 * @throws UserError if the server cannot start or its store fails
 */
export async function startServer(
  platform: Platform,
  settings: ServerSettings,
  adapters: ServerAdapters,
  signal: AbortSignal,
): Promise<void> {
  const { certificates } = adapters;
  const serve = async (stopping: AbortSignal): Promise<void> => {
    const [store, controlPlane] = await Promise.all([
      adapters.openStore(memberOptionsOf(settings)),
      adapters.loadControlPlane(),
    ]);
    const listen = listenAddressesOf(settings).api;
    await controlPlane.run(platform, { settings, listen, store }, controlPlane.adapters, stopping);
  };
  // Renewal does not wait for the store, because peers reject a member whose certificate has expired.
  const renew = async (stopping: AbortSignal): Promise<void> => {
    if (certificates === undefined) return;
    const task = (each: AbortSignal): Promise<void> => renewServerCertificates(platform, certificates, each);
    await runContained(platform, 'server-certificates', task, stopping);
  };
  await runTogether([serve, renew], signal);
}

/** Returns the addresses on which the server listens. @throws UserError if it is not one of its members */
export function listenAddressesOf(settings: ServerSettings): {
  readonly api: Address;
  readonly peer: Address;
} {
  const bound = (address: Address): Address => ({ ...address, host: settings.bindHost ?? address.host });
  return { api: bound(settings.apiListen), peer: bound(peerAddressOf(settings)) };
}

function peerAddressOf({ name, members }: ServerSettings): Address {
  const self = members.find((member) => member.name === name);
  if (self === undefined) {
    throw new UserError(`invalid server.json: ${name} is not one of its members: correct the name`);
  }
  return self.peerAddress;
}

function memberOptionsOf(settings: ServerSettings): ServerMemberOptions {
  return {
    name: settings.name,
    cluster: {
      token: settings.clusterToken,
      members: settings.members.map((member) => ({ ...member, peerUrls: [httpsUrl(member.peerAddress)] })),
      state: settings.hasJoined === true ? 'existing' : 'new',
    },
    ...timingOf[settings.failover].store,
    listenPeer: [listenAddressesOf(settings).peer],
    announcedPeerUrl: httpsUrl(peerAddressOf(settings)),
    peerGroup: 'system:masters',
    peerHints: settings.peerHints ?? [],
    // Servers that join in quick succession need not wait until the links between the others have been up for a while.
    healthyLinkMillis: 0,
    reclaimsSpace: true,
  };
}
