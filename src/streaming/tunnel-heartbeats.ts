/**
 * The heartbeat stream of a tunnel. An agent offers it with a request header, and a server accepts by returning the
 * interval in the same header, because either side may have none. The agent then opens one stream and
 * sends single bytes. The server sends only the line `HOST:PORT`, when it has lost that other server.
 */

export const heartbeatsHeader = 'drydock-tunnel-heartbeats';
export const heartbeatsVersion = '1';

export const heartbeatByte = 0;
/** The last byte of an agent that stops on purpose. */
export const plannedStopByte = 1;
/** The heartbeat of an agent that cannot serve yet. It prevents a suspicion, but does not end one. */
export const startingByte = 2;

export const heartbeatMillis = 500;
