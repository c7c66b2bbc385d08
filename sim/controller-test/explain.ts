/** Describes changes and faults in words. */

import { mapOf } from '../../src/api/formats/json.ts';
import type { Change } from '../scenario/controller-run/controller-test.ts';
import type { Fault, Point } from '../scenario/controller-run/plan.ts';
import type { ObjectEvent, Verb } from '../scenario/controller-run/run-record.ts';

const gerunds: Readonly<Record<Verb, string>> = {
  create: 'creating',
  update: 'updating',
  status: 'updating the status of',
  delete: 'deleting',
  remove: 'removing the last finalizer of',
};
const participles: Readonly<Record<Verb, string>> = {
  create: 'is created',
  update: 'is updated',
  status: 'changes its status',
  delete: 'starts terminating',
  remove: 'is removed',
};
const operationsShownMax = 3;

export function changeTitle(change: Change): string {
  const titles = change.slice(0, operationsShownMax).map((operation) => {
    const [verb, value] = Object.entries(operation)[0]!;
    const { kind, metadata, namespace: _, ...fields } = mapOf(value);
    if (verb === 'apply')
      return `apply ${String(kind)} ${String(mapOf(metadata)['name'] ?? mapOf(metadata)['generateName'])}`;
    const words = Object.entries(fields).map(
      ([key, one]) => `${key} ${typeof one === 'string' ? one : JSON.stringify(one)}`,
    );
    return [verb, ...words].join(' ');
  });
  const more = change.length - operationsShownMax;
  return `${titles.join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}

/** `events` are those of the failing run, and `usual` those of the fault-free one. */
export function explainFault(
  fault: Fault,
  events: readonly ObjectEvent[],
  usual: readonly ObjectEvent[],
): string {
  const isAt = (point: Point) => (event: ObjectEvent) =>
    event.change === fault.change && event.point === point;
  const describe = (point: Point, text: (event: ObjectEvent) => string): string => {
    const event = events.find(isAt(point)) ?? usual.find(isAt(point));
    return event === undefined ? point : text(event);
  };
  const between = (point: Point): string => {
    const index = usual.findIndex(isAt(point));
    const next = usual.find(
      (event, i) => index >= 0 && i > index && event.isByController && event.change === fault.change,
    );
    return `after ${describe(point, writeText)}${next === undefined ? '' : `, before ${writeText(next)}`}`;
  };
  switch (fault.fault) {
    case 'crash':
      return `crash ${between(fault.after)}`;
    case 'interrupt':
      return `${fault.by === undefined ? 'the next change' : `change ${fault.by}`} arrives ${between(fault.after)}`;
    case 'hide':
      if (fault.only !== undefined)
        return `the ${fault.only} informer falls behind${fault.event === undefined ? ', and the next change follows at once' : ` when ${describe(fault.event, eventText)}`}`;
      return fault.event === undefined
        ? 'the informers miss the change, because the next one follows at once'
        : `the informer misses that ${describe(fault.event, eventText)}, and sees only a later state`;
    case 'stale': {
      const [before, event] = [
        fault.before && describe(fault.before, writeText),
        fault.event && describe(fault.event, eventText),
      ];
      const time = before ? `before ${before}` : event ? `in which ${event}` : 'right after this change';
      return `restart after change ${fault.restart} against a stale API server, which shows the state${fault.only ? ` of each ${fault.only}` : ''} ${time}`;
    }
    case 'reject-write':
    case 'lose-response':
    case 'delay-write': {
      const effect = {
        'reject-write': 'status 500',
        'lose-response': 'a lost response',
        'delay-write': 'a delay',
      };
      return `${effect[fault.fault]} for write request ${fault.nth}${fault.count > 1 ? ` to ${fault.nth + fault.count - 1}` : ''}`;
    }
    case 'lag':
      return `the ${fault.kind} informer lags by up to ${fault.millis} ms`;
    case 'kill':
      return `crash ${fault.at} ms after the change`;
    default:
      return `${fault.fault.replace('-', ' ')} of ${fault.millis} ms, ${fault.at} ms after the change`;
  }
}

function writeText({ verb, kind, name }: ObjectEvent): string {
  return `${gerunds[verb]} ${kind} ${name}`;
}

function eventText({ verb, kind, name }: ObjectEvent): string {
  return `${kind} ${name} ${participles[verb]}`;
}
