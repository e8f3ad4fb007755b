import { describe, expect, test } from 'vitest'
import { POD_RULE, policyDocument, validatingDocument } from '#test/shared/policy/documents.ts'
import {
  manifest,
  TEMPLATE,
  workload,
  yamlOf,
} from '#test/shared/tools/apiserver/input/manifests.ts'
import { CONFIG, saved } from '../saved-project.ts'
import { listWarnings } from './lint.ts'

const NAME = 'object.metadata.name'
const PODS = { matchConstraints: { resourceRules: [{ ...POD_RULE, resources: ['pods'] }] } }
const UNSIGNED = { validationConfigurations: { required: false } }
/** A digest needs no registry. */
const SPEC = {
  containers: [{ name: 'web', image: `registry.example.com/web@sha256:${'a'.repeat(64)}` }],
}

const when = (expression: string) => ({ matchConditions: [{ name: 'a', expression }] })
const requiring = (expression: string) => ({ validations: [{ expression }] })
const labelling = (value: string, spec: object = {}) => ({
  ...validatingDocument(),
  kind: 'MutatingPolicy',
  spec: {
    ...PODS,
    mutations: [
      {
        patchType: 'ApplyConfiguration',
        applyConfiguration: {
          expression: `Object{metadata: Object.metadata{annotations: {'by': string(${value})}}}`,
        },
      },
    ],
    ...spec,
  },
})

const generatedPod = (generateName: string) => ({
  ...manifest('v1', 'Pod', '', { spec: SPEC }),
  metadata: { generateName },
})
const deployment = (name: string) => ({
  ...workload('Deployment', { template: { ...TEMPLATE, spec: SPEC } }),
  metadata: { name },
})

async function simulate(policy: object, object: object) {
  const { run } = await saved({
    'countersign.yaml': CONFIG,
    'policies/a.yaml': yamlOf(policy),
    'object.yaml': yamlOf(object),
  })
  const { code, out, err } = await run(
    'simulate -f @/object.yaml --offline --config @/countersign.yaml',
  )
  return { code, said: (out + err).replaceAll(/\s+/g, ' ') }
}

describe('a read of an absent name', () => {
  const sparing = (name: string) => ({
    ...when(`!${name}.startsWith('agent')`),
    ...requiring('false'),
  })

  // biome-ignore format: one row per line
  test.each<[string, (name: string) => object, (name: string) => object]>([
    ['a condition under autogen', (name) => validatingDocument(sparing(name)), deployment],
    ['a validation under autogen', (name) => validatingDocument(requiring(`${name}.startsWith('agent')`)), deployment],
    ['a condition of an image policy under autogen', (name) => policyDocument({ ...PODS, ...UNSIGNED, ...sparing(name) }), deployment],
    ['a condition of a MutatingPolicy', (name) => labelling('object.absent', when(`!${name}.startsWith('agent')`)), generatedPod],
    ['a mutation', (name) => labelling(`${name}.startsWith('agent') ? 'a' : object.absent`), generatedPod],
  ])('in %s refuses a good object, and the advice tells it from a bad one', async (_, policy, object) => {
    const warnings = await listWarnings(policy(NAME))
    expect(warnings).toEqual([expect.stringContaining('metadata.name')])
    expect(await simulate(policy(NAME), object('agent'))).toEqual({
      code: 1,
      said: expect.stringMatching(/no such key: name/),
    })
    const corrected = policy(/: write (\S+), which/.exec(warnings[0]!)![1]!)
    expect(await listWarnings(corrected)).toEqual([])
    expect(await simulate(corrected, object('agent'))).toMatchObject({ code: 0 })
    expect(await simulate(corrected, object('web'))).toEqual({
      code: 1,
      said: expect.not.stringMatching(/no such key: name/),
    })
  })

  const variable = { variables: [{ name: 'own', expression: NAME }] }
  const IS_WEB = `${NAME} == 'web'`

  // biome-ignore format: one row per line
  test.each<[string, object, string]>([
    ['in a variable', validatingDocument({ ...variable, ...requiring("variables.own == 'web'") }), 'variables[0].expression'],
    ['through a variable', validatingDocument({ variables: [{ name: 'all', expression: 'object.metadata' }], ...requiring("variables.all.name == 'web'") }), 'validations[0].expression'],
    ['in a message', validatingDocument({ validations: [{ expression: 'false', messageExpression: `'no: ' + ${NAME}` }] }), 'validations[0].messageExpression'],
    ['of the old object', validatingDocument(requiring("oldObject.metadata.name == 'web'")), 'validations[0].expression'],
    ['behind the test of another field', validatingDocument(requiring(`!has(object.metadata.labels) || ${IS_WEB}`)), 'validations[0].expression'],
    ['behind a test that lets a creation pass', labelling(NAME, when("request.operation == 'CREATE'")), 'mutations[0].applyConfiguration.expression'],
    ['behind a test the wrong way round', labelling(`has(${NAME}) ? '' : ${NAME}`), 'mutations[0].applyConfiguration.expression'],
  ])('%s is found', async (_, policy, field) => {
    expect(await listWarnings(policy)).toEqual([expect.stringContaining(`spec.${field}: `)])
  })

  // biome-ignore format: one row per line
  test.each<[string, object]>([
    ['has()', labelling(`has(${NAME}) ? ${NAME} : ''`)],
    ['a test after the read', validatingDocument(requiring(`${IS_WEB} || !has(${NAME})`))],
    ['in', labelling(`'name' in object.metadata ? ${NAME} : ''`)],
    ['an optional selection', labelling("object.?metadata.name.orValue('')")],
    ['generateName', labelling(`has(object.metadata.generateName) ? '' : ${NAME}`)],
    ['a default for generateName', labelling(`object.metadata.?generateName.orValue(${NAME})`)],
    ['a condition', labelling(NAME, when(`has(${NAME})`))],
    ['a condition on the start of the name', labelling(NAME, when("object.metadata.?name.orValue('').startsWith('web')"))],
    ['a condition on the operation', labelling(NAME, when("request.operation in ['UPDATE']"))],
    ['a test of the kind', validatingDocument(requiring(`object.kind != 'Pod' || ${IS_WEB}`))],
    ['a test where its variable is used', validatingDocument({ ...variable, ...requiring(`!has(${NAME}) || variables.own == 'web'`) })],
    ['a rule for updates alone', labelling(NAME, { matchConstraints: { resourceRules: [{ ...POD_RULE, operations: ['UPDATE'] }] } })],
  ])('behind %s is no mistake', async (_, policy) => {
    expect(await listWarnings(policy)).toEqual([])
  })

  // biome-ignore format: one row per line
  test.each<[string, object, object]>([
    ['a ValidatingPolicy without autogen', validatingDocument({ ...requiring(`${NAME}.startsWith('web')`), autogen: { podControllers: { controllers: [] } } }), generatedPod('web')],
    ['a spelling that autogen leaves alone', validatingDocument(requiring("object['metadata'].name.startsWith('web')")), deployment('web')],
    ['the condition of an image policy', policyDocument({ ...UNSIGNED, ...when(`${NAME}.startsWith('web')`) }), generatedPod('web')],
    ['the validation of an image policy', policyDocument({ ...UNSIGNED, ...requiring(`${NAME}.startsWith('web')`) }), generatedPod('web')],
  ])('%s has the name, and gets no warning', async (_, policy, object) => {
    expect(await listWarnings(policy)).toEqual([])
    expect(await simulate(policy, object)).toMatchObject({ code: 0 })
  })
})
