import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { MAX_POLICY_BYTES } from '#shared/limits/inputs.ts'
import { MAX_ERRORS, MAX_LISTED_ERRORS } from '#shared/limits/review.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { scale } from '#test/runner/random.ts'
import { listed, load, PEM, policyDocument, said } from '../../documents.ts'

const indentedPem = PEM.trim().replaceAll('\n', '\n            ')

const GOOD = `# signed images only
apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: good
spec:
  matchConstraints:
    resourceRules:
      - apiGroups: ['']
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [pods, pods/ephemeralcontainers]
  attestors:
    - name: release
      cosign:
        key:
          data: |
            ${indentedPem}
        ctlog:
          insecureIgnoreTlog: true
  validations:
    - expression: images.containers.all(i, verifyImageSignatures(i, [attestors.release]) > 0)
      message: not signed
  autogen: {podControllers: {controllers: []}}
`

function yaml(text: string, name = 'a.yaml') {
  return loadPolicies([{ name, text }])
}

describe('loadPolicies', () => {
  test('names every error of a document at once, each with its place', async () => {
    const text = `apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: Bad
spec:
  validationActions: [Deny, test]
  matchConstraints:
    resourceRules:
      - apiGroups: ['']
        operations: [CREATE]
        resources: [pods]
        resorces: [pods]
  matchConditions:
    - name: plain
      expression: object.spec.x && 1
    - name: quoted
      expression: "has(object.a) && (object.b"
  matchImageReferences:
    - glob: 'a[b'
  variables:
    - name: block
      expression: |
        object.spec.replicas
          .nothing(1)
    - name: folded
      expression: >-
        missing +
        1
  attestors:
    - name: k
      cosign:
        key: {}
  validations:
    - expression: variables.block == variables.folded && variables.nobody
      message: 7
  credentials:
    secrets: a
`
    const { policies, errors } = await yaml(text)
    expect(policies).toEqual([])
    expect(listed(errors)).toEqual([
      'a.yaml:4:9 POLICY_INVALID metadata.name: Invalid value: "Bad": must be a DNS-1123 subdomain',
      'a.yaml:6:29 POLICY_INVALID spec.validationActions[1]: Unsupported value: "test": supported values: "Deny", "Audit", "Warn"',
      'a.yaml:9:9 POLICY_INVALID spec.matchConstraints.resourceRules[0].apiVersions: Required value',
      'a.yaml:12:9 POLICY_INVALID spec.matchConstraints.resourceRules[0].resorces: unknown field "resorces"; did you mean "resources"?',
      "a.yaml:15:36 CEL_CHECK spec.matchConditions[0].expression: expected type 'bool' but found 'int' (at 1:18 of the expression)",
      "a.yaml:17:46 CEL_PARSE spec.matchConditions[1].expression: Syntax error: missing ')' at '<EOF>' (at 1:27 of the expression)",
      'a.yaml:19:13 POLICY_INVALID spec.matchImageReferences[0].glob: glob "a[b" at character 2: "[" is never closed',
      "a.yaml:24:19 CEL_CHECK spec.variables[0].expression: undeclared reference to 'nothing' (in container '') (at 2:11 of the expression)",
      "a.yaml:27:9 CEL_CHECK spec.variables[1].expression: undeclared reference to 'missing' (in container '') (at 1:1 of the expression)",
      'a.yaml:32:9 POLICY_INVALID spec.attestors[0].cosign.key: Required value: one of data, kms and expression must be set',
      "a.yaml:34:67 CEL_CHECK spec.validations[0].expression: undefined field 'nobody' (at 1:49 of the expression)",
      'a.yaml:35:16 POLICY_INVALID spec.validations[0].message: Invalid value: "integer": must be of type string',
      'a.yaml:37:14 POLICY_INVALID spec.credentials.secrets: Invalid value: "string": must be of type array',
    ])
  })

  test('reads several documents of a file and says which line each begins at', async () => {
    const second = GOOD.replace('name: good', 'name: second')
    const { policies, errors } = await yaml(`---\n${GOOD}---\n# nothing here\n---\n${second}`)
    expect(errors).toEqual([])
    expect(policies.map(({ name, source }) => ({ name, source }))).toEqual([
      { name: 'good', source: 'a.yaml:3' },
      { name: 'second', source: 'a.yaml:33' },
    ])
  })

  test('reads JSON', async () => {
    const { policies, errors } = await yaml(JSON.stringify(policyDocument(), null, '\t'), 'a.json')
    expect(errors).toEqual([])
    expect(policies.map(({ name }) => name)).toEqual(['must-sign'])
  })

  test('gives policies in the order of their names, whatever the files are called', async () => {
    const { policies } = await load([
      policyDocument({}, 'b'),
      policyDocument({}, 'c'),
      policyDocument({}, 'a'),
    ])
    expect(policies.map(({ name }) => name)).toEqual(['a', 'b', 'c'])
  })

  test.each([
    'List',
    'ImageValidatingPolicyList',
    'NamespacedImageValidatingPolicyList',
    'PolicyExceptionList',
  ])('expands a %s, and knows its items by index', async (kind) => {
    const bad = policyDocument({ failurePolicy: 'Open' }, 'bad')
    const { policies, errors } = await load([
      {
        apiVersion: 'v1',
        kind,
        metadata: {},
        items: [policyDocument({}, 'a'), bad, 7, { kind: 'Pod', apiVersion: 'v1' }],
      },
    ])
    expect(policies.map(({ name }) => name)).toEqual(['a'])
    expect(said(errors)).toEqual([
      {
        code: 'POLICY_INVALID',
        path: 'items[1].spec.failurePolicy',
        message: 'Unsupported value: "Open": supported values: "Ignore", "Fail"',
      },
      {
        code: 'POLICY_UNSUPPORTED',
        path: 'items[3].kind',
        message:
          'Pod of v1: only ImageValidatingPolicy, NamespacedImageValidatingPolicy, ValidatingPolicy, NamespacedValidatingPolicy, MutatingPolicy, NamespacedMutatingPolicy and PolicyException of policies.kyverno.io can be loaded; move it out of the policy folder, or to skip such kinds, set ignoreOtherKinds: true in the config',
      },
      {
        code: 'POLICY_INVALID',
        path: 'items[2]',
        message: 'an item must be an object with apiVersion and kind',
      },
    ])
  })

  test('expands lists in lists', async () => {
    const list = (...items: unknown[]) => ({ apiVersion: 'v1', kind: 'List', items })
    const { policies, errors } = await load([
      list(list(policyDocument({}, 'a'), list()), policyDocument({}, 'b'), list(7)),
    ])
    expect(policies.map(({ name }) => name)).toEqual(['a', 'b'])
    expect(errors.map(({ path }) => path)).toEqual(['items[2].items[0]'])
  })

  test('two policies of one name are an error that names both places', async () => {
    const files = [
      { name: 'one.yaml', text: GOOD },
      { name: 'two.yaml', text: `\n\n${GOOD}` },
    ]
    const { policies, errors } = await loadPolicies(files)
    expect(policies.map(({ source }) => source)).toEqual(['one.yaml:2'])
    expect(listed(errors)).toEqual([
      'two.yaml:7:9 POLICY_INVALID metadata.name: Duplicate value: "good": two.yaml:4 and one.yaml:2 define the same policy',
    ])
  })

  test('an error in one document does not cost the others', async () => {
    const { policies, errors } = await load([
      policyDocument({ images: 1 }, 'a'),
      policyDocument({}, 'b'),
    ])
    expect(policies.map(({ name }) => name)).toEqual(['b'])
    expect(errors).toHaveLength(1)
  })

  test('nothing gives nothing', async () => {
    expect(await loadPolicies([])).toEqual({
      policies: [],
      background: [],
      errors: [],
      warnings: [],
    })
    expect(await yaml('# only a comment\n')).toEqual({
      policies: [],
      background: [],
      errors: [],
      warnings: [],
    })
  })
})

describe('text that is not a document', () => {
  const laughs = Array.from(
    { length: 9 },
    (_, i) => `l${i + 1}: &l${i + 1} [${`*l${i}, `.repeat(9)}]`,
  )

  test.each<{ name: string; text: string; errors: string[] }>([
    {
      name: 'a scalar',
      text: 'hello',
      errors: ['a.yaml:1:1 POLICY_INVALID : a document must be an object with apiVersion and kind'],
    },
    {
      name: 'a list',
      text: '- a',
      errors: ['a.yaml:1:1 POLICY_INVALID : a document must be an object with apiVersion and kind'],
    },
    {
      name: 'an object that says nothing',
      text: 'a: b',
      errors: [
        'a.yaml:1:1 POLICY_INVALID apiVersion: Required value',
        'a.yaml:1:1 POLICY_INVALID kind: Required value',
      ],
    },
    {
      name: 'a List without items',
      text: 'apiVersion: v1\nkind: List',
      errors: ['a.yaml:1:1 POLICY_INVALID items: Required value: a List has items'],
    },
    {
      name: 'a duplicate key',
      text: 'a: 1\nb:\n  c: 1\n  "c": 2\na: 2\n',
      errors: [
        'a.yaml:4:3 POLICY_INVALID : key "c" occurs twice',
        'a.yaml:5:1 POLICY_INVALID : key "a" occurs twice',
      ],
    },
    {
      name: 'a duplicate key in JSON',
      text: '{"a": 1, "a": 2}',
      errors: ['a.yaml:1:10 POLICY_INVALID : key "a" occurs twice'],
    },
    {
      name: 'a key that is not a string',
      text: '? [a]\n: b\n',
      errors: ['a.yaml:1:3 POLICY_INVALID : a key must be a string, a number or a boolean'],
    },
    {
      name: 'aliases without an anchor',
      text: 'a: *b\n',
      errors: [
        'a.yaml:1:4 POLICY_INVALID : this alias has no anchor before it: a value that starts with * must be quoted',
      ],
    },
    {
      name: 'an alias of itself',
      text: 'a: &a [*a]\n',
      errors: [
        'a.yaml:1:8 POLICY_INVALID : aliases form a cycle: this one is inside its own anchor',
      ],
    },
    {
      name: 'a billion laughs',
      text: `l0: &l0 [x]\n${laughs.join('\n')}\n`,
      errors: ['a.yaml:3:10 POLICY_INVALID : more than 100 aliases expanded in one document'],
    },
    {
      name: 'a number that is none',
      text: 'a: .nan\n',
      errors: ['a.yaml:1:4 POLICY_INVALID : .nan is not a JSON number'],
    },
    {
      name: 'a file that is too large',
      text: `a: "${'x'.repeat(MAX_POLICY_BYTES)}"`,
      errors: [`a.yaml:0:0 POLICY_INVALID : the file is larger than ${MAX_POLICY_BYTES} bytes`],
    },
    {
      name: 'a document with too many values',
      text: `a: [${'1,'.repeat(100_001)}]`,
      errors: ['a.yaml:1:200001 POLICY_INVALID : more than 100000 values in one document'],
    },
    {
      name: 'deep nesting',
      text: `a: ${'['.repeat(600)}${']'.repeat(600)}`,
      errors: ['a.yaml:1:503 POLICY_INVALID : nested deeper than 500'],
    },
  ])('$name', async ({ text, errors }) => {
    const loaded = await yaml(text)
    expect(loaded.policies).toEqual([])
    expect(listed(loaded.errors)).toEqual(errors)
  })

  test.each([
    { name: 'bad indentation', text: 'a:\n  b: 1\n c: 2\n', line: 3 },
    { name: 'a tab as indentation', text: 'a:\n\tb: 1\n', line: 2 },
    { name: 'an open bracket', text: 'a: [1\n', line: 2 },
    { name: 'an unknown tag', text: 'a: !secret x\n', line: 1 },
    { name: 'a negation that would be taken for a tag', text: 'a: ! has(x.y)\n', line: 1 },
  ])('$name is an error at its line', async ({ text, line }) => {
    const { policies, errors } = await yaml(text)
    expect(policies).toEqual([])
    expect(errors[0]).toMatchObject({ code: 'POLICY_INVALID', file: 'a.yaml', line })
  })

  test('nesting beyond the parser is an error, and a short list of them', async () => {
    const { policies, errors } = await yaml('['.repeat(100_000))
    expect(policies).toEqual([])
    expect(errors.length).toBeGreaterThan(0)
    expect(errors.length).toBeLessThanOrEqual(MAX_LISTED_ERRORS)
  })

  test('a document with endless errors has a list of a thousand', async () => {
    const images = Array.from({ length: 2000 }, () => ({}))
    const { policies, errors } = await load([policyDocument({ images })])
    expect(policies).toEqual([])
    expect(errors).toHaveLength(MAX_ERRORS)
  })

  test('a key cannot reach a prototype', async () => {
    const { errors } = await yaml(`${GOOD}  __proto__:\n    polluted: true\n  constructor: 1\n`)
    expect(said(errors)).toEqual([
      { code: 'POLICY_INVALID', path: 'spec.__proto__', message: 'unknown field "__proto__"' },
      { code: 'POLICY_INVALID', path: 'spec.constructor', message: 'unknown field "constructor"' },
    ])
    expect(Object.hasOwn(Object.prototype, 'polluted')).toBe(false)
  })

  test('scalars are what kubectl makes of them, and say where they stand', async () => {
    const text = GOOD.replace(
      '  matchConstraints:',
      `  validationConfigurations:
    required: no
    verifyDigest: off
    mutateDigest: On
  webhookConfiguration:
    timeoutSeconds: 017
  matchConditions:
    - name: y
      expression: true
  matchConstraints:`,
    )
    const { policies, errors } = await yaml(text)
    expect(policies).toEqual([])
    expect(listed(errors)).toEqual([
      'a.yaml:14:13 POLICY_INVALID spec.matchConditions[0].name: Invalid value: "boolean": must be of type string',
      'a.yaml:15:19 POLICY_INVALID spec.matchConditions[0].expression: Invalid value: "boolean": must be of type string',
    ])
    const right = text
      .replace('name: y', "name: 'y'")
      .replace('expression: true', 'expression: "true"')
    expect((await yaml(right)).policies[0]).toMatchObject({
      required: false,
      verifyDigest: false,
      mutateDigest: true,
      timeoutSeconds: 15,
    })
  })

  test('what a merge key brings has its place where it was written', async () => {
    const text = GOOD.replace('spec:', 'x: &x\n  failurePolicy: Open\nspec:\n  <<: *x')
    expect(listed((await yaml(text)).errors)).toEqual([
      'a.yaml:6:1 POLICY_INVALID x: unknown field "x"',
      'a.yaml:7:18 POLICY_INVALID spec.failurePolicy: Unsupported value: "Open": supported values: "Ignore", "Fail"',
    ])
  })

  test('an anchor may be used again', async () => {
    const text = GOOD.replace(
      'operations: [CREATE, UPDATE]',
      'operations: &ops [CREATE, UPDATE]',
    ).replace(
      '  attestors:',
      "    excludeResourceRules:\n      - apiGroups: ['']\n        apiVersions: [v1]\n        operations: *ops\n        resources: [pods]\n        resourceNames: [a]\n  attestors:",
    )
    const { policies, errors } = await yaml(text)
    expect(errors).toEqual([])
    expect(policies[0]?.matchConstraints.excludeResourceRules[0]?.operations).toEqual([
      'CREATE',
      'UPDATE',
    ])
  })

  test('no text makes it throw', async () => {
    const pieces = fc.constantFrom(
      ...GOOD.split('\n'),
      '---',
      '- &a',
      '*a',
      '{',
      '}',
      '[',
      '"',
      ': ',
      '\t',
      '!!x',
      '%YAML 1.1',
      '\u0000',
      '\ud800',
    )
    await fc.assert(
      fc.property(fc.array(fc.oneof(pieces, fc.string()), { maxLength: 12 }), async (lines) => {
        const { policies, errors } = await yaml(lines.join('\n'))
        for (const error of errors) expect(error.line >= 0 && error.column >= 0).toBe(true)
        expect(policies).toEqual([])
      }),
      { numRuns: scale(200) },
    )
  })
})
