import { everywhere, hostsOf, rolesOf, rolesSchema, type GroundAction } from './action.ts';

/** `kill: leader` sends SIGKILL to the host's main process. The page cache and child processes survive. */
export const kill: GroundAction = {
  name: 'kill',
  schema: rolesSchema,
  roles: rolesOf,
  real: everywhere,
  perform(value, stage) {
    const hosts = hostsOf(value, stage);
    for (const host of hosts) host.kill();
    return hosts;
  },
};
