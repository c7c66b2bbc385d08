import { signalAction } from './signal-action.ts';

/** `kill: leader` sends SIGKILL to the host's main process. The page cache and child processes survive. */
export const kill = signalAction('kill', 'kill-containers', (host) => host.kill());
