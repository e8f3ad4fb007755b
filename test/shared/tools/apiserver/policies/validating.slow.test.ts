import { describe, expect, test } from 'vitest'
import { play } from '../play.ts'
import {
  BROKEN,
  BROKEN_TEXT,
  COSTLY,
  CREATE,
  causeOf,
  conditions,
  configMap,
  matching,
  OUT_OF_BUDGET,
  policySteps,
  reasonsOf,
  validating,
  validations,
} from './objects.ts'

const IGNORE = { failurePolicy: 'Ignore' }
const WARN = { validationActions: ['Warn'] }
const costly = (count: number): string[] => Array(count).fill(COSTLY)
const annotation = (valueExpression: string) => ({
  auditAnnotations: [{ key: 'note', valueExpression }],
})
const saying = (messageExpression: string) => ({
  validations: [{ expression: 'false', message: ' fixed ', messageExpression }],
})

describe('the verdict', () => {
  test.each([
    ['validations that hold admit', validations('true', "object.data.mode == 'fast'"), 'admitted'],
    [
      'the first false validation is named',
      validations('true', ' 1 > 2\n', 'false'),
      'failed expression: 1 > 2',
    ],
    ['a computed message comes first', saying("' not ' + object.data.mode"), 'not fast'],
    ['a blank one gives way', saying("' '"), 'fixed'],
    ['so does one of two lines', saying("'a\\nb'"), 'fixed'],
    ['so does one of too many bytes', saying(`'${'é'.repeat(2561)}'`), 'fixed'],
    ['so does one that fails', saying('string(object.absent)'), 'fixed'],
    ['an error denies', validations(BROKEN), BROKEN_TEXT],
    ['Ignore forgives it', { ...validations(BROKEN), ...IGNORE }, 'admitted'],
    [
      'but not its false neighbour',
      { ...validations(BROKEN, 'false'), ...IGNORE },
      'failed expression: false',
    ],
    ['a false condition outweighs a broken one', conditions(BROKEN, 'false'), 'admitted'],
    ['equal errors of conditions are told once', conditions(BROKEN, BROKEN), BROKEN_TEXT],
    ['conditions see no namespace', conditions('namespaceObject != null'), 'admitted'],
    ['validations do', validations("namespaceObject.metadata.name == 'default'"), 'admitted'],
    [
      'a false condition does not outweigh the budget',
      conditions('false', ...costly(4)),
      OUT_OF_BUDGET,
    ],
    [
      'conditions and validations have a budget each',
      { ...conditions(...costly(3)), ...validations(...costly(14)) },
      'admitted',
    ],
    ['validations share theirs', validations(...costly(15)), OUT_OF_BUDGET],
    [
      'under Ignore, running out voids a denial',
      { ...validations('false', ...costly(15)), ...IGNORE },
      'admitted',
    ],
  ])('%s', async (_, spec, expected) => {
    expect(causeOf(await play(validating(spec), CREATE))).toBe(expected)
  })

  test.each([
    [undefined, 422],
    ['Forbidden', 403],
    ['RequestEntityTooLarge', 413],
  ])('the reason %s gives %i', async (reason, code) => {
    const spec = {
      validations: [{ expression: 'false', message: 'no', ...(reason && { reason }) }],
    }
    const message = "ValidatingAdmissionPolicy 'guard' with binding 'guard-all' denied request: no"
    expect((await play(validating(spec), CREATE)).status).toEqual({
      code,
      reason: reason ?? 'Invalid',
      message: `configmaps "settings" is forbidden: ${message}`,
      details: { name: 'settings', kind: 'configmaps', causes: [{ message }] },
    })
  })

  test('messages that exhaust the budget fail a validation that holds', async () => {
    const messageExpression = 'string(string(object.data.text).contains(string(object.data.text)))'
    const spec = {
      validations: costly(14).map((expression) => ({ expression, messageExpression })),
    }
    const result = await play(validating(spec), {
      object: configMap('long', { text: 'x'.repeat(3000) }),
    })
    expect(causeOf(result)).toBe(`failed messageExpression: ${OUT_OF_BUDGET}`)
  })

  test('no policy can refuse a policy', async () => {
    const result = await play(validating({}), { object: validating({}, {}, 'other')[0] })
    expect(result.verdict).toBe('admitted')
  })
})

describe('actions and annotations', () => {
  test('Warn admits, with a warning for each failure', async () => {
    const result = await play(validating(validations('false', BROKEN), WARN), CREATE)
    const start = "Validation failed for ValidatingAdmissionPolicy 'guard' with binding 'guard-all'"
    expect(result).toMatchObject({
      verdict: 'admitted',
      warnings: [`${start}: failed expression: false`, `${start}: ${BROKEN_TEXT}`],
    })
  })

  test.each([
    [34, [1]],
    [37, [1, 2]],
  ])('Audit in 1.%i notes the failures %j', async (minor, indexes) => {
    const validationActions = ['Audit']
    const objects = validating(validations('true', 'false', 'false'), { validationActions })
    const { auditAnnotations } = await play(objects, CREATE, { minor })
    const common = { message: 'failed expression: false', policy: 'guard', binding: 'guard-all' }
    expect(auditAnnotations['validation.policy.admission.k8s.io/validation_failure']).toBe(
      JSON.stringify(
        indexes.map((expressionIndex) => ({ ...common, expressionIndex, validationActions })),
      ),
    )
  })

  test.each([
    ['a value is trimmed', "' a '", 'a'],
    ['null is left out', 'null', undefined],
    ['a blank value is left out', "' '", undefined],
    ['a long value is cut', `'xxxx'.replace('x', '${'y'.repeat(3000)}')`, 'y'.repeat(10_240)],
  ])('%s', async (_, expression, expected) => {
    const { auditAnnotations } = await play(validating(annotation(expression)), CREATE)
    expect(auditAnnotations['guard/note']).toBe(expected)
  })

  test.each([
    ['Fail', 'refused'],
    ['Ignore', 'admitted'],
  ])(
    'with a broken annotation under Warn and %s, the request is %s',
    async (failurePolicy, verdict) => {
      const spec = { ...annotation(`string(${COSTLY})`), failurePolicy }
      expect((await play(validating(spec, WARN), CREATE)).verdict).toBe(verdict)
    },
  )
})

describe('params', () => {
  const given = [
    configMap('one', { is: '1' }),
    configMap('two', { is: '2' }, { labels: { use: 'yes' } }),
    configMap('one', { is: '3' }, { namespace: 'ops' }),
  ]
  const withParams = (paramRef: object, kind = 'ConfigMap') =>
    validating(
      { paramKind: { apiVersion: 'v1', kind }, ...annotation('string(params.data.is)') },
      { ...WARN, paramRef: { parameterNotFoundAction: 'Deny', ...paramRef } },
    )

  test.each([
    ["a name is sought in the request's namespace", { name: 'one' }, '1', ['default/one']],
    ['or in the one that is named', { name: 'one', namespace: 'ops' }, '3', ['ops/one']],
    [
      'a selector picks by label',
      { selector: { matchLabels: { use: 'yes' } } },
      '2',
      ['default/two'],
    ],
    ['an empty selector takes all', { selector: {} }, '1, 2', ['default/one', 'default/two']],
  ])('%s', async (_, paramRef, note, params) => {
    const result = await play([...given, ...withParams(paramRef)], CREATE)
    expect(result.auditAnnotations['guard/note']).toBe(note)
    expect(policySteps(result).map(({ param }) => param)).toEqual(params)
  })

  test.each([
    [
      'missing params deny even under Warn',
      withParams({ name: 'x' }),
      'failed to configure binding: no params found for policy binding with `Deny` parameterNotFoundAction',
    ],
    [
      'Allow admits without them',
      withParams({ name: 'x', parameterNotFoundAction: 'Allow' }),
      'admitted',
    ],
    [
      'an unknown kind denies',
      withParams({ name: 'x' }, 'Dial'),
      "failed to configure policy: failed to find resource referenced by paramKind: '/v1, Kind=Dial'",
    ],
    [
      'a Node has no namespace',
      withParams({ name: 'x', namespace: 'ops' }, 'Node'),
      'failed to configure binding: paramRef.namespace must not be provided for a cluster-scoped `paramKind`',
    ],
  ])('%s', async (_, objects, expected) => {
    expect(causeOf(await play(objects, CREATE))).toBe(expected)
  })

  test.each([true, false])(
    'their absence is a guess unless the cluster is complete (%s)',
    async (isComplete) => {
      const { assumptions } = await play(withParams({ name: 'x' }), CREATE, { isComplete })
      const guess =
        'there is no ConfigMap "x" in namespace default; add it to the input if the cluster has one'
      expect(assumptions).toEqual(isComplete ? [] : [guess])
    },
  )
})

describe('the trace', () => {
  const FALSE = 'validations[0] is false: failed expression: false'

  test.each([
    [
      'a policy without a binding',
      [validating({})[0]],
      ['skipped: no binding names this policy, so it has no effect'],
    ],
    [
      'a binding without a policy',
      [validating({})[1]],
      ['skipped: there is no policy "guard", so the binding has no effect'],
    ],
    [
      'a binding for other resources',
      validating({}, { matchResources: matching({ resources: ['pods'] }) }),
      ['skipped: in the binding, no rule covers CREATE configmaps'],
    ],
    [
      'a false condition',
      validating(conditions('true', 'false')),
      ['skipped: match condition c1 is false'],
    ],
    [
      'a forgiven error',
      validating({ ...validations(BROKEN), ...IGNORE }),
      [`ignored: validations[0]: ${BROKEN_TEXT} (failurePolicy: Ignore)`],
    ],
    ['a warning', validating({}, WARN), [`warned: ${FALSE} (validationActions: Warn)`]],
    [
      'two denials',
      [...validating({}), ...validating({}, {}, 'fence')],
      [
        `denied: ${FALSE}`,
        `denied: ${FALSE}; the API server names only one denial, and its order of policies is random`,
      ],
    ],
  ])('explains %s', async (_, objects, expected) => {
    expect(reasonsOf(await play(objects, CREATE))).toEqual(expected)
  })
})
