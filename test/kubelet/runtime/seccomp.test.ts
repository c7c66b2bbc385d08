import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { must } from '../../../src/base/assert.ts';
import { defaultProfile } from '../../../src/kubelet/runtime/seccomp/default-profile.ts';
import { compileFilter } from '../../../src/kubelet/runtime/seccomp/filter.ts';
import { actions, comparisons, parseProfile } from '../../../src/kubelet/runtime/seccomp/profile.ts';
import type { SeccompArgument, SeccompProfile } from '../../../src/kubelet/runtime/seccomp/profile.ts';
import { architectures } from '../../../src/kubelet/runtime/seccomp/system-calls.ts';

const amd64 = must(architectures[0]);
const allowed = must(actions['SCMP_ACT_ALLOW']);
const errno = must(actions['SCMP_ACT_ERRNO']);

/** Evaluates a filter for one system call, with an interpreter for the subset of BPF that filters use. */
function evaluate(
  filter: Uint8Array,
  call: string | number,
  args: readonly number[] = [],
  architecture = amd64.auditNumber,
): number {
  const data = new DataView(new ArrayBuffer(64));
  data.setUint32(0, typeof call === 'number' ? call : must(amd64.callNumbers.get(call)), true);
  data.setUint32(4, architecture, true);
  for (const [i, value] of args.entries()) data.setBigUint64(16 + 8 * i, BigInt(value), true);
  const program = new DataView(filter.buffer);
  let accumulator = 0;
  for (let step = 0; step < filter.length / 8; step++) {
    const code = program.getUint16(step * 8, true);
    const operand = program.getUint32(step * 8 + 4, true);
    const jump = (holds: boolean): number => (step += program.getUint8(step * 8 + (holds ? 2 : 3)));
    if (code === 0x20) accumulator = data.getUint32(operand, true);
    else if (code === 0x54) accumulator = (accumulator & operand) >>> 0;
    else if (code === 0x05) step += operand;
    else if (code === 0x15) jump(accumulator === operand);
    else if (code === 0x25) jump(accumulator > operand);
    else if (code === 0x35) jump(accumulator >= operand);
    else if (code === 0x06) return operand;
    else throw new Error(`unknown instruction ${code}`);
  }
  throw new Error('the program ended without a return instruction');
}

function holds({ op, value, valueTwo = 0 }: SeccompArgument, argument: number): boolean {
  switch (op) {
    case 'SCMP_CMP_NE':
      return argument !== value;
    case 'SCMP_CMP_LT':
      return argument < value;
    case 'SCMP_CMP_LE':
      return argument <= value;
    case 'SCMP_CMP_EQ':
      return argument === value;
    case 'SCMP_CMP_GE':
      return argument >= value;
    case 'SCMP_CMP_GT':
      return argument > value;
    default:
      return (BigInt(argument) & BigInt(value)) === BigInt(valueTwo);
  }
}

describe('a seccomp filter', () => {
  it('compares all 64 bits of arguments, alone and together', () => {
    const values = [0, 1, 5, 2 ** 32 - 1, 2 ** 32, 2 ** 32 + 1, 2 ** 40 + 5, 2 ** 52];
    for (const op of comparisons) {
      for (const value of values) {
        const first = { index: 0, op, value, valueTwo: value % 4 };
        const second = { index: 3, op: 'SCMP_CMP_GE', value: 2 ** 32 };
        const profile: SeccompProfile = {
          defaultAction: 'SCMP_ACT_LOG',
          syscalls: [{ names: ['mmap'], action: 'SCMP_ACT_ALLOW', args: [first, second] }],
        };
        const filter = compileFilter(profile, amd64);
        for (const argument of values) {
          const expected = holds(first, argument) ? allowed : actions['SCMP_ACT_LOG'];
          expect(evaluate(filter, 'mmap', [argument, 0, 0, 2 ** 33]), `${argument} ${op} ${value}`).toBe(
            expected,
          );
          expect(evaluate(filter, 'mmap', [argument, 0, 0, 7])).toBe(actions['SCMP_ACT_LOG']);
        }
      }
    }
  });

  it('returns the action of the first rule that matches a call', async () => {
    // These calls have consecutive numbers, which the compiler merges into ranges.
    const calls = ['read', 'write', 'open', 'close'];
    const values = fc.constantFrom(0, 1, 2 ** 32, 2 ** 32 + 1);
    const argument = fc.record({
      index: fc.nat(1),
      op: fc.constantFrom(...comparisons),
      value: values,
      valueTwo: values,
    });
    const rule = fc.record({
      names: fc.subarray(calls),
      action: fc.constantFrom('SCMP_ACT_ALLOW', 'SCMP_ACT_TRAP'),
      args: fc.array(argument, { maxLength: 2 }),
    });
    await fc.assert(
      fc.property(fc.array(rule), fc.tuple(values, values), (syscalls, given) => {
        const filter = compileFilter({ defaultAction: 'SCMP_ACT_LOG', syscalls }, amd64);
        const matching = syscalls.filter(({ args }) => args.every((each) => holds(each, given[each.index])));
        expect(calls.map((call) => evaluate(filter, call, given))).toEqual(
          calls.map(
            (call) => actions[matching.find(({ names }) => names.includes(call))?.action ?? 'SCMP_ACT_LOG'],
          ),
        );
      }),
    );
  });

  it('cannot be bypassed with calls of other architectures', () => {
    const syscalls = [{ names: ['mkdir'], action: 'SCMP_ACT_ERRNO' }];
    const filter = compileFilter({ defaultAction: 'SCMP_ACT_ALLOW', syscalls }, amd64);
    expect(evaluate(filter, 'mkdir')).toBe(errno + 1);
    expect(evaluate(filter, 'rmdir')).toBe(allowed);
    expect(evaluate(filter, 39, [], 0x4000_0003)).toBe(errno + 38);
    expect(evaluate(filter, 0x4000_0000 + 83)).toBe(errno + 38);
  });

  it('allows by default only the calls that match the container’s capabilities', () => {
    const unprivileged = compileFilter(defaultProfile({}, amd64), amd64);
    const administrator = compileFilter(defaultProfile({ addCapabilities: ['SYS_ADMIN'] }, amd64), amd64);
    for (const call of ['read', 'execve', 'futex_waitv', 'chroot', 'ptrace', 'removexattrat'])
      expect(evaluate(unprivileged, call), call).toBe(allowed);
    for (const call of ['mount', 'setns', 'bpf', 'unshare']) {
      expect(evaluate(unprivileged, call), call).toBe(errno + 1);
      expect(evaluate(administrator, call), call).toBe(allowed);
    }
    for (const call of ['keyctl', 'io_uring_setup', 'kexec_load'])
      expect(evaluate(administrator, call), call).toBe(errno + 1);
    expect(evaluate(unprivileged, 'clone', [0x11])).toBe(allowed);
    expect(evaluate(unprivileged, 'clone', [0x1000_0011])).toBe(errno + 1);
    expect(evaluate(unprivileged, 'clone3')).toBe(errno + 38);
    expect(
      [1, 2, 38, 39, 40, 41].filter((family) => evaluate(unprivileged, 'socket', [family]) === allowed),
    ).toEqual([1, 2, 39, 41]);
    // A call newer than the table gets ENOSYS, so that programs fall back.
    expect(evaluate(unprivileged, 999)).toBe(errno + 38);
  });

  it('is not built from a profile with unknown or invalid fields', () => {
    const parse = (profile: unknown) => () => parseProfile(JSON.stringify(profile), '/x.json');
    const defaultAction = 'SCMP_ACT_ERRNO';
    expect(parse({ defaultAction: 'SCMP_ACT_NOTIFY' })).toThrow(
      'seccomp profile /x.json: defaultAction must be one of',
    );
    const rule = { names: ['read'], action: 'SCMP_ACT_ALLOW', includes: { caps: ['CAP_BPF'] } };
    expect(parse({ defaultAction, syscalls: [rule] })).toThrow(
      'syscalls[0].includes is not a supported field',
    );
    const args = [{ index: 6, value: 1, op: 'SCMP_CMP_EQ' }];
    expect(parse({ defaultAction, syscalls: [{ ...rule, includes: undefined, args }] })).toThrow(
      'is not a valid comparison',
    );
  });
});
