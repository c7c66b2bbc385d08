/** The calls between the containers of one pod. */

import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { Container } from '../../../src/api/types/pod.ts';
import type { PodLike } from '../containers/behaviour.ts';
import { keyWordsOf, type Setting } from '../containers/container-settings.ts';
import { declaredPorts, handlerPorts, siblingsOf } from '../containers/pod-ports.ts';
import { blame } from '../service-report.ts';
import { ownAddressKey, whyNotNeeded } from './dependencies.ts';
import type { RequestFailure } from './request-failures.ts';

export interface LocalCall {
  readonly callee: Container;
  /** The setting from which it was inferred. */
  readonly source?: string | undefined;
  /** Why the setting is not taken for a dependency, as a clause. */
  readonly ignored?: string | undefined;
  /** Set if the callee has an option that delays its exit, for a time that the simulation does not know. */
  readonly delaysExit: boolean;
}

const loopback = /(?:\blocalhost|\b127\.0\.0\.1|\[::1\])(?::(\d{1,5}))?/;
const databaseProxies = /sql-proxy|gce-proxy|alloydb-auth|pgbouncer|proxysql/;
const databaseKey = /\b(?:db|dbhost|database|jdbc|pg|pghost|postgres(?:ql)?|(?:my)?sql)\b/;
const exitOptions = /(?<![a-z])(?:sigterm|term.timeout|drain|shutdown|trap)(?![a-z])/i;

/** Returns the other containers of the pod whose ports a container's settings name on the loopback address. */
export function findLocalReferences(
  pod: PodLike,
  caller: Container,
  settings: readonly Setting[],
): readonly LocalCall[] {
  const others = siblingsOf(pod, caller);
  const calls: LocalCall[] = [];
  for (const { text, source } of others.length === 0 ? [] : settings) {
    const match = loopback.exec(text);
    if (match === null) continue;
    const key = keyWordsOf(text);
    const port = Number(match[1] ?? separatePort(text, settings));
    if ([...declaredPorts(caller), ...handlerPorts(caller)].includes(port)) continue;
    const option = new RegExp(`(?:port\\W+|tcp:|0\\.0\\.0\\.0:|listen\\S*[ =]\\S*:)${port}\\b`, 'i');
    const callee =
      others.find((one) => declaredPorts(one).includes(port)) ??
      others.find((one) => option.test(optionsOf(one))) ??
      others.find(({ image }) => databaseKey.test(key) && databaseProxies.test(image));
    const ignored = ownAddressKey.test(key)
      ? "it seems to be the pod's own address"
      : whyNotNeeded(key, port);
    if (callee !== undefined)
      calls.push({ callee, source, ignored, delaysExit: exitOptions.test(optionsOf(callee)) });
  }
  return calls;
}

/** Returns the value of `DB_PORT` for the setting `DB_HOST`. */
function separatePort(text: string, settings: readonly Setting[]): string | undefined {
  const [, prefix] = /^([\w.-]+?)(?:host|addr|server)/.exec(text.toLowerCase()) ?? [];
  if (prefix === undefined) return undefined;
  return settings.find((one) => one.text.toLowerCase().startsWith(`${prefix}port`))?.text.match(/\d+$/)?.[0];
}

function optionsOf({ command = [], args = [], env = [] }: Container): string {
  return [...command, ...args, ...env.map(({ name, value = '' }) => `${name}=${value}`)].join(' ');
}

export function wrongOrder(
  phase: 'start' | 'stop',
  workload: ApiObject,
  caller: Container,
  { callee, source }: LocalCall,
): RequestFailure {
  const isStart = phase === 'start';
  const cause = `container ${callee.name} of ${workload.metadata.name} ${isStart ? 'had not started' : 'had stopped'} while container ${caller.name}, which calls it on localhost${source === undefined ? '' : ` (${source})`}, served requests`;
  // The caller's readiness probe may check the callee, and the callee's hook may wait for the caller.
  const { preStop } = callee.lifecycle ?? {};
  const assumed = source !== undefined && (isStart || (preStop !== undefined && preStop.sleep === undefined));
  return {
    error: cause,
    diagnosis: blame(workload, {
      reason: `sidecar-${phase}-order`,
      cause,
      ...orderAdvice(callee, isStart),
      details: { container: callee.name, assumed },
    }),
  };
}

/** A sidecar that has the advised settings is down for another reason, such as an exit. */
function orderAdvice(
  { name, restartPolicy, startupProbe }: Container,
  isStart: boolean,
): { readonly remedy?: string } {
  if (restartPolicy !== 'Always')
    return {
      remedy: `run ${name} as an init container with restartPolicy: Always${isStart ? ' and a startupProbe' : ''}`,
    };
  return isStart && startupProbe === undefined ? { remedy: `add a startupProbe to ${name}` } : {};
}
