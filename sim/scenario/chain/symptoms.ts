import { namesText, type ChainLink } from './link.ts';

/** The most links that each source gets. Of two sources that report the same error, the first is shown. */
const linksMax = {
  extension: 5,
  resource: 4,
  health: 4,
  object: 5,
  write: 3,
  request: 3,
  event: 3,
  error: 2,
  log: 2,
} as const;
type Source = keyof typeof linksMax;
const sources = Object.keys(linksMax) as Source[];
/** These report changes. The others report errors, which components repeat and pass on. */
const changeSources: ReadonlySet<Source> = new Set(['extension', 'resource', 'health', 'object', 'write']);
/** The sources whose symptoms have a known end. */
const periodSources: ReadonlySet<Source> = new Set(['resource', 'health']);
/** Logs mostly repeat the other sources, so they are the first to be omitted. */
const effectsMax = 12;
export const groupsPerSourceMax = 200;
/** As many as a scenario can have agents. */
const subjectsPerGroupMax = 1000;
/**
 * Subjects share a link if a symptom began for all of them within this time. A link shows only one time, so
 * it must not join the effects of separate faults.
 */
const togetherMillis = 250;
/** A group gets at most this many links. The last one then spans all remaining subjects. */
const linksPerGroupMax = 5;
/** Errors are usual while a cluster starts. The start-up ends at this time, or with the first fault. */
const startUpMillisMax = 15_000;
/** An error of the start-up has ended if it is not repeated within this time, or within its backoff. */
const retryMillis = 2000;
/** A symptom is preferred if it occurred at most this long before the violation. */
const recentMillis = 30_000;
/** A shorter error, such as "timeout", is part of too many others to identify a cause. */
const distinctLengthMin = 12;

/** One occurrence of something that went wrong. It is shown as `SUBJECT: WHAT: ERROR`. */
export interface Symptom {
  readonly source: Source;
  readonly subject: string;
  readonly what: string;
  readonly error?: string | undefined;
  /** The program or step whose write this is. Writes are grouped only if they are the same. */
  readonly actor?: string | undefined;
  /** Reports whether the problem remains, for a symptom that is not repeated while it does. */
  readonly isCurrent?: () => boolean;
}

interface Occurrences {
  readonly first: Symptom;
  latest: Symptom;
  readonly firstMillis: number;
  lastMillis: number;
  count: number;
}

interface Group extends Occurrences {
  readonly subjects: Map<string, Occurrences>;
}

/** Groups the symptoms of a run that differ only in names and numbers, and selects a few to show. */
export class Symptoms {
  /** Each source's groups, the least recently seen first. */
  readonly #groups = new Map(sources.map((source) => [source, new Map<string, Group>()]));
  #startUpEndMillis = startUpMillisMax;

  endStartUp(atMillis: number): void {
    this.#startUpEndMillis = Math.min(this.#startUpEndMillis, atMillis);
  }

  add(symptom: Symptom, atMillis: number, untilMillis = atMillis): void {
    const groups = this.#groups.get(symptom.source)!;
    const { what, error, actor, subject } = symptom;
    const key = actor === undefined ? patternOf(`${what}: ${error}`) : `${what} ${actor}`;
    let group = groups.get(key);
    const none = { first: symptom, latest: symptom, firstMillis: atMillis, lastMillis: 0, count: 0 };
    if (group === undefined || this.#isStartUpNoise(group, atMillis))
      group = { ...none, subjects: new Map() };
    const known = group.subjects.get(subject);
    const own = known === undefined || this.#isStartUpNoise(known, atMillis) ? none : known;
    if (known !== undefined || group.subjects.size < subjectsPerGroupMax) group.subjects.set(subject, own);
    for (const one of [group, own]) {
      one.latest = symptom;
      one.lastMillis = Math.max(one.lastMillis, untilMillis);
      one.count++;
    }
    groups.delete(key);
    groups.set(key, group);
    if (groups.size > groupsPerSourceMax) groups.delete(groups.keys().next().value!);
  }

  /** Returns the effects that began by the time of a violation, with the subjects that they reached by `endMillis`. */
  links(violatedMillis: number, endMillis = violatedMillis): readonly ChainLink[] {
    const isRecent = ({ latest, lastMillis }: Group): boolean =>
      lastMillis >= violatedMillis - recentMillis || latest.isCurrent?.() === true;
    const checkedMillis = violatedMillis < this.#startUpEndMillis ? violatedMillis : Infinity;
    const shown: Group[] = [];
    for (const [source, groups] of this.#groups) {
      const candidates = [...groups.values()]
        .filter((one) => one.firstMillis <= violatedMillis && !this.#isStartUpNoise(one, checkedMillis))
        .toSorted((a, b) => a.firstMillis - b.firstMillis);
      const lengthMax = Math.min(effectsMax, shown.length + linksMax[source]);
      // The earliest may be the cause of the others, even if it has ended.
      const preferred = candidates.filter((one, i) => i === 0 || isRecent(one));
      for (const group of new Set([...preferred, ...candidates]))
        if (shown.length < lengthMax && !shown.some(({ latest }) => repeats(group.latest, latest)))
          shown.push(group);
    }
    return shown.flatMap((group) => linksOf(group, endMillis));
  }

  #isStartUpNoise({ latest, firstMillis, lastMillis }: Occurrences, nowMillis: number): boolean {
    if (changeSources.has(latest.source)) return false;
    if (lastMillis >= this.#startUpEndMillis || latest.isCurrent?.() === true) return false;
    return nowMillis - lastMillis > Math.max(retryMillis, 2 * (lastMillis - firstMillis));
  }
}

/** Replaces the parts of a message that vary between occurrences: URL paths, generated names and numbers. */
function patternOf(text: string): string {
  return text
    .replaceAll(/https?:\S+|\b[A-Z]{3,6} \/\S+|^\S+ "[^"]*" is|(?<=: )\S+ "[^"]*" is/g, '#')
    .replaceAll(/[\w.-]+/g, (word) => (/\d|-[b-df-hj-np-tv-xz]{5}$/.test(word) ? '#' : word));
}

/** Reports whether a symptom adds little to one that is shown, because components pass an error on. */
function repeats(symptom: Symptom, shown: Symptom): boolean {
  if (changeSources.has(symptom.source)) return false;
  if (symptom.source === 'log' && symptom.what === shown.what) return true;
  const [a, b] = [patternOf(symptom.error ?? ''), patternOf(shown.error ?? '')];
  return Math.min(a.length, b.length) >= distinctLengthMin && (a.includes(b) || b.includes(a));
}

/** Returns a link for each set of subjects that had the symptom together, so that a cascade shows as one. */
function linksOf({ subjects }: Group, endMillis: number): readonly ChainLink[] {
  const sets: Occurrences[][] = [];
  for (const one of [...subjects.values()].toSorted((a, b) => a.firstMillis - b.firstMillis)) {
    if (one.firstMillis > endMillis) break;
    const set = sets.find(([first]) => areTogether(first!, one)) ?? sets[linksPerGroupMax - 1];
    if (set === undefined) sets.push([one]);
    else set.push(one);
  }
  return sets.map(linkOf);
}

/** A period of bad health must also end at the same time. Infinity stands for one that has not ended. */
function areTogether(first: Occurrences, other: Occurrences): boolean {
  const endsApart =
    periodSources.has(first.latest.source) && Math.abs(other.lastMillis - first.lastMillis) > togetherMillis;
  return other.firstMillis - first.firstMillis <= togetherMillis && !endsApart;
}

function linkOf(set: readonly Occurrences[]): ChainLink {
  const { first, latest, firstMillis } = set[0]!;
  const count = set.reduce((sum, one) => sum + one.count, 0);
  const lastMillis = Math.max(...set.map((one) => one.lastMillis));
  // Lasting errors are sampled, so their count has no meaning.
  const isRepeated = count > set.length && latest.source !== 'error';
  const isInTurn = set.some((one) => !areTogether(set[0]!, one));
  const names = namesText(set.map((one) => one.latest.subject)) + (isInTurn ? ', at different times' : '');
  // A link has the time of the first change of an object, so it has the figures of that change too.
  const shown = latest.source === 'object' ? first : latest;
  const what = shown.actor === undefined ? shown.what : `${shown.what} by ${shown.actor}`;
  return {
    atMillis: firstMillis,
    kind: 'effect',
    text: [names, what, shown.error].filter(Boolean).join(': '),
    ...(isRepeated && { count }),
    ...(lastMillis > firstMillis &&
      lastMillis < Infinity &&
      (isRepeated || isInTurn || periodSources.has(latest.source)) && { untilMillis: lastMillis }),
  };
}
