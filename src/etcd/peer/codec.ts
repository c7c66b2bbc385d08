import { appended } from '../../base/lists.ts';
import type { Message, MsgApp, MsgProp } from '../../raft/messages.ts';
import type { Entry, Index, Term } from '../../raft/types.ts';

/**
 * A Raft message in wire form. Entries are most of the peer traffic, and an object with named fields would be
 * larger than a typical entry, so they are sent as one flat list. Their indexes are derived from the message.
 */
export type PackedMessage =
  | Exclude<Message, MsgApp | MsgProp>
  | (Omit<MsgApp, 'entries'> & { readonly entries: readonly (number | Uint8Array)[] })
  | (Omit<MsgProp, 'entries'> & { readonly entries: readonly (number | Uint8Array)[] });

export function packMessage(message: Message): PackedMessage {
  if (message.type === 'MsgApp') {
    if (isEmpty(message)) return message;
    const entries: (number | Uint8Array)[] = [];
    for (const { term, type, data } of message.entries) entries.push(term, type === 'normal' ? 0 : 1, data);
    return appendWith(message, entries);
  }
  if (message.type === 'MsgProp') {
    const entries: (number | Uint8Array)[] = [];
    for (const { type, data } of message.entries) entries.push(type === 'normal' ? 0 : 1, data);
    return { ...message, entries };
  }
  return message;
}

export function unpackMessage(packed: PackedMessage): Message {
  if (packed.type === 'MsgApp') {
    if (isEmpty(packed)) return packed;
    let entries: Entry[] | undefined;
    for (let i = 0; i < packed.entries.length; i += 3) {
      entries = appended(entries, {
        index: (packed.index + 1 + i / 3) as Index,
        term: packed.entries[i] as Term,
        type: packed.entries[i + 1] === 0 ? 'normal' : 'conf-change',
        data: packed.entries[i + 2] as Uint8Array,
      });
    }
    return appendWith(packed, entries!);
  }
  if (packed.type === 'MsgProp') {
    const entries: MsgProp['entries'][number][] = [];
    for (let i = 0; i < packed.entries.length; i += 2) {
      entries.push({
        type: packed.entries[i] === 0 ? 'normal' : 'conf-change',
        data: packed.entries[i + 1] as Uint8Array,
      });
    }
    return { ...packed, entries };
  }
  return packed;
}

/** Reports whether a MsgApp has no entries. Its packed and unpacked forms are then the same. */
function isEmpty<T extends { readonly entries: readonly unknown[] }>(
  append: T,
): append is T & { readonly entries: readonly never[] } {
  return append.entries.length === 0;
}

/**
 * Copies a MsgApp field by field, because a spread on this path was measurable in the simulator's profile.
 */
function appendWith<T>(
  { type, from, to, term, index, logTerm, commit }: Omit<MsgApp, 'entries'>,
  entries: T,
): Required<Omit<MsgApp, 'entries'>> & { readonly entries: T } {
  return { type, from, to, term, index, logTerm, entries, commit };
}
