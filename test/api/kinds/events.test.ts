import { describe, expect, it } from 'vitest';

import { events, eventsV1 } from '../../../src/api/kinds/events.ts';
import { must } from '../../../src/base/assert.ts';
import { testKind, created } from './kind-cases.ts';

const involvedObject = { kind: 'Pod', namespace: 'default', name: 'p' };
const eventTime = '2026-01-01T00:00:00.000000Z';
const requiredFields = { eventTime, action: 'A', reason: 'R', reportingInstance: 'i' };

describe('events', () => {
  testKind(events, {
    accepts: [
      { involvedObject },
      {},
      { involvedObject, ...requiredFields, reportingComponent: 'c.io/x' },
      { metadata: { name: 'Not a domain' }, involvedObject },
    ],
    rejects: [
      [
        { involvedObject: { namespace: 'other' } },
        'involvedObject.namespace: Invalid value: "other": does not match event.namespace',
      ],
      [
        { involvedObject, eventTime, reason: 'r'.repeat(129) },
        'reportingComponent: Required value',
        'reportingComponent: Invalid value: "": name part must be non-empty',
        'reportingComponent: Invalid value: "": name part must consist of ...',
        'reportingInstance: Required value',
        'action: Required value',
        'reason: Invalid value: "": can have at most 128 characters',
      ],
    ],
  });
  const event = {
    regarding: involvedObject,
    ...requiredFields,
    type: 'Normal',
    reportingController: 'c.io/x',
  };
  testKind(eventsV1, {
    accepts: [event, { ...event, series: { count: 2, lastObservedTime: eventTime } }],
    rejects: [
      [
        { ...event, type: 'Odd', series: { count: 1 }, deprecatedCount: 1 },
        'series.count: Invalid value: "": should be at least 2',
        'series.lastObservedTime: Required value',
        'type: Invalid value: "": has invalid value: Odd',
        'count: Invalid value: "": needs to be unset',
      ],
    ],
    changes: [
      [event, { ...event, series: { count: 2, lastObservedTime: eventTime } }],
      [event, { ...event, note: 'n' }, 'message: Invalid value: "n": field is immutable'],
    ],
    rows: [[event, ['60s', 'Normal', 'R', 'pod/p', '', 'c.io/x, i', '', '60s', 1, 'x']]],
  });

  it('round-trip between core/v1 and events.k8s.io/v1', () => {
    const object = created(eventsV1, { ...event, note: 'n' });
    const { toStored, fromStored } = must(eventsV1.storedAs);
    expect(toStored(object)).toMatchObject({ apiVersion: 'v1', involvedObject, message: 'n' });
    expect(fromStored(toStored(object))).toEqual(object);
    expect(eventsV1.fieldReader('regarding.name')?.(object)).toBe('p');
    expect(eventsV1.fieldReader('involvedObject.name')).toBeUndefined();
  });
});
