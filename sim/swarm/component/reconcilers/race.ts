import type { ApiObject } from '../../../../src/api/types/meta.ts';
import { keyOf } from '../../../../src/client/informer.ts';
import type { Run } from '../run.ts';

export const raceKinds = ['annotate', 'delete', 'replace'] as const;

/** The value of a `race` step: another client changes the object of one of the component's next calls. */
export interface Race {
  readonly resource: string;
  readonly nth: number;
  readonly how: (typeof raceKinds)[number];
}

/** The other client overtakes a write, and follows a creation or a read. No watch reports what follows. */
export function armRace(run: Run, { resource, nth, how }: Race): void {
  const { api, calls } = run;
  const ref = api.refOf(resource);
  const interfere = (key: string): void => {
    const uid = api.find(ref, key)?.metadata.uid;
    if (uid === undefined || run.phase !== 'faults') return;
    if (how === 'annotate')
      return void api.patch(ref, key, { metadata: { annotations: { raced: `${api.revision}` } } });
    api.delete(ref, key, { gracePeriodSeconds: 0 });
    if (how === 'delete' || api.find(ref, key) !== undefined) return;
    const { object } = api.historyOf(ref).changes.find((change) => change.object.metadata.uid === uid)!;
    api.put(ref, { ...object, metadata: { ...object.metadata, uid: `${uid}-${api.revision}` } });
  };
  let left = nth;
  calls.onSend.add((call) => {
    if (call.target !== resource || call.verb === 'list' || call.verb === 'watch' || --left !== 0) return;
    if (call.isWrite && call.verb !== 'create') return run.after(0, () => interfere(call.key));
    run.faults.addStale({ resource, for: '1s', end: 'compact' });
    run.after(20, () => interfere(call.outcome?.result ? keyOf(call.outcome.result as ApiObject) : call.key));
  });
}
