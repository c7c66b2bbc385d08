import { readFileSync } from 'node:fs';

import type { Plugin, Profile } from '../../src/scheduler/framework.ts';
import { scoredBy } from '../../src/scheduler/policies/policy.ts';
import { policies } from '../../src/scheduler/policies/registry.ts';
import { UserError } from '../../src/base/user-error.ts';
import type { PlacementExample as PolicyExample } from './api.ts';

export const policyNames = policies.map(({ name }) => name).join(', ');

/**
 * Returns the built-in policies in a comma-separated list.
 *
 * @throws UserError (exit code 2) for an unknown name
 */
export function policiesNamed(names: string): readonly Profile[] {
  return names.split(',').map((each) => policyNamed(each.trim()));
}

function policyNamed(name: string): Profile {
  const profile = policies.find((policy) => policy.name === name);
  if (profile !== undefined) return profile;
  throw new UserError(
    `unknown scheduling policy ${JSON.stringify(name)}: expected one of ${policyNames}, or the path of a policy file such as ./mine.ts`,
    { exitCode: 2 },
  );
}

/**
 * Returns a built-in policy by name, or loads a policy file such as `./mine.ts`.
 *
 * @throws UserError (exit code 2)
 */
export async function loadPolicy(name: string): Promise<Profile> {
  return isPath(name) ? scoredBy(nameOf(name), (await readPolicy(name)).policy) : policyNamed(name);
}

function isPath(name: string): boolean {
  return name.includes('/') || /\.m?[jt]s$/.test(name);
}

function nameOf(path: string): string {
  return path.replace(/^.*\//, '').replace(/\.m?[jt]s$/, '');
}

/** The exports of a policy file. */
export interface PolicyFile {
  readonly policy: Plugin;
  readonly examples: readonly PolicyExample[];
}

/**
 * Loads a policy file, stripping its TypeScript types. The file must be self-contained: it cannot import
 * other files or packages.
 * @throws UserError (exit code 2)
 */
export async function readPolicy(path: string): Promise<PolicyFile> {
  const fail = (reason: string): never => {
    throw new UserError(`cannot load policy ${path}: ${reason}`, { exitCode: 2 });
  };
  let code: string;
  try {
    code = readFileSync(path, 'utf8');
    if (path.endsWith('ts')) {
      const { transformSync } = await import('amaro');
      code = transformSync(code, { mode: 'strip-only' }).code;
    }
  } catch (error) {
    return fail((error as Error).message);
  }
  let exported: { readonly policy?: Partial<Plugin>; readonly examples?: readonly PolicyExample[] };
  try {
    exported = (await import(
      `data:text/javascript;base64,${Buffer.from(code).toString('base64')}`
    )) as typeof exported;
  } catch (error) {
    return fail((error as Error).message);
  }
  const { policy, examples = [] } = exported;
  if (policy?.score === undefined && policy?.preScore === undefined)
    return fail(
      'it must export a `policy` with a `score` function; `drydock policy new NAME` writes a template',
    );
  return { policy: { ...policy, name: policy.name ?? nameOf(path) }, examples };
}
