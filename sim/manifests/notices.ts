import { inactiveObject, type InactiveObject } from './inactive-objects.ts';
import { titleOf, type Manifest } from './manifest.ts';
import type { ObjectName, ReaderFinding, ReaderReport, ReleaseReference } from './reader-report.ts';

/** The number of further objects that one notice names. */
const namesShownMax = 20;

/** How the simulation treats one object differently from the user's cluster. */
export interface ObjectNote {
  /** A `stand-in` is an assumption, and a `skipped` object is not tested. An `info` loses nothing. */
  readonly type: 'stand-in' | 'skipped' | 'adapted' | 'info';
  /** The kind and name, such as `Secret tls`. */
  readonly object: string;
  readonly location: string;
  /** Continues a sentence whose subject is the object. */
  readonly text: string;
  /** Set for a `skipped` object that would act on a real cluster. */
  readonly inactive?: InactiveObject;
}

export function repeatedKey(location: string): string {
  return `${location}: a key is repeated, so only its last value applies`;
}

/** Collects what the readers report. Objects of one kind with the same notice share a line. */
export class Notices implements ReaderReport {
  readonly findings: ReaderFinding[] = [];
  readonly references: ReleaseReference[] = [];
  readonly defined: ObjectName[] = [];
  /** The first notice and the names of the further objects, by kind and text. */
  readonly #groups = new Map<string, { readonly first: string; readonly others: Set<string> }>();

  readonly #notes = new Map<string, ObjectNote>();

  get notes(): readonly ObjectNote[] {
    return [...this.#notes.values()];
  }

  get lines(): readonly string[] {
    return [...this.#groups.values()].map(({ first, others }) => {
      const more = others.size > namesShownMax ? ` and ${others.size - namesShownMax} more` : '';
      return others.size === 0
        ? first
        : `${first} (also ${[...others].slice(0, namesShownMax).join(', ')}${more})`;
    });
  }

  add(line: string): void {
    this.#groups.set(line, { first: line, others: new Set() });
  }

  /** `text` continues a sentence whose subject is the object. */
  addFor(
    { object, location }: Pick<Manifest, 'object' | 'location'>,
    text: string,
    type: ObjectNote['type'],
  ): void {
    this.addNote({ type, object: titleOf(object), location, text });
  }

  /** Records an object that has no effect only in simulation. `namespace` applies if it has none. */
  addInactive(
    { object, location }: Pick<Manifest, 'object' | 'location'>,
    text: string,
    namespace: string | undefined,
  ): void {
    const inactive = inactiveObject(object, namespace);
    this.addNote({ type: 'skipped', object: titleOf(object), location, text, inactive });
  }

  addNote(note: ObjectNote): void {
    const [kind, ...name] = note.object.split(' ');
    const [key, line] = [`${kind} ${note.text}`, `${note.location}: ${note.object} ${note.text}`];
    this.#notes.set(line, note);
    const group = this.#groups.get(key);
    if (group === undefined) this.#groups.set(key, { first: line, others: new Set() });
    else if (group.first !== line) group.others.add(name.join(' '));
  }
}
