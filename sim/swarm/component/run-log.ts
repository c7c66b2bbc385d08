import { equalJson, isMap } from '../../../src/api/formats/json.ts';
import { keyOf } from '../../../src/client/informer.ts';
import type { Change } from './api/object-history.ts';
import { callText } from './instance.ts';
import type { Run } from './run.ts';

/** Logs every call, change and watch event of a run. */
export function logActivity(run: Run): void {
  run.calls.onSend.add((call) => {
    run.log(
      call.instance.host.name,
      () => `sends ${callText(call)}${call.fault ? ` (fault: ${call.fault})` : ''}`,
    );
  });
  run.calls.onOutcome.add((call) => {
    const error = call.outcome?.error;
    if (error !== undefined)
      run.log(call.instance.host.name, () => `${callText(call)} failed: ${String(error)}`);
  });
  run.onSeen.add(({ host }, { via, object }) => {
    run.log(
      host.name,
      () => `receives ${via} ${object.kind} ${keyOf(object)}@${object.metadata.resourceVersion}`,
    );
  });
  run.api.listeners.add((change) => run.log('api', () => changeText(change)));
}

export function changeText({ resource, key, revision, before, after }: Change): string {
  const name = `${resource} ${key}@${revision}`;
  if (after === undefined) return `${name} removed`;
  if (before === undefined) return `${name} created with ${after.metadata.uid}`;
  return `${name} changed: ${differences(before, after, '').join(', ')}`;
}

function differences(before: unknown, after: unknown, path: string): readonly string[] {
  if (equalJson(before, after) || path === '.metadata.resourceVersion') return [];
  if (!isMap(before) || !isMap(after))
    return [`${path} ${JSON.stringify(before)} -> ${JSON.stringify(after)}`];
  return Object.keys({ ...before, ...after }).flatMap((key) =>
    differences(before[key], after[key], `${path}.${key}`),
  );
}
