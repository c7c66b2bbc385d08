import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';

import * as fc from 'fast-check';
import { afterAll, describe, expect, it } from 'vitest';

import {
  findExpired,
  formatSnapshotName,
  parseSnapshotName,
} from '../../src/cluster/backup/snapshot-names.ts';
import { findClockProblems } from '../../src/host/admin/clock-problems.ts';
import { runSchedule } from '../../src/host/backup/snapshot-schedule.ts';
import { commandLine } from '../../src/host/command-line.ts';
import { loadKubeconfig } from '../../src/host/files/kubeconfig-file.ts';
import { kubeconfig } from '../../src/host/files/kubeconfig.ts';
import { applyRetention, backupPathOf } from '../../src/host/files/log-backups.ts';
import { YamlField } from '../../src/host/files/yaml-field.ts';
import { tracePacket } from '../../src/host/firewall/filter-rules.ts';
import { readIptablesRules } from '../../src/host/firewall/iptables-rules.ts';
import { readNftablesRules } from '../../src/host/firewall/nftables-rules.ts';
import { quorumOf } from '../../src/host/store/quorum.ts';
import { renderUnit } from '../../src/host/systemd.ts';
import { readEnvironment, renderEnvironment, selectVariables } from '../../src/host/unit-environment.ts';
import { generateAuthority } from '../../src/platform/os/crypto/pki.ts';
import { NftModel } from '../linux/nft-model.ts';
import { propertyRuns } from '../thorough.ts';

const directory = mkdtempSync(join(tmpdir(), 'drydock-decisions-'));
afterAll(() => rmSync(directory, { recursive: true }));

describe('quoting', () => {
  const words = fc.string({ unit: fc.constantFrom(...'aé \n\'"\\`$%#;=*~{},'), maxLength: 6 });

  it('gives a shell the words of a printed command', async () => {
    await fc.assert(
      fc.property(fc.array(words, { minLength: 100 }), (list) => {
        const output = execFileSync('sh', ['-c', commandLine(['printf', '%s\\0', ...list])], {
          cwd: directory,
        });
        expect(String(output).split('\0')).toEqual([...list, '']);
      }),
      { numRuns: 3, endOnFailure: true },
    );
  });

  it("gives systemd a unit's flags, with nothing to expand", async () => {
    await fc.assert(
      fc.property(fc.array(words.filter((word) => !word.includes('\n'))), (flags) => {
        const [, line] = /^ExecStart=(.*)$/m.exec(renderUnit('server', '/data', flags));
        const parsed = line
          .match(/"(\\.|[^"\\])*"|\S+/g)
          .map((word) =>
            JSON.parse(word).replaceAll(/([%$])(\1?)/g, (_all, _sign, second) => second || 'EXPANDED'),
          );
        expect(parsed.slice(6)).toEqual(flags);
      }),
    );
  });

  it('reads the variables that it wrote for a unit', async () => {
    await fc.assert(
      fc.property(fc.dictionary(fc.constantFrom('a', 'B', 'C_1'), words), (variables) => {
        writeFileSync(join(directory, 'env'), renderEnvironment(variables));
        expect(readEnvironment(join(directory, 'env'))).toEqual(variables);
      }),
      { numRuns: propertyRuns(40) },
    );
  });
});

it("takes each group of a unit's variables from one source", async () => {
  const groups = [
    ['HTTPS_PROXY', 'no_proxy'],
    ['AWS_ACCESS_KEY_ID', 'AWS_SESSION_TOKEN'],
    ['AWS_REGION'],
    ['HOME'],
  ];
  const variables = (value) =>
    fc.dictionary(fc.constantFrom(...groups.flat()), fc.constant(value), { maxKeys: 4 });
  await fc.assert(
    fc.property(variables('old'), variables('new'), fc.boolean(), (saved, current, usesS3) => {
      const expected = groups.flatMap((names, i) => {
        const isReplaced = i < (usesS3 ? 3 : 1) && names.some((name) => name in current);
        return names.map((name) => [name, (isReplaced ? current : saved)[name]]);
      });
      expect(selectVariables(saved, current, usesS3)).toEqual(Object.fromEntries(expected));
    }),
  );
});

describe('retention', () => {
  it("keeps a server's newest intact snapshots, and all that are not its scheduled ones", async () => {
    const own = { kind: 'scheduled', server: 'a', cluster: '0000000a' };
    const others = fc.constantFrom({ kind: 'on-demand' }, { server: 'a-0000000a' }, { cluster: '0000000b' });
    const drafts = fc.record({
      age: fc.integer({ min: -3, max: 20 }).filter(Boolean),
      isIntact: fc.boolean(),
      other: fc.option(others, { freq: 2 }),
    });
    const lists = fc.uniqueArray(drafts, { selector: ({ age }) => age, minLength: 6 });
    await fc.assert(
      fc.property(lists, fc.nat(3), async (list, retention) => {
        const all = [{ age: 0, isIntact: true }, ...list].map((draft) => {
          const name = formatSnapshotName({ ...own, ...draft.other, timeMillis: 1e12 - draft.age * 1e7 });
          return { ...draft, ...parseSnapshotName(name), name, location: name };
        });
        const rank = ({ age }) => (age < 0 ? 100 + age : age);
        const better = (one) => all.filter((each) => !each.other && each.isIntact && rank(each) < rank(one));
        const expired = await findExpired(all, all[0], retention, async ({ isIntact }) => isIntact);
        expect(new Set(expired)).toEqual(
          new Set(all.filter((one) => !one.other && retention > 0 && better(one).length >= retention)),
        );
      }),
    );
  });

  it("keeps a log's newest backups up to their maximum age, and the files of other logs", async () => {
    const suffixes = fc.array(fc.subarray(['', '.gz']), { maxLength: 5 });
    await fc.assert(
      fc.property(
        fc.constantFrom('a.log', 'a', 'a.b.log'),
        suffixes,
        fc.nat(4),
        fc.nat(6),
        async (log, days, backupsMax, daysMax) => {
          const [logs, now] = [mkdtempSync(join(directory, 'logs-')), Date.now()];
          const backups = days.map((list, age) =>
            list.map((suffix) => basename(backupPathOf(log, now - (age + 0.5) * 86_400_000)) + suffix),
          );
          const foreign = [log, backupPathOf(`a-${log}`, 0), backupPathOf('a.txt', 0)];
          for (const name of [...foreign, ...backups.flat()]) writeFileSync(join(logs, name), '');
          await applyRetention(join(logs, log), { backupsMax, daysMax, compresses: false });
          const kept = backups
            .slice(0, daysMax)
            .filter((names) => names.length > 0)
            .slice(0, backupsMax);
          expect(readdirSync(logs).toSorted()).toEqual([...foreign, ...kept.flat()].toSorted());
        },
      ),
      { numRuns: propertyRuns(30) },
    );
  });
});

it('blames only the minority of hosts whose clocks are wrong, however long the requests took', async () => {
  const wrong = fc.array(fc.constantFrom(-600_000, -30_000, 30_000), { maxLength: 3 });
  await fc.assert(
    fc.property(
      wrong,
      fc.constantFrom(0, 30_000),
      fc.iterator(fc.nat(5000), { minLength: Infinity }),
      (errors, ownError, delays) => {
        const reports = [...errors, ...errors.map(() => 0), 0].map((error, i) => ({
          host: `h${i}`,
          clock: {
            minMillis: error - ownError - delays.next().value,
            maxMillis: error - ownError + delays.next().value,
          },
        }));
        const own = ownError === 0 || errors.includes(ownError) ? [] : [undefined];
        expect(
          findClockProblems(reports)
            .map(({ host }) => host)
            .toSorted(),
        ).toEqual([...errors.map((_, i) => `h${i}`), ...own]);
      },
    ),
  );
});

it('reports a lost quorum unless more voters are reachable than not', async () => {
  await fc.assert(
    fc.property(fc.array(fc.constantFrom('up', 'down', 'learner')), (states) => {
      const members = ['self', ...states].map((state, id) => ({
        id,
        learner: state === 'learner',
        peerUrls: [],
        clientUrls: [],
      }));
      const member = {
        id: 0,
        members: () => members,
        isWorking: (id) => id === 0 || states[id - 1] !== 'down',
      };
      const count = (state) => states.filter((each) => each === state).length;
      expect(quorumOf(member).isLost).toBe(count('down') > count('up'));
    }),
  );
});

it("predicts a firewall's verdict from the listings of iptables and of nft", async () => {
  const payload = (protocol, field) => ({ payload: { protocol, field } });
  // Each match as nft text, as iptables text and as nft's JSON. `!` marks the place of a negation.
  const matches = fc.constantFrom(
    [
      'ip saddr !10.0.0.0/31',
      '!-s 10.0.0.0/31',
      payload('ip', 'saddr'),
      { prefix: { addr: '10.0.0.0', len: 31 } },
    ],
    ['iifname !br-0', '!-i br-0', { meta: { key: 'iifname' } }, 'br-0'],
    ['meta l4proto !udp', '!-p 17', { meta: { key: 'l4proto' } }, 'udp'],
    [
      'meta l4proto tcp th dport !{ 79, 81-82 }',
      '-p tcp -m multiport !--dports 79,81:82',
      payload('tcp', 'dport'),
      { set: [79, { range: [81, 82] }] },
    ],
    [
      'ct state !related,new',
      '-m conntrack !--ctstate RELATED,NEW',
      { ct: { key: 'state' } },
      ['related', 'new'],
    ],
  );
  const rulesWith = (...jumps) =>
    fc.array(
      fc.tuple(
        fc.array(fc.tuple(matches, fc.boolean()), { maxLength: 2 }),
        fc.constantFrom('accept', 'drop', 'reject', 'return', ...jumps, ...jumps),
      ),
      { maxLength: 4 },
    );
  const tables = fc.record({
    B: rulesWith(),
    A: rulesWith('jump B', 'goto B'),
    INPUT: rulesWith('jump A', 'goto A', 'jump B').map((rules) => [...rules, [[], 'drop']]),
  });
  await fc.assert(
    fc.property(tables, (chains) => {
      const kernel = new NftModel(['10.0.0.9']).apply(
        'add chain ip t A\nadd chain ip t B\nadd chain ip t INPUT hook input',
      );
      const [lines, nftables] = [[], [{ chain: { name: 'INPUT', hook: 'input' } }]];
      for (const [chain, rules] of Object.entries(chains)) {
        for (const [conditions, verdict] of rules) {
          const [kind, target = kind.toUpperCase()] = verdict.split(' ');
          const text = (i, not) =>
            conditions
              .map(([forms, isNegated]) => `${forms[i].replace('!', isNegated ? not : '')} `)
              .join('');
          const expr = conditions.map(([[, , left, right], isNegated]) => ({
            match: { op: isNegated ? '!=' : '==', left, right },
          }));
          kernel.apply(`add rule ip t ${chain} ${text(0, '!= ')}${verdict}`);
          lines.push(
            `-A ${chain} ${text(1, '! ')}-m comment --comment "\\" -j DROP" ${kind === 'goto' ? '-g' : '-j'} ${target}`,
          );
          nftables.push({ rule: { chain, expr: [...expr, { [kind]: { target } }] } });
        }
      }
      const listings = [
        readIptablesRules('iptables', lines.join('\n')),
        readNftablesRules(JSON.stringify({ nftables })),
      ];
      for (const [i, protocol] of ['tcp', 'udp', 'tcp', 'tcp'].entries()) {
        const packet = {
          family: 'ipv4',
          state: 'new',
          saddr: `10.0.0.${i}`,
          daddr: '10.0.0.9',
          iifname: `br-${i % 2}`,
          protocol,
          dport: `${80 + i}`,
        };
        const isDropped = kernel.send({ ...packet, l4proto: protocol }).verdict !== 'accept';
        expect(listings.map(([input]) => tracePacket(input, packet).isDropped)).toEqual([
          isDropped,
          isDropped,
        ]);
      }
    }),
  );
});

describe('kubeconfigs', () => {
  function write(text, i = 0) {
    const path = join(directory, `kubeconfig-${i}`);
    writeFileSync(path, text);
    return path;
  }

  it('gives each server a context that leads to it, whatever its name', async () => {
    const client = await generateAuthority('admin');
    const ca = (await generateAuthority('ca')).cert;
    const names = fc.shuffledSubarray(['drydock', 'drydock-server', 'no', '1e3', 'null'], { minLength: 1 });
    await fc.assert(
      fc.property(names, fc.constantFrom('10.0.0.1', '[fd00::1]'), fc.boolean(), (list, host, hasFront) => {
        const at = (port) => ({ host: host.replaceAll(/[[\]]/g, ''), port });
        const servers = list.map((name, i) => ({ name, apiListen: at(i + 1) }));
        const urls = list.map((_, i) => `https://${host}:${i + 1}/`);
        const text = kubeconfig(servers, { ...client, ca }, hasFront ? at(99) : undefined);
        const files = [write(text)];
        const current = loadKubeconfig({ files });
        expect(current).toMatchObject({ ca, client });
        expect([current.server, ...current.otherServers].map(String)).toEqual(
          hasFront ? [`https://${host}:99/`, ...urls] : [urls[0]],
        );
        const [, ...contexts] = YamlField.read(files[0]).field('contexts').items();
        expect(
          contexts.map((item) => loadKubeconfig({ files, context: item.field('name').text() }).server.href),
        ).toEqual(urls);
      }),
      { numRuns: propertyRuns(15), endOnFailure: true },
    );
  });

  it('takes each entry from the first file that has it, and sends no token without TLS', async () => {
    const names = fc.constantFrom('a', 'b');
    const drafts = (requiredKeys) => {
      const entries = (fields) => fc.record({ a: fc.record(fields), b: fc.record(fields) }, { requiredKeys });
      return fc.record({
        current: requiredKeys.length > 0 ? names : fc.constantFrom('', 'a', 'b'),
        context: entries({ cluster: names, user: names }),
        cluster: entries({ server: fc.constantFrom('https://x/', 'https://y/', 'http://z/') }),
        user: entries({ token: fc.constantFrom('', 's', 't') }),
      });
    };
    await fc.assert(
      fc.property(fc.tuple(drafts([]), drafts([]), drafts(['a', 'b'])), (list) => {
        const files = list.map(({ current, ...kinds }, i) => {
          const config = { 'current-context': current };
          for (const [kind, entries] of Object.entries(kinds))
            config[`${kind}s`] = Object.entries(entries).map(([name, entry]) => ({ name, [kind]: entry }));
          return write(JSON.stringify(config), i);
        });
        const first = (read) => list.map(read).find(Boolean);
        const chosen = first(({ context }) => context[first(({ current }) => current)]);
        const { server } = first(({ cluster }) => cluster[chosen.cluster]);
        const { token } = first(({ user }) => user[chosen.user]);
        const loaded = loadKubeconfig({ files });
        expect([loaded.server.href, loaded.loadCredentials().authorization]).toEqual([
          server,
          token && server.startsWith('https') ? `Bearer ${token}` : '',
        ]);
      }),
      { numRuns: propertyRuns(30) },
    );
  });
});

it('saves a snapshot at each scheduled time, and otherwise only to retry or to catch up', async () => {
  const minutes = fc.uniqueArray(fc.nat(59), { minLength: 1, maxLength: 3 });
  const outcomes = fc.array(fc.nat(9)).map((runs) => runs.flatMap((n) => [...Array(n).fill(false), true]));
  const [start, end] = [600, 900];
  await fc.assert(
    fc.property(minutes, fc.integer({ min: 500, max: 800 }), outcomes, async (list, last, results) => {
      const [saves, stop] = [[], new AbortController()];
      let now = start;
      const clock = {
        wallMillis: () => now * 60_000,
        monotonicMillis: () => (now - start) * 60_000,
        async sleep(millis) {
          now += millis / 60_000;
          if (now > end) stop.abort();
        },
      };
      const save = async () => results[saves.push(now) - 1] ?? true;
      await runSchedule(clock, `CRON_TZ=UTC ${list.join()} * * * *`, last * 60_000, save, stop.signal);
      const scheduled = Array.from({ length: end + 1 }, (_, at) => at).filter((at) => list.includes(at % 60));
      const due = scheduled.filter((at) => at > start);
      if (scheduled.some((at) => at > last && at <= start)) due.push(start + 1);
      expect(saves).toEqual(expect.arrayContaining(due));
      expect(saves.filter((at, i) => !due.includes(at) && results[i - 1] !== false)).toEqual([]);
      expect(saves.filter((at, i) => results[i] === false && (saves[i + 1] ?? end) > at + 15)).toEqual([]);
      expect(new Set(saves).size).toBe(saves.length);
    }),
    { numRuns: propertyRuns(30) },
  );
});
