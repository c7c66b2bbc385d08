/** Collects what a real run keeps, and writes it to the run's directory without credentials. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import type { CoreEvent } from '../../../src/api/types/core.ts';
import { secrets } from '../../../src/client/resources.ts';
import { formatYaml } from '../../../src/api/yaml/format.ts';
import { isKind, type ClusterState } from '../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation } from '../../cluster/observations.ts';
import { podProblems } from '../../cluster/pod-problems.ts';
import type { Redaction } from '../../manifests/redaction.ts';
import { recordCredentials } from '../../runner/output-guard.ts';
import type { ParsedScenario } from '../../scenario/parse-scenario.ts';
import { Recorder } from '../../scenario/recording/recorder.ts';
import {
  recordingFile,
  type PageData,
  type RecordedCall,
  type RecordedOutput,
  type Recording,
} from '../../scenario/recording/recording.ts';
import { scenarioText } from '../../scenario/scenario-text.ts';
import type { Scenario } from '../../scenario/scenario.ts';
import type { RealReport } from '../real-report.ts';
import type { TestHostCluster } from '../test-host-cluster.ts';
import { PodLogs, type ContainerLog } from './pod-logs.ts';
import { redactFiles, runRedactionOf } from './run-redaction.ts';

const eventsMax = 20_000;
/** The page has only the last lines of each file, so that it stays usable. */
const pageLinesMax = 2000;
const collectEveryMillis = 200;

type Lines = ContainerLog['lines'];

export class RunRecord implements Checker {
  readonly name = 'record';
  readonly factTypes: readonly FactType[] = ['object-changed', 'container-changed'];
  readonly recorder: Recorder;
  readonly podLogs: PodLogs;
  readonly #scenario: Scenario & Partial<Pick<ParsedScenario, 'raw'>>;
  readonly #state: ClusterState;
  readonly #events: Lines[number][] = [];
  readonly #redaction: Redaction;
  readonly #raw: ParsedScenario['raw'] | undefined;
  readonly #timer: NodeJS.Timeout;
  #epochMillis: number | undefined;

  constructor(
    scenario: Scenario & Partial<Pick<ParsedScenario, 'raw'>>,
    cluster: TestHostCluster,
    state: ClusterState,
  ) {
    this.#scenario = scenario;
    this.#state = state;
    this.#redaction = runRedactionOf(scenario);
    this.#raw = this.#redaction.data(scenario.raw);
    this.recorder = new Recorder(
      cluster,
      {
        nameOf: (member) => cluster.view.withNames(member),
        isAgent: (host) => cluster.agents.some((agent) => agent === host),
        reportsBoots: () => false,
      },
      scenarioText(this.#raw ?? {}),
    );
    this.podLogs = new PodLogs(cluster.agents.map(({ machine }) => machine));
    this.#timer = setInterval(() => this.podLogs.collect(), collectEveryMillis).unref();
  }

  /** Records the store's clients and elections, when the run's facts are replayed. */
  get storeObserver(): Checker {
    const factTypes = ['role-changed', 'client-call', 'client-return'] as const;
    return { name: this.name, factTypes, observe: (one, state) => this.recorder.observe(one, state) };
  }

  observe(observation: Observation, state: ClusterState): undefined {
    this.recorder.observe(observation, state);
    // A container may be gone again before the next poll.
    if (observation.type !== 'object-changed') return void this.podLogs.collect();
    if (!isKind(observation.object, secrets)) return;
    this.#redaction.learn({ objects: [observation.object] });
    recordCredentials({ objects: [observation.object] });
  }

  addEvent({ type = 'Normal', reason = '', message = '', involvedObject, count = 1 }: CoreEvent): void {
    const { kind = '', namespace, name = '' } = involvedObject;
    const times = count === 1 ? '' : ` (${count} times)`;
    const text = `${type} ${reason} ${kind} ${namespace ? `${namespace}/` : ''}${name}: ${message.replaceAll('\n', ' ')}${times}`;
    if (this.#events.push({ unixMillis: Date.now(), text }) > eventsMax) this.#events.shift();
  }

  /** Marks the start of the timeline. Earlier lines have negative times. */
  begin(): void {
    this.#epochMillis = Date.now();
  }

  /** Call it while the nodes' disks still exist. */
  stop(): void {
    clearInterval(this.#timer);
    this.podLogs.collect();
  }

  /** Removes credentials from a container's output or from a message. */
  redact(text: string): string {
    return this.#redaction.output(text);
  }

  /** `calls` are the operations of the workloads on the application. */
  write(directory: string, report: RealReport, calls: readonly RecordedCall[]): void {
    const epochMillis = this.#epochMillis ?? Date.now();
    const save = (file: string, lines: Lines, title: string): RecordedOutput => {
      // A Secret's value may span lines, so each of its lines counts as a value.
      const texts = this.redact(lines.map(({ text }) => text).join('\n')).split('\n');
      const timed = lines.map(({ unixMillis }, i) => ({
        at: unixMillis - epochMillis,
        text: texts[i] ?? '',
      }));
      const content = timed.map(({ at, text }) => `${(at / 1000).toFixed(3).padStart(9)} ${text}\n`);
      writeFileSync(join(directory, file), content.join(''));
      return {
        title,
        file,
        omitted: Math.max(0, timed.length - pageLinesMax),
        lines: timed.slice(-pageLinesMax),
      };
    };
    mkdirSync(join(directory, 'pods'), { recursive: true });
    const outputs = [
      save('events.log', this.#events, 'Events'),
      ...this.podLogs.logs().map(({ namespace, pod, uid, container, run, lines, isTruncated }) => {
        const id = uid.slice(0, 8);
        const notice = {
          unixMillis: lines[0]?.unixMillis ?? epochMillis,
          text: '[drydock dropped earlier lines]',
        };
        return save(
          `pods/${namespace}_${pod}_${id}_${container}_${run}.log`,
          isTruncated ? [notice, ...lines] : lines,
          `${namespace}/${pod} (${id}) ${container}${run === 0 ? '' : `, restart ${run}`}`,
        );
      }),
    ];
    const problems = podProblems(this.#state).map((one) => ({ ...one, reason: this.redact(one.reason) }));
    const recording = this.recorder.recording({ ...report, podProblems: problems }, []);
    const objects = recording.objects.map((one) => ({ ...one, state: this.redact(one.state) }));
    const allCalls = [...recording.calls, ...calls].toSorted((a, b) => a.called - b.called);
    const steps = this.#raw?.timeline ?? this.#scenario.timeline.map(({ action }) => action.name);
    const page: Omit<PageData, 'worker'> = {
      recording: {
        ...recording,
        objects,
        health: hostHealthOf(recording),
        calls: allCalls,
        outputs,
        endMillis: Math.max(1, recording.endMillis),
      },
      files: {},
      policy: undefined,
      extensions: {},
      steps: steps.map((step) => formatYaml(step, { isInline: () => true }).trim()),
    };
    writeFileSync(join(directory, recordingFile), JSON.stringify(this.#redaction.report(page)));
    redactFiles(directory, this.#redaction);
  }
}

/** Returns when the steps had each server and agent down or paused. */
function hostHealthOf({ hosts, power }: Recording): Recording['health'] {
  return hosts.flatMap(({ name, kind }, host) => {
    const changes = power.filter((one) => one.host === host);
    const downtimes = changes.flatMap(({ at, up, pausedUntil }, i) => {
      if (up && pausedUntil === undefined) return [];
      const untilMillis = pausedUntil ?? changes[i + 1]?.at;
      return {
        problem: up ? 'paused' : 'down',
        fromMillis: at,
        ...(untilMillis !== undefined && { untilMillis }),
      };
    });
    return kind === 'client' ? [] : { name, kind: 'host' as const, startMillis: 0, downtimes };
  });
}
