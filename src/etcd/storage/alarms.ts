import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import { compareStrings } from '../../base/order.ts';
import type { Backend } from '../../mvcc/backend.ts';
import { compareMembers, memberId, type MemberId, noMember } from '../../raft/types.ts';

export type AlarmType = 'nospace' | 'corrupt';

export interface Alarm {
  /** `noMember` if the alarm was raised manually without a member ID. */
  readonly memberId: MemberId;
  readonly alarm: AlarmType;
}

const prefix = 'alarm/';

/** The alarms raised by members through the log (etcd's AlarmStore). Part of the replicated state. */
export class Alarms {
  /** If set, is called with the active alarms after each change. */
  onChange: ((active: readonly Alarm[]) => void) | undefined;
  readonly #backend: Backend;
  #raised: readonly Alarm[];

  constructor(backend: Backend) {
    this.#backend = backend;
    this.#raised = [...backend.values(prefix)].map(([name, value]) => ({
      memberId: memberOf(name.slice(prefix.length).split('/')[1]!),
      alarm: decodeUtf8(value) as AlarmType,
    }));
  }

  /** Returns the active alarms, ordered by type and then by member. */
  list(): readonly Alarm[] {
    return this.#raised;
  }

  raised(alarm: AlarmType): boolean {
    return this.#raised.some((raised) => raised.alarm === alarm);
  }

  activate(alarm: AlarmType, member: MemberId): void {
    if (this.#find(alarm, member) !== undefined) return;
    this.#raised = [...this.#raised, { alarm, memberId: member }].toSorted(
      (a, b) => compareStrings(a.alarm, b.alarm) || compareMembers(a.memberId, b.memberId),
    );
    const { name, content } = alarmValue({ alarm, memberId: member });
    this.#backend.setValue(name, content);
    this.onChange?.(this.#raised);
  }

  deactivate(alarm: AlarmType, member: MemberId): void {
    this.#raised = this.#raised.filter((raised) => raised.alarm !== alarm || raised.memberId !== member);
    this.#backend.setValue(alarmValue({ alarm, memberId: member }).name, undefined);
    this.onChange?.(this.#raised);
  }

  #find(alarm: AlarmType, member: MemberId): Alarm | undefined {
    return this.#raised.find((raised) => raised.alarm === alarm && raised.memberId === member);
  }
}

/** Returns the backend's named value for an alarm. */
export function alarmValue({ alarm, memberId: member }: Alarm): {
  readonly name: string;
  readonly content: Uint8Array;
} {
  return { name: `${prefix}${alarm}/${member}`, content: encodeUtf8(alarm) };
}

function memberOf(text: string): MemberId {
  return text === noMember ? noMember : memberId(text);
}
