/** A queue policy in another process. docs/reference/policy-protocol.md specifies the messages. */

import { suggestion } from '../../base/nearest.ts';
import type {
  Candidate,
  JobInfo,
  Layout,
  NodeInfo,
  Pass,
  Placement,
  PreemptionCost,
  QueuePolicy,
  Series,
  SeriesSubject,
} from '../../scheduler/jobs/queue-policy.ts';
import type { PolicyPart } from '../../scheduler/loading/combine.ts';
import type { PolicyHost } from '../../scheduler/loading/link-policy.ts';
import { checkDefaults, resolveParameters } from '../../scheduler/loading/parameters.ts';
import { PolicyError } from '../../scheduler/policies/policy-error.ts';
import { PolicyProcess } from './policy-process.ts';

const protocolVersion = 1;
/** How long the process may take to send `hello`. Importing a machine learning library is slow. */
const helloTimeoutMillis = 60_000;
/** How long it may take for each later message, unless its `hello` states another limit. */
const messageTimeoutMillisDefault = 10_000;
/** Ends a pass that would never end. */
const requestsPerPassMax = 1_000_000;
const shownLengthMax = 80;

/** The fields that each message from the process may have, besides `type`. */
const fieldsOf = {
  hello: ['version', 'parameters', 'clairvoyant', 'preemption', 'timeoutMillis', 'uses'],
  start: ['job', 'placement'],
  resize: ['job', 'placement', 'cost'],
  speed: ['job', 'layouts', 'batchSize'],
  setBatchSize: ['job', 'batchSize'],
  job: ['job'],
  preempt: ['job', 'cost'],
  evict: ['job', 'cost'],
  charge: ['job', 'millis'],
  findPlacement: ['job'],
  candidates: ['job'],
  eligible: ['job'],
  nodes: [],
  series: ['name', 'subject', 'atMillis', 'fromMillis', 'toMillis'],
  pools: [],
  scalePool: ['pool', 'nodeCount'],
  services: [],
  scaleService: ['service', 'replicas'],
  beginTrial: [],
  endTrial: ['keep'],
  done: ['wakeAtMillis'],
  error: ['message'],
} as const;

type MessageType = keyof typeof fieldsOf;
/** The job engine validates the values that are passed on to it. */
type Message = { readonly type: MessageType } & Readonly<
  Partial<Record<(typeof fieldsOf)[MessageType][number], unknown>>
>;

export const startCommand: NonNullable<PolicyHost['startCommand']> = (
  policy,
  { name, words, values },
): PolicyPart => {
  const external = new ExternalPolicy(policy, new PolicyProcess(words));
  const queue = external.greet(values);
  const readsUsage = queue.uses?.includes('usage') === true;
  return { name, queue, readsUsage, sortsJobs: true, dispose: () => external.dispose() };
};

class ExternalPolicy {
  readonly #name: string;
  readonly #process: PolicyProcess;
  /** The jobs that the process knows, by name. */
  readonly #jobs = new Map<string, JobInfo>();
  #timeoutMillis = helloTimeoutMillis;
  /** The `init` message. It needs no response, so it is sent with the first pass. */
  #unsent = '';
  #requestsLeft = 0;

  constructor(name: string, process: PolicyProcess) {
    this.#name = name;
    this.#process = process;
  }

  /** Waits for `hello`, and returns the policy that it declares. @throws PolicyError */
  greet(values: Readonly<Record<string, string>>): QueuePolicy {
    const hello = this.#exchange('', 'at the start');
    const {
      type,
      version,
      parameters = {},
      clairvoyant = false,
      preemption,
      timeoutMillis,
      uses = [],
    } = hello;
    if (type !== 'hello') this.#fail(`sent ${type} as its first message: expected hello`);
    if (version !== protocolVersion) {
      this.#fail(
        `uses version ${JSON.stringify(version)} of the protocol: expected version ${protocolVersion}`,
      );
    }
    if (typeof clairvoyant !== 'boolean') this.#fail('invalid clairvoyant in hello: expected true or false');
    if (timeoutMillis !== undefined && !(typeof timeoutMillis === 'number' && timeoutMillis > 0)) {
      this.#fail('invalid timeoutMillis in hello: expected a positive number');
    }
    if (!Array.isArray(uses) || uses.some((each) => each !== 'usage'))
      this.#fail('invalid uses in hello: expected ["usage"]');
    this.#timeoutMillis = timeoutMillis ?? messageTimeoutMillisDefault;
    try {
      this.#unsent = lineOf({
        type: 'init',
        parameters: resolveParameters(checkDefaults(parameters), values),
      });
    } catch (error) {
      this.#fail((error as Error).message);
    }
    return {
      clairvoyant,
      uses,
      ...(preemption !== undefined && { preemption: preemption as Partial<PreemptionCost> }),
      schedule: (pass) => this.#schedule(pass),
    };
  }

  dispose(): void {
    this.#process.stop('gracefully');
  }

  #schedule(pass: Pass): void {
    const { nowMillis, submitted, ended, requeued, capacity, free } = pass;
    for (const { name } of ended) this.#jobs.delete(name);
    for (const job of submitted) this.#jobs.set(job.name, job);
    const text =
      this.#unsent + lineOf({ type: 'pass', nowMillis, ended, submitted, requeued, capacity, free });
    this.#unsent = '';
    this.#requestsLeft = requestsPerPassMax;
    const { wakeAtMillis } = this.#serveUntil('done', text, pass);
    if (wakeAtMillis !== undefined)
      pass.wakeAt(wakeAtMillis === 'never' ? Infinity : (wakeAtMillis as number));
  }

  /** Sends `text`, and performs requests up to the message `last`, which it returns. */
  #serveUntil(last: 'done' | 'endTrial', text: string, pass: Pass): Message {
    while (this.#requestsLeft-- > 0) {
      const message = this.#exchange(text, `in the pass at ${pass.nowMillis} ms`);
      if (message.type === last) return message;
      text = lineOf({ type: 'result', ...this.#perform(message, pass) });
    }
    this.#fail(`sent ${requestsPerPassMax} requests in one pass without done`);
  }

  /** Returns the fields of the result. */
  #perform(message: Message, pass: Pass): object {
    const { type } = message;
    if (type === 'hello') this.#fail('sent hello twice');
    if (type === 'done' || type === 'endTrial')
      this.#fail(`sent ${type}: expected one endTrial for each beginTrial`);
    if (type === 'beginTrial') {
      const attempt = () => this.#serveUntil('endTrial', lineOf({ type: 'result' }), pass).keep as boolean;
      return { kept: pass.trial(attempt), free: pass.free };
    }
    if (type === 'nodes') return { nodes: pass.nodes.map(plainNode) };
    if (type === 'series') return this.#readSeries(message, pass.series);
    if (type === 'pools') return { pools: pass.pools, unfit: pass.unfit };
    if (type === 'services') return { services: pass.services };
    if (type === 'scaleService') {
      pass.scaleService(message.service as string, message.replicas as number);
      return {};
    }
    if (type === 'scalePool') {
      pass.scalePool(message.pool as string, message.nodeCount as number);
      return {};
    }
    const job = this.#jobs.get(message.job as string);
    if (job === undefined) {
      this.#fail(
        `sent ${type} for job ${JSON.stringify(message.job)}: expected the name of a job that has not ended`,
      );
    }
    if (type === 'findPlacement') return { placement: pass.findPlacement(job) ?? null };
    if (type === 'candidates' || type === 'eligible')
      return { candidates: pass[type](job).map(plainCandidate) };
    if (type === 'speed') {
      if (!Array.isArray(message.layouts))
        this.#fail('sent speed without layouts: expected an array of layouts');
      const batchSize = message.batchSize as number | undefined;
      return { speeds: (message.layouts as Layout[]).map((layout) => pass.speed(job, layout, batchSize)) };
    }
    const cost = message.cost as Partial<PreemptionCost> | undefined;
    if (type === 'resize')
      return { resized: pass.resize(job, message.placement as Placement, cost), job, free: pass.free };
    if (type === 'start') {
      return { started: pass.start(job, message.placement as Placement | undefined), job, free: pass.free };
    }
    if (type === 'preempt' || type === 'evict') pass[type](job, cost);
    else if (type === 'charge') pass.charge(job, message.millis as number);
    else if (type === 'setBatchSize') pass.setBatchSize(job, message.batchSize as number);
    return { job, free: pass.free };
  }

  #readSeries(message: Message, series: Series): object {
    const [name, subject] = [message.name as string | undefined, (message.subject ?? {}) as SeriesSubject];
    const [from, to] = [message.fromMillis as number, message.toMillis as number];
    if (name === undefined) return { names: series.names };
    try {
      if ((from ?? to) === undefined)
        return { value: series.at(name, subject, message.atMillis as number | undefined) ?? null };
      if (message.atMillis !== undefined)
        throw new Error('sent series with atMillis and a period: remove one');
      return {
        steps: series.steps(name, subject, from, to),
        mean: series.mean(name, subject, from, to) ?? null,
      };
    } catch (error) {
      this.#fail((error as Error).message);
    }
  }

  /** Sends `text`, and returns the next message without its null fields. `when` is for errors. */
  #exchange(text: string, when: string): Message {
    const line = this.#process.exchange(text, this.#timeoutMillis);
    if (line === undefined) {
      this.#fail(
        `sent no message for ${this.#timeoutMillis / 1000} s ${when}: end each message with a newline and flush it, or raise timeoutMillis in hello`,
      );
    }
    if (typeof line !== 'string') this.#fail(`${line.problem} (${when})`);
    const value = parseObject(line);
    if (value === undefined) {
      const shown = JSON.stringify(
        line.length > shownLengthMax ? `${line.slice(0, shownLengthMax)}...` : line,
      );
      this.#fail(
        `wrote ${shown} ${when}: expected one JSON object per line; print to standard error instead`,
      );
    }
    const { type, ...fields } = value;
    const types = Object.keys(fieldsOf);
    if (typeof type !== 'string' || !types.includes(type)) {
      this.#fail(
        `sent the unknown type ${JSON.stringify(type)}: expected one of ${types.join(', ')}${suggestion(String(type), types)}`,
      );
    }
    const known: readonly string[] = fieldsOf[type as MessageType];
    const unknown = Object.keys(fields).find((field) => !known.includes(field));
    if (unknown !== undefined) {
      this.#fail(
        `sent ${type} with the unknown field ${JSON.stringify(unknown)}${suggestion(unknown, known)}`,
      );
    }
    if (type === 'error') this.#fail(String(fields['message']).replace(/\s*\n\s*/g, ' '));
    return Object.fromEntries(Object.entries(value).filter(([, field]) => field !== null)) as Message;
  }

  #fail(problem: string): never {
    this.#process.stop('at-once');
    throw new PolicyError(this.#name, problem);
  }
}

function lineOf(message: object): string {
  return `${JSON.stringify(message)}\n`;
}

function parseObject(line: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const value: unknown = JSON.parse(line);
    return typeof value === 'object' && value !== null && !Array.isArray(value)
      ? (value as Record<string, unknown>)
      : undefined;
  } catch {
    return undefined;
  }
}

function plainNode({ name, labels, allocatable, requested, gpus, usage, images }: NodeInfo): object {
  const { milliCpu, memoryBytes, others } = requested;
  return {
    name,
    labels,
    allocatable,
    requested: { milliCpu, memoryBytes, others },
    gpus,
    usage,
    ...(images.size > 0 && { images: Object.fromEntries(images) }),
  };
}

function plainCandidate({ node, room }: Candidate): object {
  return { node: plainNode(node), room };
}
