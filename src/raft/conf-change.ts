import { assert } from '../base/assert.ts';
import { concatBytes, decodeUtf8, encodeUtf8 } from '../base/bytes.ts';
import { enterJoint, leaveJoint, simple } from './changer.ts';
import { memberId } from './types.ts';
import type { ConfChange, ConfChangeStep, ConfChangeV2, ConfState } from './types.ts';

const newline = encodeUtf8('\n');

/**
 * Encodes the data of a conf-change entry: a line such as `add-voter 1f`, followed by the context. The format
 * is text so that a log dump is readable.
 */
export function encodeConfChange(change: ConfChange): Uint8Array {
  return withContext(`${change.type} ${change.member}`, change.context);
}

/**
 * Decodes the output of `encodeConfChange`. Only Raft writes these entries, so a malformed one is a bug.
 * @throws AssertionError
 */
export function decodeConfChange(data: Uint8Array): ConfChange {
  const { line, context } = splitContext(data);
  return { ...decodeStep(line), ...(context !== undefined && { context }) };
}

/**
 * Encodes a ConfChangeV2 as a line such as `joint-explicit add-voter 1f, remove 2`, followed by the context.
 */
export function encodeConfChangeV2(change: ConfChangeV2): Uint8Array {
  const steps = change.changes.map(({ type, member }) => `${type} ${member}`).join(', ');
  return withContext(`${change.transition} ${steps}`.trimEnd(), change.context);
}

/** Decodes the output of either encoder. @throws AssertionError */
export function decodeConfChangeV2(data: Uint8Array): ConfChangeV2 {
  const { line, context } = splitContext(data);
  const optional = context === undefined ? {} : { context };
  if (!/^(auto|joint-)/.test(line)) return { transition: 'auto', changes: [decodeStep(line)], ...optional };
  const space = line.indexOf(' ');
  const transition = space < 0 ? line : line.slice(0, space);
  assert(
    transition === 'auto' || transition === 'joint-implicit' || transition === 'joint-explicit',
    () => `unknown conf change transition ${transition}`,
  );
  const changes =
    space < 0
      ? []
      : line
          .slice(space + 1)
          .split(', ')
          .map(decodeStep);
  return { transition, changes, ...optional };
}

/** The empty change, which leaves a joint configuration. */
export const leaveJointChange: ConfChangeV2 = { transition: 'auto', changes: [] };

export function isV2(change: ConfChange | ConfChangeV2): change is ConfChangeV2 {
  return 'changes' in change;
}

function withContext(line: string, context: Uint8Array | undefined): Uint8Array {
  const head = encodeUtf8(line);
  return context === undefined ? head : concatBytes([head, newline, context]);
}

function splitContext(data: Uint8Array): { readonly line: string; readonly context: Uint8Array | undefined } {
  const end = data.indexOf(newline[0]!);
  if (end < 0) return { line: decodeUtf8(data), context: undefined };
  return { line: decodeUtf8(data.subarray(0, end)), context: data.subarray(end + 1) };
}

function decodeStep(text: string): ConfChangeStep {
  const [type, member, ...rest] = text.split(' ');
  assert(rest.length === 0 && member !== undefined, 'malformed conf change');
  assert(
    type === 'add-voter' || type === 'add-learner' || type === 'remove',
    () => `unknown conf change type ${type}`,
  );
  return { type, member: memberId(member) };
}

/**
 * Returns the configuration after `change`. This runs on every member, so it is deterministic and never
 * fails. An invalid change (one that removes all voters, or enters a joint configuration twice) has no
 * effect.
 */
export function applyToConfState(confState: ConfState, change: ConfChange | ConfChangeV2): ConfState {
  const changed = !isV2(change)
    ? simple(confState, [change])
    : change.changes.length === 0 && change.transition === 'auto'
      ? leaveJoint(confState)
      : change.changes.length > 1 || change.transition !== 'auto'
        ? enterJoint(confState, change.transition !== 'joint-explicit', change.changes)
        : simple(confState, change.changes);
  return changed.ok ? changed.value : confState;
}
