import { isMap } from '../../../api/formats/json.ts';
import { RuntimeError } from '../runtime.ts';

/**
 * The `linux.seccomp` section of an OCI runtime config, which is the format that containerd expects of
 * `Localhost` profiles.
 */
export interface SeccompProfile {
  readonly defaultAction: string;
  readonly defaultErrnoRet?: number;
  readonly architectures?: readonly string[];
  readonly syscalls?: readonly SeccompRule[];
}

export interface SeccompRule {
  readonly names: readonly string[];
  readonly action: string;
  readonly errnoRet?: number;
  /** The rule matches only if all comparisons hold. */
  readonly args?: readonly SeccompArgument[];
}

export interface SeccompArgument {
  readonly index: number;
  readonly value: number;
  readonly valueTwo?: number;
  readonly op: string;
}

export const comparisons = [
  'SCMP_CMP_NE',
  'SCMP_CMP_LT',
  'SCMP_CMP_LE',
  'SCMP_CMP_EQ',
  'SCMP_CMP_GE',
  'SCMP_CMP_GT',
  'SCMP_CMP_MASKED_EQ',
] as const;

/** The SECCOMP_RET_… value (linux/seccomp.h) of each action. SCMP_ACT_NOTIFY is not supported. */
export const actions: Readonly<Record<string, number>> = {
  SCMP_ACT_KILL: 0x0000_0000,
  SCMP_ACT_KILL_THREAD: 0x0000_0000,
  SCMP_ACT_KILL_PROCESS: 0x8000_0000,
  SCMP_ACT_TRAP: 0x0003_0000,
  SCMP_ACT_ERRNO: 0x0005_0000,
  SCMP_ACT_TRACE: 0x7ff0_0000,
  SCMP_ACT_LOG: 0x7ffc_0000,
  SCMP_ACT_ALLOW: 0x7fff_0000,
};

const profileKeys = new Set([
  'defaultAction',
  'defaultErrnoRet',
  'architectures',
  'syscalls',
  // Accepted and ignored, because it affects only how the filter is installed.
  'flags',
]);
const ruleKeys = new Set(['names', 'action', 'errnoRet', 'args', 'comment']);

/**
 * Parses a profile. Throws 'InvalidArgument' for any invalid or unknown field, because a partly understood
 * profile would give only partial protection.
 */
export function parseProfile(text: string, path: string): SeccompProfile {
  const fail = (problem: string): never => {
    throw new RuntimeError('InvalidArgument', `seccomp profile ${path}: ${problem}`);
  };
  const rejectUnknownKeys = (value: Record<string, unknown>, keys: ReadonlySet<string>, at: string): void => {
    const other = Object.keys(value).find((key) => !keys.has(key));
    if (other !== undefined) fail(`${at}${other} is not a supported field of an OCI seccomp profile`);
  };
  let profile: unknown;
  try {
    profile = JSON.parse(text);
  } catch (error) {
    fail(`invalid JSON: ${(error as SyntaxError).message}`);
  }
  if (!isMap(profile)) return fail('expected a JSON object');
  rejectUnknownKeys(profile, profileKeys, '');
  const checkAction = (action: unknown, at: string): void => {
    if (typeof action !== 'string' || !Object.hasOwn(actions, action))
      fail(`${at} must be one of ${Object.keys(actions).join(', ')}`);
  };
  checkAction(profile['defaultAction'], 'defaultAction');
  const { syscalls = [] } = profile;
  if (!Array.isArray(syscalls)) return fail('syscalls must be a list');
  for (const [i, rule] of (syscalls as unknown[]).entries()) {
    const at = `syscalls[${i}].`;
    if (!isMap(rule)) return fail(`syscalls[${i}] must be an object`);
    rejectUnknownKeys(rule, ruleKeys, at);
    checkAction(rule['action'], `${at}action`);
    const { names, args } = rule;
    if (!Array.isArray(names) || names.some((name) => typeof name !== 'string'))
      fail(`${at}names must be a list of system calls`);
    if (!Array.isArray(args ?? [])) fail(`${at}args must be a list`);
    for (const argument of (args ?? []) as unknown[])
      if (!isArgument(argument)) fail(`${at}args: ${JSON.stringify(argument)} is not a valid comparison`);
  }
  return profile as unknown as SeccompProfile;
}

function isArgument(value: unknown): boolean {
  if (!isMap(value)) return false;
  const { index, op, value: first, valueTwo = 0 } = value;
  const isNumber = (number: unknown): boolean => Number.isSafeInteger(number) && Number(number) >= 0;
  return (
    isNumber(index) &&
    Number(index) < 6 &&
    (comparisons as readonly unknown[]).includes(op) &&
    [first, valueTwo].every(isNumber)
  );
}
