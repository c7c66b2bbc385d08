import { RandomStream } from '../../../sim/engine/core/random-streams.ts';
import { listOf, mapOf, textOf, type JsonMap } from '../../../src/api/formats/json.ts';
import { formatTime } from '../../../src/api/formats/time.ts';
import type { Specimen } from '../../api/specimens/specimens.ts';
import type { ApiResponse, ApiServerProcess } from '../../e2e/apiserver-process.ts';
import { statementsOf, valuesOf, maskVolatile } from '../responses/statements.ts';
import { merge, generateStep, type Step } from './steps.ts';

/** A step and its result. */
export interface StepResult {
  /** `Service PATCH /status?fieldManager=a {…}` */
  readonly request: string;
  readonly response: readonly string[];
  /** The stored object after the step. */
  readonly state: readonly string[];
}

/** Runs random steps on a server and yields their results. The name of `template` seeds the steps. */
export async function* runHistory(
  server: ApiServerProcess,
  template: Specimen,
): AsyncGenerator<StepResult, never> {
  const path = `${template.collection}/${template.name}`;
  const send = ({ method, suffix, type, body }: Step): Promise<ApiResponse> =>
    server.request(method, path + suffix, body, { 'content-type': `application/${type}` });
  let before: JsonMap = {};
  for (let second = 0; ; second++) {
    const step = generateStep(template, before, new RandomStream(`${template.name}/${second}`));
    const response = await send(step);
    const { status, body } = await server.request('GET', path);
    const after = status === 404 ? {} : body;
    // kube-apiserver rebuilds the finalizers of a deleted namespace from a Go map, so their order is random.
    const { finalizers } = mapOf(after['metadata']);
    const isShuffled =
      template.resource.kind === 'Namespace' && step.method === 'DELETE' && listOf(finalizers).length > 1;
    if (isShuffled) for (const { metadata } of [after, response.body]) metadata?.finalizers?.sort();
    yield {
      request: `${template.resource.kind} ${step.method} ${step.suffix} ${JSON.stringify(step.body)}`,
      response: [String(response.status), ...statementsOf(response)],
      state: [
        ...valuesOf(after, 'stored').map(maskVolatile),
        `managers: ${entriesOf(after).length}`,
        `written: ${versionOf(after) !== versionOf(before)}`,
      ],
    };
    before = isShuffled ? (await send(merge('', { metadata: { finalizers } }))).body : after;
    for (const one of planBackdating(before, second)) before = (await send(one)).body;
  }
}

/**
 * Returns the steps that move new managed fields timestamps to a fixed second in 2001. That shows which
 * timestamps the next step renews, independently of the clock. The server ignores a write that changes only
 * timestamps, so the first step clears the managed fields.
 */
function planBackdating(object: JsonMap, second: number): readonly Step[] {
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
