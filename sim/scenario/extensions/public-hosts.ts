/**
 * The hosts as an extension sees them. They differ from the engine's in that restarting a spare agent also joins it.
 *
 * Invariants:
 * - A host has one public object, so an extension can compare hosts, and keep them from one step to the next.
 */

import type { Host } from '../../engine/host.ts';
import type { World } from '../../engine/world.ts';
import type * as user from './extension.ts';

const publicHosts = new WeakMap<Host, user.Host>();
const engineHosts = new WeakMap<user.Host, Host>();

export function unwrapHosts(hosts: readonly user.Host[]): readonly Host[] {
  return hosts.flatMap((host) => engineHosts.get(host) ?? []);
}

export function publicHost(host: Host, restarted: (host: Host) => unknown): user.Host {
  const wrapped = publicHosts.getOrInsertComputed(host, () => ({
    name: host.name,
    get isUp() {
      return host.isUp;
    },
    crash: () => host.crash(),
    kill: () => host.kill(),
    pause: (millis) => host.pause(millis),
    restart() {
      host.restart();
      restarted(host);
    },
  }));
  engineHosts.set(wrapped, host);
  return wrapped;
}

export function publicWorld(world: World): user.World {
  return {
    get now() {
      return world.now;
    },
    cut: (a, b) => world.cut(engineHosts.get(a)!, engineHosts.get(b)!),
    heal: (a, b) => world.heal(engineHosts.get(a)!, engineHosts.get(b)!),
    partition: (group) => world.partition(unwrapHosts(group)),
    healAll: () => world.healAll(),
  };
}
