import { signalAction } from './signal-action.ts';

/** `terminate: leader` sends SIGTERM to the host's process. The step does not wait for its graceful shutdown. */
export const terminate = signalAction('terminate', 'delete', (host) => host.stop());
