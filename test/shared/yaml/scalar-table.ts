import { JsonDouble, type JsonValue } from '#shared/json.ts'

// A quick test holds our reader to these tables, and the cluster suite holds the real kubectl to them.

const ADDRESS = `0x${'c0fFee1234'.repeat(4)}`
const double = (value: number) => new JsonDouble(value)

/** Scalars that stay the text that they are, although they have no quotes. */
const TEXTS: readonly string[] = [
  ADDRESS,
  `-${ADDRESS}`,
  '0x10000000000000000',
  '0x1_0000_0000_0000_0000',
  '+0x8000000000000000',
  '-0x8000000000000001',
  '0o2000000000000000000000',
  `0b1${'0'.repeat(64)}`,
  `0b+1${'0'.repeat(63)}`,
  `0x${'f'.repeat(500)}`,
  '1'.repeat(350),
  `0${'7'.repeat(500)}`,
  ...'1e400 .1e400 ._5 .5_ .5__0 _1 + 1.2.3 12:30 1e 0x 0b 0o8 0xZ 0x-1 0B-1 -0b-1 0x1p4'.split(
    ' ',
  ),
  ...'2001-12-14 2001-12-14T21:59:43Z tRUE nULL yEs inf NaN +.nan .iNF = <<'.split(' '),
]

/** Each scalar, and the value that the API server gets for it. */
const VALUES: readonly (readonly [string, JsonValue])[] = [
  ...TEXTS.map((text) => [text, text] as const),
  ['1', 1],
  ['-7', -7],
  ['+7', 7],
  ['0', 0],
  ['-0', 0],
  ['00', 0],
  ['1_000', 1000],
  ['1__', 1],
  ['-_1', -1],
  ['017', 15],
  ['-017', -15],
  ['0o17', 15],
  ['0O17', 15],
  ['0x1F', 31],
  ['0X_1f', 31],
  ['-0x1f', -31],
  ['0x0b', 11],
  ['0b101', 5],
  ['0b-101', -5],
  ['0b+101', 5],
  [`0x${'0'.repeat(500)}1F`, 31],
  [`${'0'.repeat(500)}17`, 15],
  ['9007199254740993', 2n ** 53n + 1n],
  ['9223372036854775807', 2n ** 63n - 1n],
  ['+0x7FFFFFFFFFFFFFFF', 2n ** 63n - 1n],
  ['-9223372036854775808', -(2n ** 63n)],
  ['-0x8000000000000000', -(2n ** 63n)],
  ['9223372036854775808', double(2 ** 63)],
  ['+9223372036854775808', double(2 ** 63)],
  ['-9223372036854775809', double(-(2 ** 63))],
  ['0xFFFFFFFFFFFFFFFF', double(2 ** 64)],
  ['01777777777777777777777', double(2 ** 64)],
  [`0b${'1'.repeat(64)}`, double(2 ** 64)],
  ['18446744073709551616', double(2 ** 64)],
  // An octal number that does not fit is read again as a decimal float.
  ['02000000000000000000000', double(2e21)],
  ['09', 9],
  ['1.5', 1.5],
  ['.5', 0.5],
  ['.2_5', 0.25],
  ['-.5_', -0.5],
  ['1_0.5', 10.5],
  ['1.', 1],
  ['1.0', 1],
  ['-0.0', 0],
  ['1e3', 1000],
  ['1e_3', 1000],
  ['1e18', 10n ** 18n],
  ['1234567890123456789.0', 1_234_567_890_123_456_800n],
  ['1e20', double(1e20)],
  ['1e21', double(1e21)],
  ['1e-7', 1e-7],
  ['1e-400', 0],
  ...['yes', 'On', 'y', 'TRUE'].map((text) => [text, true] as const),
  ...['off', 'NO', 'n', 'False'].map((text) => [text, false] as const),
  ...['', '~', 'Null'].map((text) => [text, null] as const),
  ['"1"', '1'],
  ["'yes'", 'yes'],
  ['"null"', 'null'],
  ['|\n    1', '1\n'],
  ['!!str 1', '1'],
  ['!!int "5"', 5],
  ['!!float 3', 3],
  ['!!float 3.5', 3.5],
  ['!!float 18446744073709551616', double(2 ** 64)],
  ['!!bool "yes"', true],
  ['!!null ""', null],
  ['!!binary aGk=', 'hi'],
  ['!!timestamp 2001-12-14', '2001-12-14'],
  ['!!timestamp 2001-12-14t21:59:43.10-05:00', '2001-12-14t21:59:43.10-05:00'],
  ['!!timestamp 2001-1-2 3:4:5', '2001-1-2 3:4:5'],
  ['! 1', '1'],
  [`[1, 1.5, yes, ${ADDRESS}]`, [1, 1.5, true, ADDRESS]],
]

/** Each scalar, and the name that it has as a key. */
const KEYS: readonly (readonly [string, string])[] = [
  [ADDRESS, ADDRESS],
  ['0x1F', '31'],
  ['yes', 'true'],
  ['9223372036854775807', '9223372036854775807'],
  ['18446744073709551616', '1.8446744e+19'],
  ['1.10', '1.1'],
  ['3.14159265358979', '3.1415927'],
  ['123456.0', '123456'],
  ['1e6', '1e+06'],
  ['0.0001', '0.0001'],
  ['0.00001', '1e-05'],
  ['-0.0', '-0'],
  ['1e39', '.inf'],
  ['-.inf', '-.inf'],
  ['.NaN', '.nan'],
]

/** Each entry of a map that kubectl refuses, and our reason. */
export const REFUSED: readonly (readonly [string, string])[] = [
  ['v: .inf', '.inf is not a JSON number'],
  ['v: -.INF', '-.INF is not a JSON number'],
  ['v: .nan', '.nan is not a JSON number'],
  ['v: !!int x', 'cannot decode str as int'],
  [`v: !!int ${ADDRESS}`, 'cannot decode str as int'],
  ['v: !!int 18446744073709551616', 'cannot decode float as int'],
  ['v: !!float 9223372036854775808', 'cannot decode int as float'],
  ['v: !!bool 1', 'cannot decode int as bool'],
  ['v: !!binary "*"', 'not base64'],
  ['9223372036854775808: v', 'this number is too large for a key: put it in quotes'],
  ['~: v', 'a key must be a string, a number or a boolean'],
]

/** The rows of `VALUES` and `KEYS`, as the entry of a map and the map that it gives. */
export const ENTRIES: readonly (readonly [string, JsonValue])[] = [
  ...VALUES.map(([text, value]) => [`v: ${text}`, { v: value }] as const),
  ...KEYS.map(([text, name]) => [`${text}: v`, { [name]: 'v' }] as const),
]

/** Writes an object whose `spec` has the entry. */
export function toManifest(entry: string): string {
  return `apiVersion: example.com/v1\nkind: Sample\nmetadata:\n  name: sample\nspec:\n  ${entry}\n`
}

/** Layouts in which kubectl parts from YAML 1.2, or that few people write, with the map that each gives. */
export const LAYOUTS: readonly (readonly [string, JsonValue])[] = [
  ['v: "a &&\n  b"', { v: 'a && b' }],
  ["v: 'a\nb'", { v: 'a b' }],
  ['v: [\n  a,\n# c\nb\n]', { v: ['a', 'b'] }],
  ['v: "a"#c', { v: 'a' }],
  ['v:\n  |\n   a', { v: 'a\n' }],
  ['v: >2-\n     a\n    b\n    c\n\n    d', { v: ' a\nb c\nd' }],
  ['v: a\n   \tb\n\n   c', { v: 'a b\nc' }],
  ['v: "\\x41\\_\\\n\n  b"', { v: 'A\u00a0\nb' }],
  ['v: [a:, -, b: c, ? d]', { v: ['a:', '-', { b: 'c' }, { d: null }] }],
  ['? v\n  : - a', { v: ['a'] }],
  ['a: &a\n    &k b: 1\n  v: {<<: *a, c: *k}', { a: { b: 1 }, v: { b: 1, c: 'b' } }],
]

/** Entries that kubectl refuses, our reason, and what they give in a policy, which needs no kubectl. */
export const TOLERATED: readonly (readonly [string, string, JsonValue])[] = [
  ['v: "\\/\\ud83d\\ude00"', 'escaped slashes', { v: '/😀' }],
  ['v: a\n\t\n\t# c', 'tabs', { v: 'a' }],
  ['v:\n  -\ta', 'tabs', { v: ['a'] }],
  ['v: |\n    \ta', 'tabs', { v: '\ta\n' }],
  ['v: [a?b, ::1]', 'must be quoted', { v: ['a?b', '::1'] }],
  ['v: {a:[b], c:}', 'must end with a }', { v: { a: ['b'], c: null } }],
  ['v: {"a"\n    : b}', 'one line', { v: { a: 'b' } }],
  ['v: [&a.b c, *a.b]', 'an anchor may only', { v: ['c', 'c'] }],
  ['a: &a [{b: 1}]\n  <<: *a', 'map merge', { a: [{ b: 1 }], b: 1 }],
]
