import { everywhere, hostsOf, rolesOf, rolesSchema, type GroundAction } from './action.ts';

/** `heal: all` clears all network faults. With roles, it clears the faults on every path of those hosts. */
export const heal: GroundAction = {
  name: 'heal',
  schema: rolesSchema,
  words: ['all'],
  roles: (value) => (value === 'all' ? [] : rolesOf(value)),
  real: everywhere,
  perform(value, stage) {
    if (value === 'all') {
      stage.world.healAll();
      return [];
    }
    const hosts = hostsOf(value, stage);
    for (const host of hosts) {
      for (const other of stage.world.hosts) stage.world.heal(host, other);
    }
    return hosts;
  },
};
