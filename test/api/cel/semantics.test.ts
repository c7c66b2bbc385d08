import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { compile, environmentOf } from '../../../src/api/cel/cel.ts';
import { declarationOf } from '../../../src/api/cel/declarations.ts';
import { jsonOfValue, valueOfJson } from '../../../src/api/cel/json-values.ts';
import { dyn } from '../../../src/api/cel/types.ts';
import { parseExactJson } from '../../../src/api/schema/json-reader.ts';
import { propertyRuns } from '../../thorough.ts';

const environment = environmentOf({ x: { type: dyn } });

/** Evaluates `source` with the variable `x`. Returns the result as JSON, or the error message. */
function run(source: string, x: unknown = null): unknown {
  const program = compile(source, environment);
  if (!program.ok) throw new Error(program.error);
  const { result } = program.value.run((name) => (name === 'x' ? valueOfJson(x) : undefined));
  return result.ok ? jsonOfValue(result.value) : `error: ${result.error.message}`;
}

describe('expressions that evaluate to true', () => {
  it.each([
    // Operators
    '1 + 2 * 3 - 4 == 3 && 7 / 2 == 3 && -7 / 2 == -3 && -7 % 4 == -3',
    '1.5 + 1.5 == 3.0 && 1.0 / 0.0 > 1.0e300 && 5u - 2u == 3u',
    "'a' + 'b' == 'ab' && b'a' + b'b' == b'ab' && [1] + [2] == [1, 2]",
    '!false && !!true && --1 == 1 && - 1 == -1 && -9223372036854775808 < 0',
    'true || x.missing && !(false && x.missing)',
    'x.missing || true',
    '(x == null ? 1 : 2) == 1',
    "1 in [1, 2] && !(3 in [1, 2]) && 'a' in {'a': 1} && !('b' in {'a': 1})",
    "{'a': 1, 'b': 2}.a == 1 && {'a': [1, 2]}['a'][1] == 2",
    '1 < 2 && 1 < 2.5 && 2u > 1 && 1.0 <= 1u && dyn(1) == dyn(1.0) && dyn(1) == dyn(1u)',
    "'a' < 'b' && false < true && b'a' < b'b'",
    '0x10 == 16 && 1e3 == 1000.0 && .5 == 0.5',
    String.raw`'\n\x41\u0042\101' == "\nABA" && r'\n' == '\\n' && '''a'b''' == "a'b" && b'\xff' == b'\377'`,
    // Macros
    '[1, 2, 3].all(i, i > 0) && ![1, 2].all(i, i > 1) && [].all(i, false)',
    '[1, 2].exists(i, i == 2) && ![].exists(i, true) && [1, 2, 3].exists_one(i, i > 2)',
    '[1, 2, 3].filter(i, i > 1) == [2, 3] && [1, 2].map(i, i * 2) == [2, 4] && [1, 2].map(i, i > 1, i * 2) == [4]',
    "{'a': 1, 'b': 2}.all(k, k in ['a', 'b']) && {'a': 1}.map(k, k) == ['a']",
    "{'a': 1}.all(k, v, k == 'a' && v == 1) && [5].exists(i, v, i == 0 && v == 5)",
    "[1, 2].transformList(i, v, i * v) == [0, 2] && {'a': 1}.transformMap(k, v, v + 1) == {'a': 2}",
    "{'a': 'b'}.transformMapEntry(k, v, {v: k}) == {'b': 'a'}",
    '[1, 0].exists(i, 1 / i == 1) && ![0, 1].all(i, 1 / i == 2)',
    "has({'a': 1}.a) && !has({'a': 1}.b)",
    '[[1, 2], [3]].map(a, a.map(b, b + size(a))) == [[3, 4], [4]]',
    '[[1].map(i, i)].all(l, l + [2] == [1, 2] && l == [1])',
    'optional.of([1]).optMap(l, size(l)).value() == 1',
    // Conversions
    "int('42') == 42 && int(4.9) == 4 && uint(3) == 3u && double(1) == 1.0 && string(1.5) == '1.5' && string(2.0) == '2'",
    "string(true) == 'true' && bool('true') && string(b'abc') == 'abc' && bytes('é') == b'\\303\\251'",
    "type(1) == int && type('a') == string && type([]) == list && type({}) == map && type(null) == null_type && type(int) == type",
    "size('é€') == 2 && size(b'\\303\\251') == 2 && [1, 2].size() == 2 && size({'a': 1}) == 1",
    // Timestamps and durations
    "duration('1h30m') == duration('5400s') && string(duration('90m')) == '5400s' && duration('1.5s').getMilliseconds() == 1500",
    "timestamp('2024-02-29T12:00:00Z').getFullYear() == 2024 && timestamp('2024-02-29T12:00:00Z').getMonth() == 1",
    "timestamp('2024-02-29T23:00:00Z').getHours('Europe/Paris') == 0 && timestamp('2024-02-29T23:00:00Z').getHours('-02:00') == 21",
    "timestamp('2024-01-01T00:00:00Z') + duration('24h') == timestamp('2024-01-02T00:00:00Z')",
    "timestamp('2024-01-02T00:00:00Z') - timestamp('2024-01-01T00:00:00Z') == duration('24h')",
    "string(timestamp('2024-01-01T00:00:00.5+01:00')) == '2023-12-31T23:00:00.5Z' && int(timestamp(7)) == 7",
    "timestamp('2024-12-31T00:00:00Z').getDayOfYear() == 365 && timestamp('2024-01-07T00:00:00Z').getDayOfWeek() == 0",
    "string(duration('1ns')) == '0.000000001s' && string(duration('-1.5s')) == '-1.5s' && timestamp(0).getHours('+1:00') == 1",
    // Strings
    "string(1e6) == '1e+06' && string(999999.5) == '999999.5' && string(-0.0) == '-0'",
    "'a'.indexOf('a', 5) == -1 && 'a'.lastIndexOf('a', 1) == -1",
    "'baaab'.findAll('a*') == ['', 'aaa', '']",
    "'hello'.startsWith('he') && 'hello'.endsWith('lo') && 'hello'.contains('ell') && 'hello'.matches('^h.*o$') && !'a'.matches('^b')",
    "'tacocat'.charAt(3) == 'o' && 'hello'.indexOf('l') == 2 && 'hello'.lastIndexOf('l') == 3 && 'hello'.indexOf('l', 3) == 3",
    "'Hi'.lowerAscii() == 'hi' && 'Hi'.upperAscii() == 'HI' && ' a '.trim() == 'a' && 'hello'.substring(1, 3) == 'el'",
    "'a-b-c'.replace('-', '+') == 'a+b+c' && 'a-b-c'.replace('-', '+', 1) == 'a+b-c' && 'ab'.replace('', '.') == '.a.b.'",
    "'a,b,c'.split(',') == ['a', 'b', 'c'] && 'a,b,c'.split(',', 2) == ['a', 'b,c'] && 'ab'.split('') == ['a', 'b']",
    "['a', 'b'].join('-') == 'a-b' && ['a', 'b'].join() == 'ab'",
    "'%s %d %.2f %x %%'.format([dyn('a'), 1, 1.5, 255]) == 'a 1 1.50 ff %' && '%s'.format([[dyn(1), 'a']]) == '[1, \"a\"]'",
    "'abc 123 def 456'.find('[0-9]+') == '123' && 'abc 123 def 456'.findAll('[0-9]+') == ['123', '456'] && 'a'.find('b') == ''",
    "'%.1f %.0f %f %.2e'.format([-1234567.5, 1e22, 1.0 / 0.0, 0.00125]) == '-1,234,567.5 10,000,000,000,000,000,000,000 ∞ 1.250000×10⁻⁰³'",
    "'%s %d %s'.format(['a', 1, {'b': [true, 1]}]) == 'a 1 {\"b\":[true, 1]}'",
    // Lists
    '[1, 3, 2].max() == 3 && [1, 3, 2].min() == 1 && [1, 2].sum() == 3 && [1, 2, 3].isSorted() && ![2, 1].isSorted()',
    '[1, 2, 1].indexOf(1) == 0 && [1, 2, 1].lastIndexOf(1) == 2 && [1].indexOf(5) == -1',
    '[3, 1, 2].sort() == [1, 2, 3] && [1, 1, 2].distinct() == [1, 2] && [1, 2, 3].slice(1, 2) == [2] && [1, 2].reverse() == [2, 1]',
    "[[1], [2, 3]].flatten() == [1, 2, 3] && lists.range(3) == [0, 1, 2] && ['bb', 'a'].sortBy(s, size(s)) == ['a', 'bb']",
    'sets.contains([1, 2], [2]) && sets.equivalent([1, 2], [2, 1, 1]) && sets.intersects([1], [1, 2]) && !sets.contains([1], [2])',
    // Optional values
    "optional.of(1).hasValue() && !optional.none().hasValue() && {'a': 1}.?a.orValue(2) == 1 && {'a': 1}.?b.orValue(2) == 2",
    "{'a': {'b': 1}}.?a.b == optional.of(1) && [1][?3].orValue(0) == 0 && [?optional.none(), 1] == [1]",
    "{'a': 1}.?a.optMap(v, v + 1).value() == 2 && {?'a': optional.none()} == {}",
    "!has(x.a) && !x.?a.hasValue() && !x[?'a'].hasValue() && !has(dyn('text').a)",
    "{'a': {'b': 1}}.?a['b'] == optional.of(1) && !{'a': [1]}.?a[3].hasValue()",
    'optional.of(1).orValue(1 / 0) == 1 && optional.of(1).or(optional.of(1 / 0)).value() == 1',
    '[1, 2].first().value() == 1 && [1, 2].last().value() == 2 && ![].last().hasValue()',
    'optional.unwrap([optional.of(1), optional.none()]) == [1] && [optional.of(1)].unwrapOpt() == [1]',
    "!optional.ofNonZeroValue(duration('0s')).hasValue() && optional.ofNonZeroValue(cidr('::/0')).hasValue()",
    "{'a': 1}. ?a == {'a': 1}[ ?'a']",
    // Kubernetes libraries
    "['1::x', '::zz', '1:::2', '1.2.3.4::'].all(a, !isIP(a)) && !isCIDR('1::x/8') && isIP('::1.2.3.4')",
    "url('http://a/p#f').getEscapedPath() == '/p' && url('/??a=1#f').getQuery() == {'?a': ['1']}",
    "type(ip('::1')) == net.IP && type(cidr('::/0')) == net.CIDR",
    "quantity('1Gi').isGreaterThan(quantity('1G')) && quantity('50k').add(20) == quantity('50020') && quantity('200M').compareTo(quantity('0.2G')) == 0",
    "isQuantity('1.3Gi') && !isQuantity('200K') && quantity('50k').asInteger() == 50000 && quantity('-1').sign() == -1",
    "isIP('10.0.0.1') && !isIP('10.0.0.01') && ip('::1').isLoopback() && ip('10.0.0.1').family() == 4 && string(ip('2001:DB8:0:0::1')) == '2001:db8::1'",
    "ip.isCanonical('2001:db8::abcd') && !ip.isCanonical('2001:DB8::ABCD') && !ip.isCanonical('2001:db8:0:0:0:0:0:1')",
    "cidr('192.168.0.0/16').containsCIDR('192.168.10.0/24') && cidr('10.0.0.0/8').containsIP(ip('10.1.2.3')) && cidr('10.0.0.1/8').masked() == cidr('10.0.0.0/8')",
    "url('https://user@example.com:80/a%20b?q=1&q=2').getHost() == 'example.com:80' && url('https://example.com:80/').getPort() == '80' && url('/a?b=c').getQuery() == {'b': ['c']}",
    "isURL('https://a.b/c') && !isURL('a.b') && url('https://[::1]:80/').getHostname() == '::1' && url('https://a/b c').getEscapedPath() == '/b%20c'",
    "semver('1.2.3').isLessThan(semver('1.10.0')) && semver('1.0.0-alpha').isLessThan(semver('1.0.0')) && isSemver('v1.0', true) && !isSemver('v1.0')",
    "!format.dns1123Label().validate('my-name').hasValue() && format.dns1123Label().validate('My').hasValue() && format.named('nope') == optional.none()",
    "format.uuid().validate('x').value() == ['does not match the UUID format']",
  ])('%s', (source) => {
    expect(run(source)).toBe(true);
  });
});

describe('failures', () => {
  it.each([
    ['x.a', {}, 'no such key: a'],
    ['x.a', null, 'no such key: a'],
    ['x[1]', [1], 'index out of bounds: 1'],
    ['1 / 0', null, 'division by zero'],
    ['1 % 0', null, 'modulus by zero'],
    ['9223372036854775807 + 1', null, 'integer overflow'],
    ['1u - 2u', null, 'unsigned integer overflow'],
    ['x < 1', 'a', 'no such overload'],
    ['x.startsWith("a")', 1, 'no such overload: startsWith(int, string)'],
    ["'abc'.substring(4)", null, 'index out of range: 4'],
    ['[].max()', null, 'max called on empty list'],
    ['optional.none().value()', null, 'optional.none() dereference'],
    ["int('a')", null, "type conversion error from 'string' to 'int'"],
    [
      'timestamp(x)',
      '2023-02-30T00:00:00Z',
      "type conversion error from 'string' to 'google.protobuf.Timestamp'",
    ],
    ['x.a && x.b', { a: true }, 'no such key: b'],
    ['[1].all(i, x.a == i)', {}, 'no such key: a'],
  ])('%s', (source, x, message) => {
    expect(run(source, x)).toBe(`error: ${message}`);
  });

  it('cancels an evaluation that exceeds the cost limit, even if || would absorb an error', () => {
    const program = compile('x.all(i, x.all(j, i + j >= 0)) || true', environment);
    if (!program.ok) throw new Error(program.error);
    const many = valueOfJson(Array.from({ length: 1000 }, (_, i) => i));
    expect(program.value.run(() => many).result).toMatchObject({
      ok: false,
      error: { isOverBudget: true, message: 'operation cancelled: actual cost limit exceeded' },
    });
  });
});

describe('values whose runtime type differs from their static type', () => {
  it.each<[string, unknown, unknown]>([
    ['x.sum()', [1.5, 2.5], 4],
    ["dyn([duration('1s'), duration('2s')]).sum()", null, '3s'],
    ['x.sum()', [1, 2.5], 'error: no such overload'],
    ['x.sum()', ['a'], 'error: no such overload'],
    ['([1] + x)[1] + 1', [null], 'error: no such overload'],
    ["(['a'] + x)[1].trim()", [1], 'error: no such overload: trim(int)'],
    ["(true ? null : quantity('1')).isInteger()", null, 'error: no such overload: isInteger(null_type)'],
    ["x.path('/')", {}, 'error: no such overload: path(map, string)'],
    ["'%.101f'.format([1.0]).startsWith('1.000')", null, true],
    ['url(x).getEscapedPath()', '/\ud800', '/%EF%BF%BD'],
    ['url(x).getEscapedPath()', 'http://a/\u2028', '/%E2%80%A8'],
  ])('%s of %j', (source, x, result) => {
    expect(run(source, x)).toBe(result);
  });
});

it('preserves set semantics when a set is concatenated with a list', () => {
  const x = declarationOf(
    { type: 'array', items: { type: 'string' }, 'x-kubernetes-list-type': 'set' },
    false,
  )!;
  const program = compile("x + ['c'] == ['c', 'b', 'a'] && size(x + x + x) == 2", environmentOf({ x }));
  expect(program.ok && program.value.run(() => valueOfJson(['a', 'b'], x)).result).toEqual({
    ok: true,
    value: true,
  });
});

describe('properties', () => {
  it('matches 64-bit integer arithmetic', async () => {
    const int = fc.bigInt({ min: -(2n ** 40n), max: 2n ** 40n });
    await fc.assert(
      fc.property(int, int, (a, b) => {
        expect(run(`string(${a} + ${b})`)).toBe(String(a + b));
        expect(run(`string((${a}) - (${b}))`)).toBe(String(a - b));
        if (b !== 0n) expect(run(`string((${a}) / (${b}) * (${b}) + (${a}) % (${b}))`)).toBe(String(a));
      }),
    );
  });

  it('parses any string that strings.quote produces', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: 'grapheme' }), (text) => {
        expect(run(`x == ${run('strings.quote(x)', text) as string}`, text)).toBe(true);
      }),
    );
  });

  it('round-trips JSON values', async () => {
    // Above 2 ** 53, JSON.stringify prints the shortest digits that identify a double, which are not its value.
    const withAllDigits = (_, value) => (Number.isInteger(value) ? JSON.rawJSON(value.toFixed(0)) : value);
    await fc.assert(
      fc.property(fc.jsonValue({ maxDepth: 3 }), (json) => {
        expect(run('x', json)).toEqual(parseExactJson(JSON.stringify(json, withAllDigits)));
        expect(run('x == x', json)).toBe(true);
      }),
    );
  });

  it('reports a compile error instead of throwing on arbitrary input', async () => {
    const token = fc.constantFrom(
      ..."( ) [ ] { } . ? : , + - * / % ! && || == < in x a 1 1.5 'a' has size all map true null".split(' '),
    );
    await fc.assert(
      fc.property(fc.array(token, { maxLength: 12 }), (tokens) => {
        const program = compile(tokens.join(' '), environment);
        if (program.ok) program.value.run(() => valueOfJson({ a: [1] }));
        else expect(program.error).toMatch(/^ERROR: <input>:1:\d+: /);
      }),
      { numRuns: propertyRuns(2000) },
    );
  });
});
