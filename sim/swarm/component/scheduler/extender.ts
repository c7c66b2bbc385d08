import { decodeUtf8, encodeUtf8 } from '../../../../src/base/bytes.ts';
import type { Run } from '../run.ts';
import type { Responder } from '../stand-ins/remote-calls.ts';

export const extenderConfiguration = {
  urlPrefix: 'http://extender',
  filterVerb: 'filter',
  prioritizeVerb: 'prioritize',
  preemptVerb: 'preempt',
  nodeCacheCapable: true,
  weight: 1,
};

/** An extender that accepts all nodes and victims, by returning the request. During faults, it truncates some. */
export function extenderOf(run: Run): Responder {
  return (_, { path, body }) => {
    // If an ignorable extender cannot bind a pod, the scheduler must do so.
    if (path === '/bind') return { status: 200, headers: {}, body: encodeUtf8('{"Error":"unavailable"}') };
    const isCut =
      run.phase === 'faults' && path === '/filter' && run.world.random.stream('extender').chance(0.05);
    const text = path === '/prioritize' ? '[]' : decodeUtf8(body as Uint8Array);
    return { status: 200, headers: {}, body: encodeUtf8(isCut ? text.slice(0, 5) : text) };
  };
}
