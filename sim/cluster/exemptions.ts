/** The exemptions that checkers count. Reports list them among the probes. */
type Exemption =
  | 'exempt-failed-daemon-pod'
  | 'exempt-missed-pod-event'
  | 'exempt-missed-untaint'
  | 'exempt-mutating-admission'
  | 'exempt-rejected-write'
  | 'exempt-reserved-volume'
  | 'exempt-surplus-daemon-pod'
  | 'exempt-untainted-pressure';

/** Counts the distinct subjects, such as object UIDs, to which each exemption was granted in a run. */
export class Exemptions {
  readonly #subjects = new Map<string, Set<string>>();

  /** Returns `hasCause`, and counts the subject if it is true. */
  grant(name: Exemption, subject: string, hasCause: boolean): boolean {
    if (hasCause) this.#subjects.set(name, (this.#subjects.get(name) ?? new Set<string>()).add(subject));
    return hasCause;
  }

  get counts(): Readonly<Record<string, number>> {
    return Object.fromEntries([...this.#subjects].map(([name, { size }]) => [name, size]));
  }
}
