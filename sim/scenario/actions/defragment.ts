/** The action that stalls a store member as etcd's defragmentation does. */

import { amountOf, quantitySchema } from '../../cluster/input/ranges.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import { objectSchema } from '../../cluster/input/schema.ts';
import { secondsText } from '../../engine/core/seconds-text.ts';
import { pendingEffect } from '../effects.ts';
import { hostsOf, rolesOf, rolesSchema, type Roles, type SimulatedAction } from './action.ts';
import { diskFault } from './footprint.ts';

interface Defragment {
  readonly host: Roles;
  readonly 'per-second': string | number;
}

/**
 * `defragment: {host: leader, per-second: 20Ki}` holds back a member's requests and watch events while it copies its
 * data at that speed, as etcd does. Raft goes on. A member of drydock itself would keep serving.
 */
export const defragment: SimulatedAction<Defragment> = {
  name: 'defragment',
  ...diskFault,
  schema: {
    ...objectSchema({ host: rolesSchema, 'per-second': quantitySchema('20Ki') }, ['host', 'per-second']),
    description: '{host: leader, per-second: 20Ki}',
  },
  roles: (value) => rolesOf(value.host),
  check: (value) =>
    amountOf(value['per-second']) < 1 ? 'copies less than a byte per second; raise per-second' : undefined,
  perform(value, context) {
    const { world, store } = context;
    const hosts = hostsOf(value.host, context);
    const { effect, occur } = pendingEffect('no request reached a member in that time; lower `per-second`');
    if (store.grpcAddresses.length > 0)
      context.state.gaps.add({
        subject: '`defragment` does not hold back clients that use gRPC',
        remedy: 'use `client: link`',
      });
    for (const host of hosts) {
      const bytes = store.member(host)?.dbSizeInUseBytes;
      if (bytes === undefined) throw new ScenarioError(`cannot defragment ${host.name}: it runs no member`);
      const millis = (1000 * bytes) / amountOf(value['per-second']);
      const untilMillis = world.now + millis;
      const delayMillis = (): number => {
        occur();
        return Math.max(0, untilMillis - world.now);
      };
      const { backends } = host.points;
      const fault = { delayMillis, fails: () => false };
      const end = (): void => void (backends.get('member') === fault && backends.delete('member'));
      backends.set('member', fault);
      host.incarnation.attach({ incarnationEnded: end });
      world.schedule(millis, 'defragmentation ends', end);
      host.platform.logger.warn('member is defragmenting', {
        error: `it serves no requests for ${secondsText(millis, 1)}, to copy ${Math.round(bytes / 1024)} KiB`,
      });
    }
    return { hosts, effect, faults: [] };
  },
};
