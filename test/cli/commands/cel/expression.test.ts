import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { cel, folder, useFiles } from './run.ts'

useFiles()

describe('cel EXPRESSION', () => {
  test.each<[string, string[], number, string]>([
    ['a value, its type and its cost', ['1 + 1 == 2'], 0, 'true\nbool, cost 2\n'],
    ['false is a value', ['1 > 2'], 0, 'false\nbool, cost 1\n'],
    ['of an object', ['object.metadata.name', '--object', '$/pod.yaml'], 0, '"web"\ndyn, cost 3\n'],
    [
      'YAML has no doubles of integral value, and integers of any size are exact',
      ['[object.spec.priority, object.spec.weight, object.spec.big]', '--object', '$/pod.yaml'],
      0,
      '[1, 0.5, 9007199254740993]\nlist(dyn), cost 19\n',
    ],
    [
      'JSON has them',
      ['oldObject.spec.weight', '--old-object', '$/old.json'],
      0,
      '1.0\ndyn, cost 3\n',
    ],
    [
      'every input',
      [
        'object.kind == "Pod" && oldObject.metadata.name == request.name && params.max == 5 && namespaceObject.metadata.labels.tier == "gold" && "dev" in request.userInfo.groups',
        ...['--object', '$/pod.yaml', '--old-object', '$/old.json', '--params', '$/params.yaml'],
        ...['--request', '$/request.yaml', '--namespace-object', '$/namespace.yaml'],
      ],
      0,
      'true\nbool, cost 21\n',
    ],
    [
      'an input that is not given is null',
      ['oldObject == null && params == null', '--object', '$/pod.yaml'],
      0,
      'true\nbool, cost 4\n',
    ],
    [
      'variables in their order, with their cost',
      [
        'variables.pinned.size() == variables.images.size()',
        ...['--var', 'images=object.spec.containers.map(c, c.image)'],
        ...['--var', 'pinned=variables.images.filter(i, i.contains("@"))'],
        ...['--object', '$/pod.yaml'],
      ],
      0,
      'false\nbool, cost 7, variables 57\n',
    ],
    [
      'images in Kyverno’s profile',
      ['images.containers', '--profile', 'kyverno', '--object', '$/pod.yaml'],
      0,
      '["registry.example.com/app@sha256:1", "registry.example.com/proxy:2"]\nlist(string), cost 2\n',
    ],
    [
      'Kyverno’s functions, those that ask this process included',
      [
        'md5("a").startsWith("0cc") && yaml.parse("a: 2").a == 2.0 && gzip.decompress(gzip.compress("b")) == "b" && time.now() > timestamp("2000-01-01T00:00:00Z")',
        ...['--profile', 'kyverno'],
      ],
      0,
      'true\nbool, cost 15\n',
    ],
    [
      'cel-go’s extensions in the profile of the specification',
      ['math.greatest(1, 2.5)', '--profile', 'spec'],
      0,
      '2.5\ndyn, cost 1\n',
    ],
    [
      'an evaluation error',
      ['object.spec.none', '--object', '$/pod.yaml'],
      1,
      'error: no such key: none\ndyn, cost 3\n',
    ],
    [
      'a constant that can be none',
      ["int('x')"],
      1,
      "error: type conversion error from 'string' to 'int'\nint\n",
    ],
    [
      'a syntax error, underlined',
      ['1 +\n  * 2'],
      1,
      "ERROR: <input>:2:3: Syntax error: extraneous input '*' expecting {'[', '{', '(', '.', '-', '!', 'true', 'false', 'null', NUM_FLOAT, NUM_INT, NUM_UINT, STRING, BYTES, IDENTIFIER}\n |   * 2\n | ..^\n",
    ],
    [
      'every check error, underlined',
      ['objec.x && request.uid == ""'],
      1,
      `ERROR: <input>:1:1: undeclared reference to 'objec' (in container '')
 | objec.x && request.uid == ""
 | ^
ERROR: <input>:1:19: undefined field 'uid'
 | objec.x && request.uid == ""
 | ..................^
`,
    ],
    [
      'a variable that does not compile, though nothing uses it',
      ['1', '--var', 'x=1 + "a"'],
      1,
      `variables.x
ERROR: <input>:1:3: found no matching overload for '_+_' applied to '(int, string)'
 | 1 + "a"
 | ..^
1
int, cost 0, variables 0
`,
    ],
    [
      'the use of a variable that cannot be made a program',
      ['variables.x', '--var', 'x=int("a")'],
      1,
      `variables.x
error: type conversion error from 'string' to 'int'
error: a variable it uses cannot be compiled
int, cost 2, variables 0
`,
    ],
    [
      'a function that only a registry could answer',
      ['verifyImageSignatures("a", [])', '--profile', 'kyverno'],
      1,
      `ERROR: <input>:1:22: undeclared reference to 'verifyImageSignatures' (in container '')
 | verifyImageSignatures("a", [])
 | .....................^
`,
    ],
    [
      'a function that an older Kubernetes does not have',
      ['[2, 1].sort()', '--kubernetes', '1.33'],
      1,
      `ERROR: <input>:1:12: undeclared reference to 'sort' (in container '')
 | [2, 1].sort()
 | ...........^
`,
    ],
    [
      'and a newer one has',
      ['[2, 1].sort()', '--kubernetes', 'v1.34'],
      0,
      '[1, 2]\nlist(int), cost 19\n',
    ],
  ])('%s', async (_, args, code, out) => {
    expect(await cel(args)).toEqual({ code, out, err: '' })
  })

  test.each<[string, string, string]>([
    [
      'a list of everything',
      '[1, 2.0, 3u, "a\\n", true, null, b"a\\xff\\"", {"k": [1]}].map(x, dyn(x))',
      '[1, 2.0, 3u, "a\\n", true, null, b"a\\xff\\x22", {"k": [1]}]',
    ],
    [
      'times',
      '[dyn(timestamp("2020-01-02T03:04:05+01:00")), dyn(duration("90m"))]',
      '[timestamp("2020-01-02T02:04:05Z"), duration("5400s")]',
    ],
    [
      'doubles that are no numbers',
      '[0.0 / 0.0, 1.0 / 0.0]',
      '[double("NaN"), double("Infinity")]',
    ],
    ['optionals', '[optional.of(1), optional.none()]', '[optional.of(1), optional.none()]'],
    ['types', 'type(1)', 'int'],
    ['opaque values', 'quantity("1Gi")', 'kubernetes.Quantity("1Gi")'],
  ])('spells %s', async (_, expression, text) => {
    const { out } = await cel([
      expression,
      '--profile',
      /quantity/.test(expression) ? 'kubernetes' : 'spec',
    ])
    expect(out.split('\n')[0]).toBe(text)
  })

  test('standard input can be the object', async () => {
    const ran = await cel(['object.kind', '--object', '-'], ['ki', 'nd: Pod\n'])
    expect(ran).toEqual({ code: 0, out: '"Pod"\ndyn, cost 2\n', err: '' })
  })

  test('JSON and YAML hold the record, and the errors with their places', async () => {
    const args = ['a + variables.x', '--var', 'x=[1](0)']
    const json = await cel([...args, '-o', 'json'])
    const yaml = await cel([...args, '-o', 'yaml'])
    expect([json.code, yaml.code]).toEqual([1, 1])
    expect(parse(yaml.out)).toEqual(JSON.parse(json.out))
    expect(JSON.parse(json.out)).toEqual({
      phase: 'check',
      error: expect.stringMatching(/^ERROR: <input>:1:1: undeclared reference to 'a'/),
      issues: [
        { line: 1, column: 1, offset: 0, message: "undeclared reference to 'a' (in container '')" },
      ],
      variables: [
        {
          name: 'x',
          error: expect.stringMatching(/^ERROR: <input>:1:4: /),
          issues: [
            { line: 1, column: 4, offset: 3, message: expect.stringMatching(/^Syntax error/) },
          ],
        },
      ],
    })
    expect(JSON.parse((await cel(['1u', '-o', 'json'])).out)).toEqual({
      phase: 'ok',
      type: 'uint',
      value: { uint: '1' },
      cost: 0,
    })
  })

  test.each<[string, string[], string]>([
    [
      'a file that is not there',
      ['1', '--object', '$/none.yaml'],
      'cannot read $/none.yaml: no such file or folder',
    ],
    ['two documents', ['1', '--object', '$/two.yaml'], '$/two.yaml has 2 documents, not one'],
    ['a list', ['1', '--object', '$/list.yaml'], '$/list.yaml does not contain an object'],
    [
      'standard input twice',
      ['1', '--object', '-', '--params', '-'],
      'only one input can be read from standard input',
    ],
    [
      'nothing on standard input',
      ['1', '--object', '-'],
      'standard input does not contain an object',
    ],
    [
      'a variable without a name',
      ['1', '--var', '1+1'],
      '--var: expected name=expression, got "1+1"',
    ],
    [
      'a version that is none',
      ['1', '--kubernetes', 'new'],
      '--kubernetes: expected a version such as 1.33',
    ],
    [
      'a version that cannot be imitated',
      ['1', '--kubernetes', '1.29'],
      'Kubernetes 1.29 is not one of 1.30 to 1.38',
    ],
    [
      'such a version for lines',
      ['--kubernetes', '1.99'],
      'Kubernetes 1.99 is not one of 1.30 to 1.38',
    ],
    [
      'a version of another profile',
      ['1', '--profile', 'spec', '--kubernetes', '1.33'],
      '--kubernetes requires --profile kubernetes',
    ],
    [
      'inputs of the specification',
      ['1', '--profile', 'spec', '--object', '$/pod.yaml'],
      '--profile spec does not support inputs or --var; NDJSON lines can bind variables',
    ],
    [
      'inputs without an expression',
      ['--object', '$/pod.yaml'],
      'inputs, --var and --output require an expression argument; NDJSON lines have their own',
    ],
    [
      'a format without an expression',
      ['-o', 'json'],
      'inputs, --var and --output require an expression argument; NDJSON lines have their own',
    ],
  ])('%s is bad input', async (_, args, says) => {
    const ran = await cel(args)
    expect(ran).toEqual({
      code: 2,
      out: '',
      err: `countersign cel: ${says.replace('$', folder)}\n`,
    })
  })

  test.each([
    ['a syntax error', 'broken.yaml', '3:1'],
    ['a key that occurs twice', 'twice.yaml', '3:1'],
  ])('%s of a file is bad input, with its place', async (_, file, place) => {
    const { code, out, err } = await cel(['1', '--object', `$/${file}`])
    expect({ code, out }).toEqual({ code: 2, out: '' })
    const name = path.join(folder, file)
    expect(err).toContain(`countersign cel: ${name}: 1 error\n  ${name}:${place}  `)
  })
})
