import { describe, expect, test } from 'vitest'
import { countersign } from '../../harness.ts'
import { bytesOf, cel, records, recordsIn, useFiles } from './run.ts'

useFiles()

describe('NDJSON', () => {
  const pod = { kind: 'Pod', spec: { containers: [{ name: 'a' }] } }

  test.each<[string, unknown, unknown]>([
    ['a value', { expr: '1 + 1' }, { phase: 'ok', type: 'int', value: { int: '2' }, cost: 1 }],
    [
      'an input',
      { expr: 'object.kind', input: { object: pod } },
      { phase: 'ok', type: 'dyn', value: { string: 'Pod' }, cost: 2 },
    ],
    [
      'an input that is not there is null',
      { expr: 'oldObject == null', input: { object: pod } },
      { phase: 'ok', type: 'bool', value: { bool: true }, cost: 2 },
    ],
    [
      'without inputs no name is bound',
      { expr: 'object.kind' },
      { phase: 'eval', type: 'dyn', cost: 1, error: 'no such attribute(s): object' },
    ],
    [
      'variables are lazy, and what they cost is counted apart',
      {
        expr: 'variables.b || variables.c == 1',
        input: { object: pod },
        variables: [
          { name: 'a', expr: 'object.kind' },
          { name: 'b', expr: 'variables.a == "Pod"' },
          { name: 'c', expr: '1 / 0' },
        ],
      },
      { phase: 'ok', type: 'bool', value: { bool: true }, cost: 2, varCost: 5 },
    ],
    [
      'a variable that fails',
      { expr: 'variables.c == 1', variables: [{ name: 'c', expr: 'object.x / 0' }], input: {} },
      {
        phase: 'eval',
        type: 'bool',
        cost: 3,
        varCost: expect.any(Number),
        error: expect.stringMatching(/^composited variable "c" fails to evaluate: /),
      },
    ],
    [
      'exact numbers',
      '{"expr": "[object.a, object.b, object.c]", "input": {"object": {"a": 1.0, "b": 1, "c": 9007199254740993}}}',
      {
        phase: 'ok',
        type: 'list(dyn)',
        value: { list: [{ double: '1' }, { int: '1' }, { int: '9007199254740993' }] },
        cost: 16,
      },
    ],
    [
      'a syntax error',
      { expr: '1 1' },
      {
        phase: 'parse',
        error:
          "ERROR: <input>:1:3: Syntax error: extraneous input '1' expecting <EOF>\n | 1 1\n | ..^",
      },
    ],
    [
      'a check error',
      { expr: 'request.uid' },
      {
        phase: 'check',
        error: "ERROR: <input>:1:8: undefined field 'uid'\n | request.uid\n | .......^",
      },
    ],
    [
      'no program',
      { expr: "int('x')" },
      {
        phase: 'program',
        type: 'int',
        error: "type conversion error from 'string' to 'int'",
      },
    ],
    [
      'the limit of one call',
      { expr: `${'[1,2,3,4,5,6,7,8,9,10].all(a, '.repeat(6)}true${')'.repeat(6)}` },
      {
        phase: 'eval',
        type: 'bool',
        cost: 1_000_001,
        error: 'operation cancelled: actual cost limit exceeded',
      },
    ],
    [
      'a value that is far larger written out than it is in memory',
      { expr: `[0]${'.map(a, [a, a, a, a, a, a, a, a])'.repeat(7)}` },
      {
        phase: 'eval',
        type: `${'list('.repeat(8)}int${')'.repeat(8)}`,
        cost: 217,
        error: 'a value of more than 1000000 parts',
      },
    ],
    [
      'Kyverno’s profile',
      {
        profile: 'kyverno',
        expr: 'images.initContainers.size() + parseServiceAccount("system:serviceaccount:a:b").Name.size()',
        input: {
          object: { apiVersion: 'v1', kind: 'Pod', spec: { containers: [], initContainers: [] } },
        },
      },
      { phase: 'ok', type: 'int', value: { int: '1' }, cost: 8 },
    ],
    [
      'images that cannot be read',
      {
        profile: 'kyverno',
        expr: 'images.containers',
        input: { object: { apiVersion: 'v1', kind: 'Pod' } },
      },
      { phase: 'eval', type: 'list(string)', cost: 1, error: expect.stringMatching(/spec/) },
    ],
    [
      'YAML that is none',
      { profile: 'kyverno', expr: 'yaml.parse("a: [")' },
      {
        phase: 'eval',
        type: 'dyn',
        cost: 2,
        error: expect.stringMatching(/^yaml.parse: YAML is not valid at 1:5/),
      },
    ],
    [
      'bytes that are no gzip',
      { profile: 'kyverno', expr: 'gzip.decompress(b"a")' },
      {
        phase: 'eval',
        type: 'string',
        cost: 1,
        error: expect.stringMatching(/^gzip.decompress: /),
      },
    ],
    [
      'a function that asks the cluster',
      { profile: 'kyverno', expr: 'resource.Get("v1", "pods", "a", "b")' },
      { phase: 'check', error: expect.stringMatching(/undeclared reference to 'resource'/) },
    ],
    [
      'the specification’s profile with variables and a container',
      {
        profile: 'spec',
        expr: 'x + y',
        container: 'a.b',
        vars: { 'a.b.x': 'int', y: 'int' },
        bindings: { 'a.b.x': { int: '1' }, y: { int: '2' } },
      },
      { phase: 'ok', type: 'int', value: { int: '3' }, cost: 3 },
    ],
    [
      'the same unchecked',
      { profile: 'spec', expr: 'x + "a"', bindings: { x: { int: '1' } }, disableCheck: true },
      { phase: 'eval', type: 'dyn', cost: 2, error: 'no such overload: _+_' },
    ],
    [
      'a type alone, with functions nobody has written',
      {
        profile: 'spec',
        expr: 'f("a")',
        checkOnly: true,
        functions: [
          {
            name: 'f',
            overloads: [{ id: 'f_s', params: ['string'], result: 'list(int)', method: false }],
          },
        ],
      },
      { phase: 'ok', type: 'list(int)' },
    ],
    [
      'members it does not know',
      { expr: 'true', source: 'somewhere', expect: { phase: 'ok' } },
      { phase: 'ok', type: 'bool', value: { bool: true }, cost: 0 },
    ],
  ])('%s', async (_, line, record) => {
    const ran = await records([line])
    expect(ran.records).toEqual([record])
    expect({ code: ran.code, err: ran.err }).toEqual({ code: 0, err: '' })
  })

  test.each<[string, unknown, string]>([
    [
      'no JSON',
      'x',
      'JSON is not valid at offset 0 (line 1, column 1): expected a value, found "x"',
    ],
    [
      'a key that occurs twice',
      '{"expr": "1", "expr": "2"}',
      'JSON is not valid at offset 14 (line 1, column 15): key "expr" occurs twice',
    ],
    ['no object', '[]', 'a line must be an object'],
    ['no expression', {}, 'expr is missing'],
    ['an expression that is no text', { expr: 1 }, 'expr must be a string'],
    [
      'a profile that is none',
      { expr: '1', profile: 'go' },
      'profile must be one of kubernetes, kyverno, spec',
    ],
    ['inputs that are none', { expr: '1', input: [] }, 'input must be an object'],
    [
      'a misspelt input',
      { expr: '1', input: { obj: {} } },
      'input has an unknown field obj; expected one of object, oldObject, request, params, namespaceObject',
    ],
    ['variables that are no list', { expr: '1', variables: {} }, 'variables must be a list'],
    [
      'a variable without an expression',
      { expr: '1', variables: [{ name: 'a' }] },
      'variables[0].expr is missing',
    ],
    [
      'a type that is none',
      { profile: 'spec', expr: '1', vars: { x: 'list(' } },
      'not a type name: "list(" at 5',
    ],
    [
      'a value without a tag',
      { profile: 'spec', expr: '1', bindings: { x: 1 } },
      'bindings.x is not a tagged value such as {"int": "1"}',
    ],
    [
      'a number past its range',
      { profile: 'spec', expr: '1', bindings: { x: { int: '9223372036854775808' } } },
      'bindings.x is not a tagged value such as {"int": "1"}',
    ],
    [
      'a flag that is none',
      { profile: 'spec', expr: '1', disableCheck: 'yes' },
      'disableCheck must be true or false',
    ],
  ])('%s is answered as such, and the run goes on', async (_, line, error) => {
    const good = { expr: 'true' }
    const ran = await records([good, line, good])
    const value = { phase: 'ok', type: 'bool', value: { bool: true }, cost: 0 }
    expect(ran.records).toEqual([value, { phase: 'input', error }, value])
    expect({ code: ran.code, err: ran.err }).toEqual({
      code: 2,
      err: 'countersign cel: 1 of 3 lines could not be used\n',
    })
  })

  test('the profile of a line goes before that of the command', async () => {
    const lines = [{ expr: 'math.abs(-1)' }, { expr: 'math.abs(-1)', profile: 'kubernetes' }]
    const ran = await records(lines, '--profile', 'spec')
    expect(ran.records).toMatchObject([{ phase: 'ok' }, { phase: 'check' }])
  })

  test('a Kubernetes version is for all lines', async () => {
    const ran = await records(
      [{ expr: '[1].sort()' }, { expr: '[1].sum()' }],
      '--kubernetes',
      '1.30',
    )
    expect(ran.records).toMatchObject([{ phase: 'check' }, { phase: 'ok' }])
  })

  test('lines end where newlines are, whatever the chunks; blank ones are passed over', async () => {
    const text = '{"expr": "\'ä\'"}\r\n\n  \n{"expr": "2"}'
    const bytes = Buffer.from(text)
    const whole = await cel([], [text])
    expect(recordsIn(whole.out)).toMatchObject([
      { value: { string: 'ä' } },
      { value: { int: '2' } },
    ])
    for (let size = 1; size < 12; size++) {
      const chunks: Uint8Array[] = []
      for (let at = 0; at < bytes.length; at += size) chunks.push(bytes.subarray(at, at + size))
      const { out } = await countersign(['cel'], { input: bytesOf(chunks) })
      expect(out).toBe(whole.out)
    }
    expect(await cel([], [])).toEqual({ code: 0, out: '', err: '' })
  })

  test('a line that is no text, and one past every bound, are answered as such', async () => {
    const long = Buffer.alloc(1024 * 1024, 0x20)
    const chunks = [
      Buffer.from('{"expr": "1'),
      Buffer.from([0xff, 0x0a]),
      ...Array.from({ length: 17 }, () => long),
      Buffer.from('\n{"expr": "1"}\n'),
    ]
    const ran = await countersign(['cel'], { input: bytesOf(chunks) })
    expect(recordsIn(ran.out)).toEqual([
      { phase: 'input', error: 'a line is not UTF-8' },
      { phase: 'input', error: 'a line of 17825792 bytes; at most 16777216 are read' },
      { phase: 'ok', type: 'int', value: { int: '1' }, cost: 0 },
    ])
    expect(ran.code).toBe(2)
  })

  test('an answer is there before the next line is', async () => {
    let out = ''
    const seen: number[] = []
    async function* asking() {
      for (let i = 0; i < 3; i++) {
        yield Buffer.from(`{"expr": "${i}"}\n`)
        seen.push(recordsIn(out).length)
      }
    }
    await countersign(['cel'], {
      input: asking(),
      out: (text) => {
        out += text
      },
    })
    expect(seen).toEqual([1, 2, 3])
  })

  test('answers wait for whoever reads them', async () => {
    const waiting: number[] = []
    let written = 0
    const { code } = await countersign(['cel'], {
      input: bytesOf(Array.from({ length: 5 }, () => '{"expr": "1"}\n')),
      out: () => {
        written++
      },
      drained: async () => {
        waiting.push(written)
      },
    })
    expect({ code, waiting }).toEqual({ code: 0, waiting: [1, 2, 3, 4, 5] })
  })

  test('ends when it is told to', async () => {
    const stop = new AbortController()
    async function* endless() {
      for (let i = 0; ; i++) {
        if (i === 3) stop.abort()
        yield Buffer.from('{"expr": "1"}\n')
      }
    }
    const { code, out } = await countersign(['cel'], { input: endless(), signal: stop.signal })
    expect({ code, count: recordsIn(out).length }).toEqual({ code: 1, count: 3 })
  })
})
