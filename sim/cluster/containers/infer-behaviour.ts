/** Derives the parts of a behaviour that a container's manifest reveals, other than its dependencies. */

import { mustParseQuantity, quantityValue } from '../../../src/api/formats/quantity.ts';
import type { Container } from '../../../src/api/types/pod.ts';
import type { Behaviour, PodLike } from './behaviour.ts';
import { declaredPorts } from './pod-ports.ts';
import type { Setting } from './container-settings.ts';

/** The time after which a process has used all the memory that it is configured to use. */
export const heapFillTime = '60s';
export const promptExit = { after: '500ms', code: 0 };
/** What a process uses in all, relative to its heap. */
const heapOverhead = 1.05;
/** The options of the JVM, Redis and Node.js. The last is in mebibytes. */
const heapOptions =
  /(?<![\w-])(?:(?:(?:-J)?-Xmx|-XX:MaxHeapSize=|(?:--)?maxmemory[ =])(\d{1,15})([kmg]?)b?|--max[-_]old[-_]space[-_]size[ =](\d{1,9}))\b/gi;
const daemonImages =
  /(?:^|\/)(?:(?:cloud-?sql|gce|alloydb-auth|istio)-proxy|proxyv2|linkerd[\w-]*[-/]proxy|envoy|(?:aws-for-)?fluent-?(?:bit|d)|filebeat|promtail|pgbouncer|(?:otel|opentelemetry)-collector)(?:-(?:contrib|k8s|alpine|distroless|oss))?(?:[:@]|$)/;
const stopCommand =
  /(?:^|[;&|({'"]\s*|\s-\w*c\s+|\b(?:then|do|else|exec|sudo|xargs)\s+|bin\/)(?:p?kill|killall|scuttle)(?:[\s;]|$)|(?::\d+\/|--)(?:quitquitquit|shutdown)(?![\w-])/;

/** Returns the memory that the container is configured to use, if that exceeds its limit. */
export function excessHeap(
  pod: PodLike,
  container: Container,
  settings: readonly Setting[],
): { readonly bytes: number; readonly source: string } | undefined {
  const limit = container.resources?.limits?.['memory'];
  // The other containers mount the main container's files only to copy or to watch them.
  const last = settings
    .filter(({ isFile }) => isFile !== true || container === pod.spec.containers[0])
    .toSorted((a, b) => precedenceOf(a) - precedenceOf(b))
    .flatMap(({ text, source }) => [...text.matchAll(heapOptions)].map((match) => ({ match, source })))
    .at(-1);
  if (limit === undefined || last === undefined) return undefined;
  const [, amount = last.match[3], unit = 'm'] = last.match;
  const bytes = Math.round(
    Number(amount) * 1024 ** ['', 'k', 'm', 'g'].indexOf(unit.toLowerCase()) * heapOverhead,
  );
  return bytes > quantityValue(mustParseQuantity(String(limit))) ? { bytes, source: last.source } : undefined;
}

/** Files come first, then the variables that the JVM reads before its arguments, and last `_JAVA_OPTIONS`. */
function precedenceOf({ source, isFile }: Setting): number {
  if (isFile === true) return -3;
  return { 'env JAVA_TOOL_OPTIONS': -2, 'env JDK_JAVA_OPTIONS': -1, 'env _JAVA_OPTIONS': 1 }[source] ?? 0;
}

/** Guesses the exit of a proxy or log shipper beside a task. Returns undefined for any other container. */
export function daemonExit(
  { spec: { containers, restartPolicy = 'Always' } }: PodLike,
  container: Container,
  settingsOf: (container: Container) => readonly Setting[],
): { readonly exit: NonNullable<Behaviour['exit']>; readonly evidence: string } | undefined {
  if (restartPolicy === 'Always' || containers.length < 2 || !containers.includes(container))
    return undefined;
  if (!daemonImages.test(container.image)) return undefined;
  const stopper = containers.find((one) => settingsOf(one).some(({ text }) => stopCommand.test(text)));
  return stopper === undefined
    ? { exit: 'never', evidence: 'its image is a proxy or log shipper, and no command stops it' }
    : {
        exit: promptExit,
        evidence: `container ${stopper.name} has a command that stops it`,
      };
}

/** A container that declares ports is taken to serve another target port only if a setting has it. */
export function mayListenOn(container: Container, settings: readonly Setting[], port: number): boolean {
  const option = new RegExp(`(?:(?:port|listen)\\W*|(?:\\W|0):)${port}\\b`, 'i');
  return declaredPorts(container).length === 0 || settings.some(({ text }) => option.test(text));
}
