import type { Containment } from './containment.ts';
import { ignoredEvents, type ByteStream, type StreamEvents } from './streams.ts';

/**
 * Wraps the receiver of a connection so that an exception in it breaks that connection only. After an
 * exception the receiver gets no more events except `closed`, which lets it release what it holds.
 */
export function containStream(
  containment: Containment,
  accept: (stream: ByteStream) => StreamEvents,
): (stream: ByteStream) => StreamEvents {
  return (stream) => {
    let events = ignoredEvents;
    let hasFailed = false;
    const guard = (call: () => void): void => {
      try {
        call();
      } catch (error) {
        containment.contain('request', error, { remoteHost: stream.remoteHost });
        hasFailed = true;
        stream.destroy();
      }
    };
    const unlessFailed = (call: () => void): void => {
      if (!hasFailed) guard(call);
    };
    guard(() => (events = accept(stream)));
    return {
      data: (bytes) => unlessFailed(() => events.data(bytes)),
      drained: () => unlessFailed(() => events.drained()),
      ended: () => unlessFailed(() => events.ended()),
      closed: (error) => guard(() => events.closed(error)),
    };
  };
}
