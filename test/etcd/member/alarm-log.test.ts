import { expect, it } from 'vitest';

import { AlarmLog } from '../../../src/etcd/member/alarm-log.ts';
import { Alarms } from '../../../src/etcd/storage/alarms.ts';
import { MemoryBackend } from '../../../src/mvcc/memory-backend.ts';

it('logs an alarm once when it is raised, and once when it is disarmed', () => {
  const lines: string[] = [];
  const log = new AlarmLog({ warn: (text, { alarm, from }) => lines.push(`${text} ${alarm} ${from}`) });
  const alarms = new Alarms(new MemoryBackend());
  alarms.onChange = (active) => log.update(active);
  alarms.activate('nospace', 'a');
  alarms.activate('nospace', 'a');
  alarms.activate('corrupt', 'b');
  alarms.deactivate('nospace', 'b');
  alarms.deactivate('nospace', 'a');
  expect(lines).toEqual(['alarm raised NOSPACE a', 'alarm raised CORRUPT b', 'alarm disarmed NOSPACE a']);
});
