/**
 * Wraps what a component calls on its own host, so that `slow-backend` can delay or fail those calls. Without a
 * fault, a wrapper changes no timing.
 */

import { withOverrides, type EtcdClient } from '../../src/etcd/client/client.ts';
import { timeoutError } from '../../src/etcd/errors.ts';
import { RuntimeError, type Runtime } from '../../src/kubelet/runtime/runtime.ts';
import type { Clock } from '../../src/platform/clock.ts';
import type { ProxyBackend } from '../../src/proxy/proxy-backend.ts';
import type { BackendFault } from '../engine/core/fault-points.ts';
import type { Host } from '../engine/host.ts';

const runtimeCalls = /^(run|create|start|stop|remove)(PodSandbox|Container)$/;

/**
 * Delays and fails the requests of an API server, and the watches that feed its caches. With `member`, it instead holds
 * back what that member serves to any client, and a request times out as in the member.
 */
export function withStoreFaults(
  etcd: EtcdClient,
  { points, platform: { clock } }: Pick<Host, 'points' | 'platform'>,
  member?: { readonly timeoutMillis: number },
): EtcdClient {
  const side = member && 'member';
  const send = <T>(call: () => Promise<T>): Promise<T> => {
    if (member === undefined) return disturb(points.backends.get('store'), clock, call, timeoutError);
    const millis = points.backends.get('member')?.delayMillis();
    if (millis === undefined) return call();
    return clock
      .sleep(Math.min(millis, member.timeoutMillis))
      .then(() => (millis > member.timeoutMillis ? Promise.reject(timeoutError()) : call()));
  };
  return withOverrides(etcd, {
    range: (request) => send(() => etcd.range(request)),
    txn: (request) => send(() => etcd.txn(request)),
    ...(side && {
      put: (request) => send(() => etcd.put(request)),
      deleteRange: (request) => send(() => etcd.deleteRange(request)),
      leaseGrant: (ttlSeconds, id) => send(() => etcd.leaseGrant(ttlSeconds, id)),
    }),
    watch(request, events) {
      let held: (() => void)[] | undefined;
      let hasEnded = false;
      const cancel = (): void => {
        hasEnded = true;
        watch.cancel();
      };
      const inOrder = (deliver: () => void): void => {
        const fault = points.backends.get(side ?? 'watch-cache');
        if (held !== undefined) return void held.push(deliver);
        if (fault === undefined) return deliver();
        const batch = (held = [deliver]);
        clock.setTimer(fault.delayMillis(), () => {
          for (const each of batch) if (!hasEnded) each();
          held = undefined;
        });
      };
      const watch = etcd.watch(request, {
        created: (revision) => events.created(revision),
        events: (changes, revision) =>
          inOrder(() => {
            if (points.backends.get(side ?? 'watch-cache')?.fails() !== true)
              return events.events(changes, revision);
            cancel();
            events.closed({ compactRevision: revision, reason: 'compacted' });
          }),
        progress: (revision) => inOrder(() => events.progress(revision)),
        closed: (end) => inOrder(() => events.closed(end)),
      });
      return {
        pause: () => watch.pause(),
        resume: () => watch.resume(),
        requestProgress: () => watch.requestProgress(),
        cancel,
      };
    },
  });
}

/** Delays and fails the calls with which a kubelet changes sandboxes and containers. */
export function withRuntimeFaults(runtime: Runtime, { points, platform: { clock } }: Host): Runtime {
  const failure = (): Error => new RuntimeError('Unavailable', 'the container runtime timed out');
  return new Proxy(runtime, {
    get(target, name) {
      const member: unknown = Reflect.get(target, name);
      if (typeof member !== 'function') return member;
      const fault = runtimeCalls.test(String(name)) ? points.backends.get('runtime') : undefined;
      return (...args: readonly unknown[]) =>
        disturb(fault, clock, () => member.apply(target, args), failure);
    },
  });
}

/** Delays the changes of a proxy's rules. By their contract, they do not fail. */
export function withProxyFaults(backend: ProxyBackend, { points, platform: { clock } }: Host): ProxyBackend {
  return {
    apply: (change) => disturb(points.backends.get('proxy'), clock, () => backend.apply(change)),
    close: () => backend.close(),
  };
}

/** A call can wait and fail both before and after it takes effect. */
function disturb<T>(
  fault: BackendFault | undefined,
  clock: Clock,
  call: () => Promise<T>,
  failure?: () => Error,
): Promise<T> {
  if (fault === undefined) return call();
  const travel = async (): Promise<void> => {
    await clock.sleep(fault.delayMillis());
    if (failure !== undefined && fault.fails()) throw failure();
  };
  return travel().then(call).finally(travel);
}
