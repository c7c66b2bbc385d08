/** Reads associations and QOS from the output of `sacctmgr show`, parsable or in columns, and of `sacctmgr dump`. */

import { parseTres, type Association, type Limit, type Qos } from '../../jobs/policies/slurm/site.ts';
import { describeUnused, keyOf, Settings } from './settings.ts';

const ruler = /^ *-+(?: +-+)+ *$/;
const dumpEntry = /^\s*(Cluster|Parent|Account|User|QOS) - '?([^':]+)'?(.*)$/i;
const limitName = /^(grp|max)(tres|jobs|wall|cpu|node|mem)(?:s|ory|duration)?(?:p(?:er)?([uajn])[a-z]*)?$/;
const scopes: Readonly<Record<string, Limit['scope']>> = { u: 'user', a: 'account', j: 'job', n: 'node' };
/** Fields that do not affect scheduling. */
const irrelevant = /^(?:Descr|Org|Admin|Comment|Coord|Lineage|(?:Par(?:ent)? ?)?ID$|LFT|RGT)/i;

/** Commas cannot be the `--delimiter`, because they also separate resources. */
const delimiter = /[|;\t]/;

function isHeader(line: string): boolean {
  return (
    /^[a-z ]+[|;\t][a-z\s|;]+$/i.test(line) &&
    line.split(delimiter).some((cell) => /^ *(?:Account|Name) *$/i.test(cell))
  );
}

export function isSacctmgrOutput(lines: readonly string[]): boolean {
  return lines.some((line) => isHeader(line) || ruler.test(line) || dumpEntry.test(line));
}

/** @throws Error with a message for the user */
export function readSacctmgr(lines: readonly string[]) {
  const rows = lines.some((line) => dumpEntry.test(line)) ? readDump(lines) : readTables(lines);
  const qos: Qos[] = [];
  const associations: Association[] = [];
  const clusters = new Set<string>();
  for (const row of rows) {
    const hasClusters = row.names.includes('Cluster');
    const [name, cluster] = [row.text('Name'), row.text('Cluster')];
    if (cluster !== undefined) clusters.add(cluster);
    if (name !== undefined) qos.push(qosOf(name, row));
    // `withassoc` prints a row of zeros for a user or an account that is on no cluster.
    else if (cluster !== undefined || !hasClusters) associations.push(associationOf(row));
  }
  if (clusters.size > 1)
    throw new Error(`it has the clusters ${[...clusters].join(', ')}: run sacctmgr with cluster=NAME`);
  if (rows.length === 0) throw new Error('it has a header of sacctmgr, but no rows');
  const warnings = describeUnused(rows, irrelevant);
  if (associations.length > 0 && associations.every(({ parentAccount }) => parentAccount === ''))
    warnings.push(
      'it shows no parents, so all accounts are directly below root: use `sacctmgr -P show assoc tree`',
    );
  return { associations, qos, warnings };
}

function readTables(lines: readonly string[]): Settings[] {
  const rows: Settings[] = [];
  let columns: readonly string[] | undefined;
  let spans: readonly RegExpExecArray[] | undefined;
  let separator = '|';
  const split = (line: string): string[] =>
    spans?.map(({ index, 0: dashes }) => line.slice(index, index + dashes.length)) ?? line.split(separator);
  // The option `tree` indents each account by its depth, while other columns of fixed width are aligned right.
  let ancestors: string[] = [];
  for (const [i, line] of lines.entries()) {
    const hasRuler = ruler.test(lines[i + 1] ?? '');
    if (hasRuler || isHeader(line)) {
      separator = delimiter.exec(line)?.[0] ?? separator;
      spans = hasRuler ? [...lines[i + 1]!.matchAll(/-+/g)] : undefined;
      columns = split(line).map((cell) => cell.trim());
      ancestors = [];
    } else if (!ruler.test(line) && columns !== undefined) {
      const cells = split(line);
      if (cells.length !== columns.length)
        throw new Error(`invalid row ${JSON.stringify(line.slice(0, 60))}: expected ${columns.length} cells`);
      const account = cells[columns.findIndex((name) => /^account$/i.test(name))] ?? '';
      const depth = account.search(/\S|$/);
      if (account.trimEnd() === 'root' || ancestors.length > 0) ancestors[depth] = account.trim();
      const pairs = columns.map((name, at) => [name, cells[at]!.trim()] as const);
      rows.push(new Settings([['Parent', ancestors[depth - 1] ?? ''], ...pairs]));
    }
  }
  return rows;
}

function readDump(lines: readonly string[]): Settings[] {
  let parent = 'root';
  return lines.flatMap((line) => {
    const [, kind, name = '', rest = ''] = dumpEntry.exec(line.trim()) ?? [];
    if (kind === undefined)
      throw new Error(
        `invalid line ${JSON.stringify(line.slice(0, 60))}: expected an entry of sacctmgr dump`,
      );
    if (/parent/i.test(kind)) parent = name;
    const identity = {
      cluster: { Cluster: name, Account: 'root' },
      account: { Account: name, Parent: parent },
      user: { Account: parent, User: name },
      qos: { Name: name },
    }[kind.toLowerCase()];
    // A colon also separates the type of a resource, as in gres/gpu:a100=2.
    const options = rest.matchAll(/:(\w+)=(?:'([^']*)'|((?:\/\w+:|:(?=\d)|[^:])*))/g);
    const pairs = Array.from(options, ([, key, quoted, plain]) => [key!, quoted ?? plain!] as const);
    return identity === undefined ? [] : new Settings([...Object.entries<string>(identity), ...pairs]);
  });
}

function associationOf(row: Settings): Association {
  const account = row.text('Account');
  if (account === undefined) throw new Error('a row has neither an Account nor the Name of a QOS');
  if (row.names.some((name) => /^JobID/i.test(name)))
    throw new Error('it is a log of sacct: pass it as --trace');
  const shares = row.text('Share', 'Shares', 'Fairshare');
  const onlyQos = /^\w[^,]*$/.exec(row.text('QOS') ?? '')?.[0];
  return {
    account,
    user: row.text('User') ?? '',
    partition: row.text('Partition') ?? '',
    parentAccount: row.text('ParentName', 'Par Name', 'Parent') ?? '',
    // A dump has the largest 32-bit integer for `parent`.
    shares: /^(?:parent|2147483647)$/i.test(shares ?? '') ? 'parent' : (row.number('Share', shares) ?? 1),
    priority: row.number('Priority'),
    defaultQos: row.text('Def QOS', 'DefaultQOS') ?? onlyQos ?? '',
    limits: limitsOf(row),
  };
}

function qosOf(name: string, row: Settings): Qos {
  return {
    name,
    priority: row.number('Priority') ?? 0,
    usageFactor: row.number('UsageFactor') ?? 1,
    overridesPartition: row.flags('Flags', /^(?:OverPartQOS|DenyOnLimit)$/i).includes('OVERPARTQOS'),
    limits: limitsOf(row),
  };
}

function limitsOf(row: Settings): Limit[] {
  const limits = new Map<string, Limit>();
  for (const name of row.names) {
    const [, prefix, kind, per = kind === 'jobs' ? 'u' : 'j'] = limitName.exec(keyOf(name)) ?? [];
    if (kind === undefined || (prefix === 'grp' && kind === 'wall')) continue;
    const scope = prefix === 'grp' ? 'group' : scopes[per]!;
    for (const [resource, max] of Object.entries(amountsOf(row, name, kind)))
      if (max !== undefined) limits.set(`${scope} ${resource}`, { scope, resource, max });
  }
  return [...limits.values()];
}

function amountsOf(row: Settings, name: string, kind: string): Readonly<Record<string, number | undefined>> {
  if (kind === 'wall') return { wall: row.seconds(name) };
  if (kind === 'jobs') return { jobs: row.number(name) };
  const text = row.text(name);
  return text === undefined ? {} : parseTres(name, kind === 'tres' ? text : `${kind}=${text}`, 'amounts');
}
