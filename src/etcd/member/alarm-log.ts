import type { Logger } from '../../platform/logger.ts';
import type { Alarm, AlarmType } from '../storage/alarms.ts';

const remedies: Readonly<Record<AlarmType, string>> = {
  nospace:
    'delete keys and compact, or raise the limit that was reached; then run `etcdctl alarm disarm` (`drydock server` compacts and disarms by itself)',
  corrupt: 'replace the member whose data differs; then run `etcdctl alarm disarm`',
};

/** Logs each alarm of the cluster once when this member learns of it, and once when it is disarmed. */
export class AlarmLog {
  readonly #logger: Logger;
  #logged: readonly Alarm[] = [];

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  update(active: readonly Alarm[]): void {
    for (const { alarm, memberId } of missingFrom(this.#logged, active))
      this.#logger.warn('alarm raised', {
        alarm: alarm.toUpperCase(),
        from: memberId,
        remedy: remedies[alarm],
      });
    for (const { alarm, memberId } of missingFrom(active, this.#logged))
      this.#logger.warn('alarm disarmed', { alarm: alarm.toUpperCase(), from: memberId });
    this.#logged = active;
  }
}

function missingFrom(known: readonly Alarm[], alarms: readonly Alarm[]): readonly Alarm[] {
  return alarms.filter(
    (one) => !known.some((other) => other.alarm === one.alarm && other.memberId === one.memberId),
  );
}
