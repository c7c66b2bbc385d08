import { RandomStream } from '../../../sim/core/random-streams.ts';
import { listOf, mapOf, textOf, type JsonMap } from '../../../src/api/formats/json.ts';
import { formatTime } from '../../../src/api/formats/time.ts';
import type { Specimen } from '../../api/specimens/specimens.ts';
import type { ApiResponse, ApiServerProcess } from '../../e2e/apiserver-process.ts';
import { statementsOf, valuesOf, withoutChance } from '../answers/statements.ts';
import { merge, stepOf, type Step } from './steps.ts';

/** A step, and what came of it. */
export interface Chapter {
  /** `Service PATCH /status?fieldManager=a {…}` */
  readonly question: string;
  readonly answer: readonly string[];
  /** What is stored after it. */
  readonly state: readonly string[];
}

/** What a server makes of the steps of which the name of `wish` is the seed. */
export async function* historyOf(server: ApiServerProcess, wish: Specimen): AsyncGenerator<Chapter, never> {
  const path = `${wish.collection}/${wish.name}`;
  const send = ({ method, suffix, type, body }: Step): Promise<ApiResponse> =>
    server.ask(method, path + suffix, body, { 'content-type': `application/${type}` });
  let before: JsonMap = {};
  for (let second = 0; ; second++) {
    const step = stepOf(wish, before, new RandomStream(`${wish.name}/${second}`));
    const answer = await send(step);
    const { status, body } = await server.ask('GET', path);
    const after = status === 404 ? {} : body;
    yield {
      question: `${wish.resource.kind} ${step.method} ${step.suffix} ${JSON.stringify(step.body)}${status === 404 ? ' gone' : ''}`,
      answer: [String(answer.status), ...statementsOf(answer)],
      state: [
        ...valuesOf(after, 'stored').map(withoutChance),
        `managers: ${entriesOf(after).length}`,
        `written: ${versionOf(after) !== versionOf(before)}`,
      ],
    };
    before = after;
    for (const one of ageing(after, second)) before = (await send(one)).body;
  }
}

/**
 * Moves the managers' new times to a second of 2001: so it shows which of them the next step renews, and nothing depends on when a
 * clock ticks. A write of nothing but times would be ignored, so the managers are forgotten first.
 */
function ageing(object: JsonMap, second: number): readonly Step[] {
  const isNew = ({ time }: JsonMap): boolean => textOf(time) > '2002';
  if (!entriesOf(object).some(isNew)) return [];
  const time = formatTime(Date.UTC(2001, 0, 1, 0, 0, second));
  const aged = entriesOf(object).map((entry) => (isNew(entry) ? { ...entry, time } : entry));
  return [[{}], aged].map((managedFields) => merge('', { metadata: { managedFields } }));
}

function entriesOf({ metadata }: JsonMap): readonly JsonMap[] {
  return listOf(mapOf(metadata)['managedFields']).map(mapOf);
}

function versionOf({ metadata }: JsonMap): unknown {
  return mapOf(metadata)['resourceVersion'];
}
