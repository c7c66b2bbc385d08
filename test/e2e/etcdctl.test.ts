import { expect, it } from 'vitest';

import { eventually } from './etcd-tools.ts';
import { describeRecorded } from './etcdctl.ts';

/**
 * Compares etcdctl's commands for keys, transactions, watches, leases, locks, elections and maintenance with a
 * real etcd. etcdctl-cluster.test.ts and etcdctl-auth.test.ts cover members and users.
 */

describeRecorded('keys', {}, (etcdctl) => {
  it('put', async () => {
    await etcdctl.expectSame(
      'put k v',
      'put k w --prev-kv',
      'put new x --prev-kv',
      'put k w2 -w json',
      'put k w3 -w json --prev-kv',
      'put k w4 -w fields --prev-kv',
      { run: 'put k w6 -w protobuf --prev-kv', message: 'PutResponse' },
      { run: 'put stdin', input: 'a value\nof two lines\n' },
      'put -- -k -v',
      'put "a key" "with spaces"',
      'put ключ значение --prev-kv',
      "put '' v",
      'put k --ignore-value --prev-kv',
      'put absent --ignore-value',
      'put absent v --ignore-lease',
      'put k v --ignore-lease',
      'put k v --lease=123456',
      'put k v --lease=0',
      'put k v --hex',
    );
  });

  it('get', async () => {
    await etcdctl.prepare('put g/a 3', 'put g/b 1', 'put g/c 2', 'put g/b 1b', 'put g/d 1b');
    await etcdctl.expectSame(
      'get g/a',
      'get g/nothing',
      'get g/ --prefix',
      'get g/a g/c',
      'get g/c g/a',
      'get g/c --from-key',
      'get "" --from-key --keys-only',
      'get g/ --prefix --keys-only',
      'get g/ --prefix --count-only -w fields',
      'get g/ --prefix --limit=2',
      'get g/ --prefix --limit=2 -w json',
      'get g/ --prefix --limit=-1',
      'get g/ --prefix --limit=99',
      'get g/ --prefix --print-value-only',
      'get g/a --print-value-only --keys-only',
      'get g/ --prefix --hex',
      ...['CREATE', 'KEY', 'MODIFY', 'VERSION', 'VALUE'].map(
        (by) => `get g/ --prefix --sort-by=${by} --order=DESCEND --limit=2`,
      ),
      'get g/ --prefix --sort-by=VALUE --limit=2',
      'get g/ --prefix --order=DESCEND --keys-only',
      'get g/b --rev=1',
      'get g/ --prefix --rev=17',
      'get g/ --prefix --rev=19 -w fields',
      'get g/a --rev=-5',
      'get g/a --rev=9999',
      'get g/a --consistency=s',
      'get g/a --consistency=l -w json',
      'get g/ --prefix -w json',
      'get g/ --prefix -w json --hex',
      'get g/ --prefix -w fields',
      { run: 'get g/ --prefix --limit=3 -w protobuf', message: 'RangeResponse' },
    );
  });

  it('del', async () => {
    await etcdctl.prepare(...['a', 'b', 'c', 'd', 'e', 'f'].map((key) => `put d/${key} ${key}`));
    await etcdctl.expectSame(
      'del d/nothing',
      'del d/nothing --prev-kv',
      'del d/a',
      'del d/b --prev-kv',
      'del d/c d/d --prev-kv -w json',
      'del d/e d/f --range --prev-kv',
      'del d/ --prefix --prev-kv -w fields',
      'put zz/1 x',
      'put zz/2 y',
      'del zz/2 --from-key -w json',
      { run: 'del zz/ --prefix --prev-kv -w protobuf', message: 'DeleteRangeResponse' },
      'del d/b d/a',
    );
  });

  it('txn', async () => {
    const txn = (input: string, flags = ''): { run: string; input: string } => ({
      run: `txn ${flags}`,
      input,
    });
    await etcdctl.expectSame(
      'put t 1',
      txn('value("t") = "1"\n\nput t 2\nget t\n\nput t 3\n\n'),
      txn('value("t") = "1"\n\nput t 2\n\nget t\ndel t\n\n'),
      txn('\nput t 4\nput u 1\nget t u\nget "" --prefix --count-only\n\n\n'),
      txn('mod("t") > "0"\ncreate("t") < "999"\nver("t") != "7"\n\nget t\n\n\n', '-w json'),
      txn('ver("t") = "1"\n\nget t\n\nget u\n\n', '-w fields'),
      txn('c("u") > "0"\n\ndel u\n\n\n', '-w simple'),
      { ...txn('\nput t 5\ndel nothing --prev-kv\nget t\n\n\n', '-w protobuf'), message: 'TxnResponse' },
      txn('\n\n\n'),
      txn('\nput t 6\nput t 7\n\n\n'),
      txn('\nput t 6\ndel t\n\n\n'),
      txn('\nput t 7 --lease=99\n\n\n'),
      txn('\nget t --rev=9999\n\n\n'),
      txn('\nput absent --ignore-value\n\n\n'),
      txn('\ndel t --prev-kv\nput v 1 --prev-kv\n\n\n'),
      txn('mod("v") > "0"\n\nput v 2\n\nget v\n\n', '--interactive'),
      txn('\nput w 1\nget w\n\n\n', '-i'),
    );
  });

  it('watch', async () => {
    await etcdctl.prepare('put w/before 1');
    const whole = ['', '--prev-kv', '-w json --prev-kv', '-w fields --prev-kv', '--progress-notify'].map(
      (flags) => etcdctl.start(`watch w/ --prefix ${flags}`),
    );
    const range = etcdctl.start('watch w/a w/c');
    const one = etcdctl.start('watch w/end -w fields');
    const past = etcdctl.start('watch w/ --prefix --rev=2 --prev-kv');
    const script = 'echo $ETCD_WATCH_REVISION $ETCD_WATCH_EVENT_TYPE $ETCD_WATCH_KEY $ETCD_WATCH_VALUE';
    const executed = etcdctl.start(`watch w/ --prefix -- sh -c '${script}'`);
    // The output of several watches is interleaved in any order.
    const typed = etcdctl.start({ run: 'watch -i', unordered: true });
    // One line lacks a key, and one is not a command.
    typed.type('watch w/a\nwatch\nnonsense\nwatch w/ --prefix --prev-kv\nwatch w/b w/end\n');
    const byEnvironment = etcdctl.start({
      run: 'watch',
      env: { ETCDCTL_WATCH_KEY: 'w/a', ETCDCTL_WATCH_RANGE_END: 'w/z' },
    });
    await etcdctl.waitForWatchers(whole.length + 8);
    await etcdctl.prepare(
      'put w/a 1',
      'put w/b 2',
      'put w/a 3',
      'del w/ --prefix',
      'put w/b 4',
      'put w/end the-end',
    );
    await range.until(/w\/b\n4/);
    const all = [...whole, one, past, executed, typed, byEnvironment];
    for (const stream of all) await stream.until(/the-end|dGhlLWVuZA==/);
    for (const stream of [range, ...all]) await stream.stop('SIGINT');
  });

  it('compaction', async () => {
    await etcdctl.expectSame(
      'put c 1',
      'put c 2',
      'get c -w json',
      'compaction 5',
      'compaction 5',
      'compaction 20 --physical',
      'compaction 9999',
      'compaction 0',
      'compaction -- -1',
      'get c --rev=19',
      'get "" --prefix --rev=20 --keys-only',
      'endpoint hashkv',
    );
    // A watch that starts below the compacted revision fails.
    const late = etcdctl.start('watch c --rev=3');
    await late.stop();
    await etcdctl.start('watch c --rev=3 -w json').stop();
  });

  it('alarm, defrag, endpoint and member list', async () => {
    await etcdctl.expectSame(
      'alarm list',
      'alarm list -w json',
      'alarm disarm',
      'defrag',
      'defrag --cluster',
      'endpoint health',
      'endpoint health --cluster',
      'endpoint health -w json',
      'endpoint status -w json',
      'endpoint status -w fields',
      'endpoint hashkv',
      'endpoint hashkv -w json',
      'endpoint hashkv --cluster -w fields',
      'endpoint hashkv --rev=25',
      'endpoint hashkv --rev=9999',
      'endpoint hashkv --rev=1',
      'member list -w json',
      'member list -w fields',
      'member list',
      'get k --endpoints=$endpoint0 --user=root:x',
      'get k --endpoints=https://$endpoint0 --command-timeout=2s --insecure-skip-tls-verify',
      'get k --keepalive-time=1s --keepalive-timeout=1s --dial-timeout=1s',
    );
  });

  it('lease', async () => {
    await etcdctl.expectSame(
      { run: 'lease grant 1000', bind: { lease: /lease (\w+) granted/ } },
      { run: 'lease grant 500 -w json', bind: { second: /"ID":(\d+)/ } },
      { run: 'lease grant 400 -w fields', bind: { third: /"ID" : (\d+)/ } },
      'put l/1 x --lease=$lease',
      'put l/2 y --lease=$second',
      'put l/2 z --ignore-lease',
      'get l/ --prefix -w fields',
      'lease timetolive $lease',
      'lease timetolive $lease --keys',
      'lease timetolive $second --keys',
      'lease timetolive $third --keys -w fields',
      'lease timetolive $lease --keys -w json',
      'lease timetolive 1234',
      'lease timetolive 1234 --keys -w json',
      { run: 'lease list', unordered: true },
      'lease keep-alive $lease --once',
      'lease keep-alive $lease --once -w json',
      'lease keep-alive 1234 --once',
      'lease keep-alive 1234',
      'lease revoke $lease',
      'lease revoke $lease',
      'lease revoke $second -w json',
      'get l/ --prefix',
      { run: 'lease list', unordered: true },
      'lease list -w json',
      'lease revoke $third -w fields',
      'lease list',
      { run: 'lease grant 0', bind: { zero: /lease (\w+) granted/ } },
      { run: 'lease grant -- -5', bind: { negative: /lease (\w+) granted/ } },
      'lease grant 99999999999',
    );
    await etcdctl.expectSame({ run: 'lease grant 3', bind: { short: /lease (\w+) granted/ } });
    const kept = etcdctl.start('lease keep-alive $short');
    await kept.until(/keepalived with TTL\(3\)\n.*keepalived/);
    await etcdctl.expectSame('lease revoke $short');
    await kept.stop();
  });

  it('lock', async () => {
    const held = etcdctl.start('lock mutex');
    await held.bind('held', /mutex\/(\w+)/);
    const waiting = etcdctl.start(
      "lock mutex --ttl=60 -- sh -c 'echo the lock $ETCD_LOCK_KEY $ETCD_LOCK_REV; exit 3'",
    );
    await etcdctl.waitForWatchers(1);
    await held.stop('SIGINT');
    await waiting.bind('waiting', /mutex\/(\w+)/);
    await waiting.stop();
    await etcdctl.expectSame('get mutex --prefix', 'lock mutex --ttl=0 true');
  });

  it('elect', async () => {
    const leader = etcdctl.start('elect post first');
    await leader.bind('leader', /post\/(\w+)/);
    const observer = etcdctl.start('elect -l post');
    await observer.until(/first/);
    const successor = etcdctl.start('elect post second');
    await eventually('two candidates', async () => {
      const { stdout } = await etcdctl.run({ run: 'get post/ --prefix --count-only -w fields' });
      expect(stdout.toString()).toContain('"Count" : 2');
    });
    await leader.stop('SIGINT');
    await successor.bind('heir', /post\/(\w+)/);
    await observer.until(/second/);
    // A command that is interrupted during a request prints an error, so wait until the observer is
    // watching.
    await etcdctl.waitForWatchers(1);
    await observer.stop('SIGINT');
    await successor.stop('SIGINT');
    await etcdctl.expectSame('get post/ --prefix');
  });

  it('make-mirror during writes', async () => {
    const expectMirrored = (text: string) =>
      eventually('the mirrored keys', async () => {
        const { stdout } = await etcdctl.run({ run: 'get to/ --prefix' });
        expect(stdout.toString()).toBe(text);
      });
    await etcdctl.prepare('put from/1 x', 'put from/2 y', 'del from/2', 'put from/2 again');
    const mirror = etcdctl.start('make-mirror $endpoint0 --prefix=from/ --dest-prefix=to/');
    await expectMirrored('to/1\nx\nto/2\nagain\n');
    const txn = { run: 'txn', input: '\nput from/4 4\nput from/5 5\ndel from/2\n\n\n' };
    await etcdctl.prepare('put from/3 new', 'del from/1', 'put c not-mirrored', txn);
    await expectMirrored('to/3\nnew\nto/4\n4\nto/5\n5\n');
    mirror.kill();
  });

  it('snapshot save', async () => {
    etcdctl.names.set('file', `${etcdctl.members[0]!.dataDirectory}.db`);
    await etcdctl.expectSame('snapshot save $file');
  });

  it('check datascale', async () => {
    // `check perf` is not tested because it takes a minute.
    const run = 'check datascale --load=s --auto-compact --auto-defrag';
    const { code, stdout, stderr } = await etcdctl.run({ run });
    expect(code, `${stdout.toString()}${stderr}`).toBe(0);
    expect(stdout.toString()).toMatch(/^PASS: Approximate system memory used/m);
  });
});
