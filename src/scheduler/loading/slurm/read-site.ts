/** Combines the files of a Slurm site into the settings of the policy `multifactor`. */

import type { Association, Qos, SlurmSite } from '../../jobs/policies/slurm/site.ts';
import type { SettingsFile } from '../bundle.ts';
import { whileLoading } from '../link-policy.ts';
import { isSacctmgrOutput, readSacctmgr } from './sacctmgr.ts';
import { readSlurmConf } from './slurm-conf.ts';

const filesMax = 1000;
/** The lines of `scontrol show config` that are not settings. */
const heading = /^Configuration data as of|Configuration:\s*$|^Slurmctld\(|^\s*-+\s*$/;

/** @throws Error with a message for the user */
export function readSlurmSite(
  paths: readonly string[],
  readText: (path: string) => string,
  findIncluded: (included: string, from: string) => string | undefined,
): { site: SlurmSite; values: Record<string, string>; files: SettingsFile[] } {
  const files: { path: string; warnings: string[] }[] = [];
  let clusterName: string | undefined;
  const readLines = (path: string): string[] => {
    const warnings: string[] = [];
    if (files.push({ path, warnings }) > filesMax)
      throw new Error(`it includes itself, or more than ${filesMax} files`);
    const text = readText(path)
      .replaceAll(/^([^#|'\n]*)(?<!\\)#.*/gm, '$1')
      .replaceAll(/\\[ \t]*\n/g, '');
    return text.split('\n').flatMap((line) => {
      clusterName = /(?:^|\s)ClusterName\s*=\s*"?([^\s"]+)/i.exec(line)?.[1] ?? clusterName;
      const included = /^\s*include\s+"?([^\s"]+)/i.exec(line)?.[1]!.replaceAll('%c', () => {
        if (clusterName !== undefined) return clusterName;
        throw new Error(`cannot expand %c in ${JSON.stringify(line.trim())}: set ClusterName before it`);
      });
      if (included === undefined) return /^[\s|]*$/.test(line) || heading.test(line) ? [] : line;
      const found = findIncluded(included, path);
      if (found === undefined)
        warnings.push(`the included file ${included} is missing: copy it beside this file`);
      return found === undefined ? [] : readLines(found);
    });
  };
  const warn = (path: string, ...lines: string[]): unknown =>
    files.find((file) => file.path === path)!.warnings.push(...lines);
  const configuration = new Map<string, string[]>();
  let associations: Association[] = [];
  let qos: Qos[] = [];
  for (const path of paths) {
    whileLoading(path, () => {
      const lines = readLines(path);
      if (lines.length === 0)
        throw new Error('it has no settings: expected slurm.conf, or the output of sacctmgr');
      if (!isSacctmgrOutput(lines)) return void configuration.set(path, lines);
      const read = readSacctmgr(lines);
      associations = [...associations, ...read.associations];
      qos = [...qos, ...read.qos];
      warn(path, ...read.warnings);
    });
  }
  rejectRepeats([
    ...qos.map(({ name }) => `QOS ${name}`),
    ...associations.map(({ account, user, partition }) =>
      `association ${account} ${user} ${partition}`.trim(),
    ),
  ]);
  const site = { associations: parentsFirst(associations), qos, partitions: [] };
  const [main] = configuration.keys();
  if (main === undefined) return { site, values: {}, files };
  const { values, warnings, ...rest } = readSlurmConf([...configuration.values()].flat());
  warn(main, ...warnings);
  if (values['limits'] === 'false' && [...associations, ...qos].some(({ limits }) => limits.length > 0))
    warn(
      main,
      'AccountingStorageEnforce lacks `limits`, so limits apply only with the parameter limits=true',
    );
  if (associations.length === 0 && (values['limits'] === 'true' || values['fairshare'] !== '0'))
    warn(
      main,
      'shares and limits are unknown: save `sacctmgr -P show assoc tree`, and append +./assoc.txt to the policy',
    );
  return { site: { ...site, ...rest }, values, files };
}

function rejectRepeats(names: readonly string[]): void {
  for (const [name, { length }] of Map.groupBy(names, (each) => each))
    if (length > 1)
      throw new Error(`the ${name} is listed twice: export one cluster, with the columns User and Partition`);
}

function parentsFirst(associations: readonly Association[]): Association[] {
  const accounts = associations.filter(({ user }) => user === '');
  const names = new Set(accounts.map(({ account }) => account));
  const children = Map.groupBy(accounts, ({ parentAccount }) => parentAccount);
  const ordered = accounts.filter(({ parentAccount }) => !names.has(parentAccount));
  for (const { account } of ordered) ordered.push(...(children.get(account) ?? []));
  if (ordered.length < accounts.length) throw new Error('the parents of the accounts form a cycle');
  return [...ordered, ...associations.filter(({ user }) => user !== '')];
}
