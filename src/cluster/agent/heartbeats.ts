import { decodeUtf8 } from '../../base/bytes.ts';
import type { Clock, Timer } from '../../platform/clock.ts';
import { ignoredEvents } from '../../platform/streams.ts';
import { heartbeatByte, plannedStopByte, startingByte } from '../../streaming/tunnel-heartbeats.ts';
import type { Yamux } from '../../streaming/yamux.ts';

const lineLengthMax = 512;

/** All agents send at the same wall-clock times, because waking up costs a server more than reading a byte. */
export function millisUntilHeartbeat(clock: Clock, intervalMillis: number): number {
  const untilNextMillis = intervalMillis - (clock.wallMillis() % intervalMillis);
  const hasFiredEarly = untilNextMillis < intervalMillis / 10;
  return untilNextMillis + (hasFiredEarly ? intervalMillis : 0);
}

/**
 * Sends heartbeats until the tunnel closes, and passes on the addresses of the servers that its server has lost.
 * Returns a function that announces a planned stop. @throws NetworkError if the tunnel is closed
 */
export function startHeartbeats(
  clock: Clock,
  tunnel: Yamux,
  intervalMillis: number,
  agent: { isStarting(): boolean; serverLost(address: string): void },
): () => void {
  let timer: Timer | undefined;
  let partialLine = '';
  let isWritable = true;
  const stream = tunnel.open({
    ...ignoredEvents,
    data(bytes) {
      const lines = (partialLine + decodeUtf8(bytes)).split('\n');
      partialLine = lines.pop()!.slice(0, lineLengthMax);
      for (const line of lines) agent.serverLost(line);
    },
    drained: () => void (isWritable = true),
    closed: () => timer?.cancel(),
  });
  const send = (): void => {
    timer = clock.setTimer(millisUntilHeartbeat(clock, intervalMillis), send);
    if (isWritable)
      isWritable = stream.write(Uint8Array.of(agent.isStarting() ? startingByte : heartbeatByte));
  };
  send();
  return () => {
    timer?.cancel();
    stream.write(Uint8Array.of(plannedStopByte));
  };
}
