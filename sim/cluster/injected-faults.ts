/** The hosts and pods at which the timeline has aimed a fault. Operations, such as a rollout or a drain, are not faults. */
export class InjectedFaults {
  hasAny = false;
  readonly #untilMillis = new Map<string, number>();

  /** `subjects` are names of hosts or UIDs of pods. For a fault whose end is unknown, `untilMillis` is its start. */
  add(subjects: readonly string[], untilMillis: number): void {
    this.hasAny = true;
    for (const subject of subjects) this.#untilMillis.set(subject, untilMillis);
  }

  untilMillis(subject: string): number {
    return this.#untilMillis.get(subject) ?? -Infinity;
  }
}
