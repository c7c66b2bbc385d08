import { crc32, deflateRawSync, gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';

import { readBytes } from '../../../bench/scheduling/traces/input/bytes.ts';
import { chunkBytes } from '../../../bench/scheduling/traces/input/files.ts';
import { readLines } from '../../../bench/scheduling/traces/input/text.ts';
import { read, secondsAt, writeFile } from './files.ts';

const csv = 'csv:FILE,submit=submit_time,run=run,cpu=cpu,tenant=user';
const plain = 'submit_time,run,cpu,user\n0,100,1.5,Zoë\n10,1200,2,bo\n';

function zip(files: Record<string, string>): Buffer {
  const [parts, directory] = [[], []];
  let offset = 0;
  for (const [name, text] of Object.entries(files)) {
    const [data, local, entry] = [deflateRawSync(text), Buffer.alloc(30), Buffer.alloc(46)];
    local.write('PK\x03\x04');
    local.writeUInt16LE(name.length, 26);
    entry.write('PK\x01\x02');
    entry.writeUInt16LE(8, 10);
    entry.writeUInt32LE(crc32(text), 16);
    entry.writeUInt32LE(data.length, 20);
    entry.writeUInt16LE(name.length, 28);
    entry.writeUInt32LE(offset, 42);
    parts.push(local, Buffer.from(name), data);
    directory.push(entry, Buffer.from(name));
    offset += 30 + name.length + data.length;
  }
  const end = Buffer.alloc(22);
  end.write('PK\x05\x06');
  end.writeUInt32LE(Buffer.concat(directory).length, 12);
  end.writeUInt32LE(offset, 16);
  return Buffer.concat([...parts, ...directory, end]);
}

describe('a table', () => {
  it.each(
    Object.entries({
      'mixed line ends': 'submit_time,run,cpu,user\r\n0,100,1.5,Zoë\r10,1200,2,bo\n',
      'a byte order mark': `\uFEFF${plain}`,
      'UTF-16': Buffer.from(`\uFEFF${plain}`, 'utf16le'),
      'UTF-16BE': Buffer.from(`\uFEFF${plain}`, 'utf16le').swap16(),
      'decomposed accents': plain.normalize('NFD'),
      tabs: plain.replaceAll(',', '\t'),
      'an unusual delimiter': plain.replaceAll(',', '^|^'),
      spaces: plain.replaceAll(',', '   '),
      'semicolons and decimal commas': 'submit_time;run;cpu;user\n0;100;1,5;Zoë\n10;1.200;2;bo\n',
      'other header spelling': plain.replace('submit_time,run,cpu', 'Submit Time, RUN ,Cpu'),
      'title and total rows': `Jobs, March\n\n${plain}# checked\n,,,\nTotal,1300,3.5,\n`,
      'a repeated header': plain.replace('\n10', '\nsubmit_time,run,cpu,user\n10'),
      quotes: 'submit_time,run,cpu,user,note\n"0",100,1.5,"Zoë",5" disk\n10,"1,200",2,bo,"a,\n""b"""\n',
      Markdown:
        '| submit_time | run | cpu | user |\n|---|---|---|---|\n| 0 | 100 | 1.5 | Zoë |\n| 10 | 1200 | 2 | bo |',
      gzip: gzipSync(plain),
      'concatenated gzip': Buffer.concat([gzipSync(plain.slice(0, 30)), gzipSync(plain.slice(30))]),
      zip: zip({ '__MACOSX/._a.csv': 'x', 'a.csv': plain }),
    }),
  )('is read with %s', (_, content) => {
    expect(read(csv, content).jobs).toMatchObject([
      { at: 0, run: 100, cpu: '1500m', tenant: 'Zoë' },
      { at: 10, run: 1200, cpu: '2000m', tenant: 'bo' },
    ]);
  });

  it.each([
    ['it is not valid UTF-8; save it as UTF-8', Buffer.from(plain, 'latin1')],
    ['it is not valid UTF-8', Buffer.from(`${plain}20,1,1,ë`).subarray(0, -1)],
    ['it is not valid UTF-16LE', Buffer.from(`\uFEFF${plain}`, 'utf16le').subarray(0, -1)],
    ['as UTF-16 without a byte order mark does', Buffer.from(plain.replace('ë', 'e'), 'utf16le')],
    ['it is a tar archive', gzipSync(`${'a'.repeat(257)}ustar`)],
    ['the compressed data is truncated', gzipSync(plain).subarray(0, -9)],
    ['the zip archive is truncated or damaged', zip({ a: plain }).subarray(0, -30)],
    ['the archive has 2 files; specify', zip({ a: plain, b: plain })],
    ['it is an Excel workbook', zip({ 'xl/workbook.xml': '' })],
    ['it is JSON or YAML, not a table', '{\n  "items": []\n}'],
    ['it has no rows', ''],
    ['has no column cpu', 'submit_time,run,user\n0,1,a\n'],
    ['it has several columns run', 'submit_time,run,cpu,user,run\n0,1,1,a,2\n'],
    ['line 4: a quote opens a cell and is never closed', `${plain}1,1,1,"a\n2,2,2,b\n`],
    ['line 4: it has 5 cells, but the header has 4', `${plain}1,1,1,5,a\n`],
    ['line 4: run is "-1", not zero or more; line 5: cpu is "-4"', `${plain}1,-1,1,a\n1,1,-4,a\n`],
    ['line 4: submit_time is "#DIV/0!"', `${plain}#DIV/0!,1,1,a\n`],
    ['line 4: submit_time is "2024-01-01", not a number like the earlier', `${plain}2024-01-01,1,1,a\n`],
  ])('is rejected with "%s"', (message, content) => {
    expect(() => read(csv, content)).toThrow(message);
  });

  it.each([
    ['plain', (bytes) => bytes],
    ['gzipped', gzipSync],
    ['zipped', (bytes) => zip({ 'a.csv': bytes })],
  ])('keeps one tenant over many chunks, and is rejected for one invalid byte, if %s', (_, pack) => {
    const rows = '0,10,1,Zürichüüüüüüüüüüüüüüüüüüüü\n'.repeat(4000);
    const bytes = Buffer.from(`submit_time,run,cpu,user\n${rows}`);
    expect(new Set(read(csv, pack(bytes)).jobs.map(({ tenant }) => tenant)).size).toBe(1);
    bytes[bytes.indexOf('Z', 2 * chunkBytes)] = 0xe9;
    expect(() => read(csv, pack(bytes))).toThrow(/cannot read the trace \S+\/trace: it is not valid UTF-8/);
  });

  it('is read without a header if the columns are named', () => {
    const { jobs } = read('FILE,columns=tenant:submit:run', '"x|0|5\ny|1|6\n');
    expect(jobs).toMatchObject([
      { tenant: '"x', run: 5 },
      { tenant: 'y', run: 6 },
    ]);
  });

  it('is read from a named member of an archive, whose checksum is verified', () => {
    const archive = zip({ 'data/a.csv': 'x', 'data/b.csv': plain });
    const member = csv.replace('FILE', 'FILE/b.csv');
    expect(read(member, archive).jobs).toHaveLength(2);
    archive[archive.lastIndexOf('PK\x01\x02') + 16] ^= 1;
    expect(() => read(member, archive)).toThrow('the compressed data is damaged');
  });

  it('reports a few invalid rows, and is rejected if it has too many', () => {
    const mapping = 'csv:FILE,submit=at,run=took';
    const { warnings, trace } = read(mapping, `id,at,took\n${'a,1,2\n'.repeat(200)}b,soon,2\n`);
    expect(warnings).toEqual(['skipped 1 invalid rows: line 202: at is "soon", not a number or a date']);
    expect(trace.accounting).toMatchObject({
      rows: 201,
      accepted: 200,
      dropped: [{ reason: 'invalid', count: 1 }],
    });
    expect(trace.sha256).toMatch(/^[0-9a-f]{64}$/);
    expect(() => read(mapping, 'x,at,took\nb,soon,2\na,1,2\n')).toThrow('1 of 2 rows are invalid');
  });
});

describe('a cell', () => {
  const cells = (submit: string, run: string, options = '') =>
    read(`csv:FILE${options}`, `submit;run\n${submit};${run}\n`).jobs[0];

  it.each([
    ['2024-03-01 14:05:00', ''],
    ['2024-03-01T22:05:00+08:00', ''],
    ['2024-03-01T09:05:00.000-0500', ''],
    ['2024/3/1 14:05 UTC', ''],
    ['01.03.2024 14:05', ''],
    ['1 Mar 2024 2:05 PM', ''],
    ['Fri Mar  1 14:05:00 UTC 2024', ''],
    ['3/1/24 14:05', ',date-order=mdy'],
    ['2024-03-01 15:05:00', ',timezone=Europe/Stockholm'],
    ['1709301900000', ',time-unit=ms'],
  ])('has the time %s%s', (text, options) => {
    expect(cells(text, '1', options).at).toBe(secondsAt('2024-03-01T14:05:00Z'));
  });

  it('follows daylight saving time, and takes the order of day and month from other rows', () => {
    const times = (rows: string, options: string) =>
      read(`csv:FILE${options}`, `submit,run\n${rows}`).jobs.map(({ at }) => at);
    const [before, after] = times('2024-03-31 01:30:00,1\n2024-03-31 03:30:00,1', ',timezone=Europe/Berlin');
    expect(after - before).toBe(3600);
    expect(times('01/02/2024,1\n13/02/2024,1', '')[0]).toBe(secondsAt('2024-02-01'));
    expect(() => times('2024-03-01 01:00:00,1\n2024-03-01T02:00:00Z,1', '')).toThrow('add timezone=NAME');
  });

  it.each([
    '1-02:00:00',
    '26:00:00',
    '1-02',
    '1 days 02:00:00',
    '1 day, 2:00:00',
    'P1DT2H',
    '1d 2h',
    '93 600',
    '9.36e4',
  ])('has the duration %s', (text) => expect(cells('0', text).run).toBe(93_600));

  it.each([
    ['01/02/2024', '1', 'line 2: "01/02/2024" may begin with the day or the month; add date-order='],
    ['0', '1.234', 'line 2: "1.234" may be a fraction or thousands; add decimal='],
    ['0', '05:30', 'line 2: "05:30" may be MM:SS or HH:MM; add duration-unit='],
    ['1709301900000', '1', 'is too large for seconds; add time-unit=ms'],
    ['2023-02-29 00:00:00', '1', 'not a number or a date'],
    ['0', '0x10', 'not a number or a duration'],
  ])('is not guessed from %s and %s', (submit, run, message) => {
    expect(() => cells(submit, run)).toThrow(message);
  });

  it('follows the options that resolve an ambiguity', () => {
    expect(cells('0', '1.234', ',decimal=comma').run).toBe(1234);
    expect(cells('0', '05:30', ',duration-unit=s').run).toBe(330);
    expect(cells('0', '05:30', ',duration-unit=min').run).toBe(19_800);
  });

  it("is not silently read as seconds if it may be a spreadsheet's date", () => {
    expect(read('csv:FILE', 'submit,run\n45352.25,1\n').warnings).toEqual([
      expect.stringContaining('time-unit=d'),
    ]);
    expect(() => read('philly:FILE', 'timestamp,duration,num_gpus,cluster\n45352.25,1,1,a\n')).toThrow(
      'time-unit=d',
    );
  });
});

describe('streaming', () => {
  it.each([
    ['large', 20, 0],
    ['small but highly compressed', 300, 9],
  ])('decompresses a %s file of two gzip members in bounded chunks', (_, chunks, level) => {
    const members = [Buffer.alloc(chunks * chunkBytes, 'a'), 'end'].map((part) => gzipSync(part, { level }));
    let [length, largest, last] = [0, 0, ''];
    for (const chunk of readBytes(writeFile(Buffer.concat(members)))) {
      length += chunk.length;
      largest = Math.max(largest, chunk.buffer.byteLength);
      last = Buffer.from(chunk.subarray(-3)).toString();
    }
    expect([length, largest, last]).toEqual([chunks * chunkBytes + 3, chunkBytes, 'end']);
  });

  it.each(['\r\n', 'ë\n'])('joins %j across two chunks', (text) => {
    const start = 'a'.repeat(chunkBytes - 1);
    expect([...readLines(writeFile(`${start}${text}b`))]).toEqual([start + text.trim(), 'b']);
  });
});
