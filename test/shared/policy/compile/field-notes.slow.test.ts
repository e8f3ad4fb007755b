import { describe, expect, test } from 'vitest'
import { IMAGE_VOLUMES } from '#shared/policy/analysis/image-volumes.ts'
import { ANY_REACH } from '#shared/policy/types.ts'
import { applying } from '#test/fakes/pod-mutations.ts'
import { load, POD_RULE, policyDocument, validatingDocument } from '../documents.ts'

async function notesOn(...documents: object[]): Promise<string[]> {
  const { errors, warnings } = await load(documents, { exceptions: ANY_REACH })
  expect(errors).toEqual([])
  return warnings
    .filter(({ message }) => message.includes('has the field'))
    .map(({ path, message }) => `${path}: ${message}`)
}

const DEPLOYMENTS = { apiGroups: ['apps'], resources: ['deployments'] }

const checking = (expression: string, rule: object = {}) =>
  validatingDocument({
    matchConstraints: { resourceRules: [{ ...POD_RULE, resources: ['pods'], ...rule }] },
    validations: [{ expression }],
  })

describe('an expression gets a warning', () => {
  test.each<[string, string, object, string]>([
    [
      'for a misspelt field',
      'object.spec.container.all(c, c.name != "" && c.image != "")',
      {},
      'no Pod has the field spec.container, so it is never set; did you mean "containers"?',
    ],
    ['for an optional one', 'object.spec.?container.orValue([]).size() < 3', {}, 'spec.container,'],
    ['for a test of one', '!has(object.spec.hostNetwrk)', {}, '"hostNetwork"?'],
    ['for the old object', 'request.oldObject.metadata.lables == {}', {}, 'metadata.lables,'],
    [
      'for a field of an item',
      '(object.spec.containers + object.spec.volumes).filter(c, true).all(c, c.name != "") && object.spec.containers.all(c, !has(c.privileged))',
      {},
      'spec.containers[*].privileged,',
    ],
    ['for a field of a list', 'object.spec.containers.image == ""', {}, 'spec.containers.image,'],
    [
      "for a Pod's field on a workload",
      'object.spec.containers.size() < 3',
      DEPLOYMENTS,
      'below spec.template.spec',
    ],
    [
      "for a Pod's field on a CronJob",
      '!has(object.spec.hostNetwork)',
      { apiGroups: ['batch'], resources: ['cronjobs'] },
      'below spec.jobTemplate.spec.template.spec',
    ],
    [
      "for a workload's field on a Pod",
      'has(object.spec.template.spec.hostPID)',
      {},
      'spec.template,',
    ],
    [
      'for a field that the subresource lacks',
      'object.spec.paused == true',
      { ...DEPLOYMENTS, resources: ['deployments/scale'] },
      'no Scale has',
    ],
    ['for a resource of any group', 'has(object.spek)', { apiGroups: ['*'] }, '"spec"?'],
    ['for a newer field', 'has(object.spec.brandNew)', {}, "in brackets, as [?'brandNew']"],
  ])('%s', async (_, expression, rule, says) => {
    expect(await notesOn(checking(expression, rule))).toEqual([expect.stringContaining(says)])
  })
})

describe('an expression gets no warning', () => {
  test.each<[string, string, object]>([
    ['for keys of maps', 'object.metadata.labels.team == object.spec.nodeSelector.zone', {}],
    [
      'for an item of a list',
      '"ALL" in object.spec.containers[0].securityContext.capabilities.drop',
      {},
    ],
    [
      'for an inlined field',
      'object.spec.volumes.all(v, !has(v.hostPath)) && object.kind != ""',
      {},
    ],
    ['for a field in brackets', "object.spec[?'brandNew'].hasValue()", {}],
    ['for one field at the place of each kind', `${IMAGE_VOLUMES}.size() == 0`, {}],
    [
      'for a template that is chosen by kind',
      '(object.kind == "Pod" ? object : object.kind == "PodTemplate" ? object.template : object.spec.template).spec.hostPID == true',
      DEPLOYMENTS,
    ],
    [
      'for a field of one of its kinds',
      'has(object.spec.ports)',
      { resources: ['pods', 'services'] },
    ],
    [
      'for raw data',
      'has(object.data.any.thing)',
      { ...DEPLOYMENTS, resources: ['controllerrevisions'] },
    ],
    ['for a custom resource', 'has(object.spec.size)', { apiGroups: ['', 'example.com'] }],
    ['for every resource', 'has(object.spec.size)', { apiGroups: ['*'], resources: ['*'] }],
    ['for a loop variable of that name', '[{"a": 1}].all(object, object.a == 1)', {}],
  ])('%s', async (_, expression, rule) => {
    expect(await notesOn(checking(expression, rule))).toEqual([])
  })
})

const WRONG = 'has(object.spec.container)'
const conditions = { matchConditions: [{ name: 'a', expression: WRONG }] }
const exception = (expression: string) => ({
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name: 'legacy', namespace: 'shop' },
  spec: {
    policyRefs: [{ kind: 'ValidatingPolicy', name: 'rule' }],
    matchConditions: [{ name: 'a', expression }],
  },
})

test.each<[string, object[], string[]]>([
  ['an image policy', [policyDocument(conditions)], ['spec.matchConditions[0].expression']],
  [
    'a MutatingPolicy',
    [applying('a', 'Object{}', conditions)],
    ['spec.matchConditions[0].expression'],
  ],
  ['an exception', [checking('true'), exception(WRONG)], ['spec.matchConditions[0].expression']],
  [
    "no exception that reads a Pod's workload",
    [checking('true'), exception('has(object.spec.replicas)')],
    [],
  ],
  [
    'the variable that selects the field, and not its users',
    [
      validatingDocument({
        variables: [{ name: 'all', expression: 'object.spec.container' }],
        validations: [{ expression: 'variables.all.size() < 3' }],
      }),
    ],
    ['spec.variables[0].expression'],
  ],
  [
    "the validation that selects it from a variable's value",
    [
      validatingDocument({
        variables: [{ name: 'all', expression: 'object.spec.containers' }],
        validations: [{ expression: 'variables.all.all(c, c.imag != "")' }],
      }),
    ],
    ['spec.validations[0].expression'],
  ],
])('the warning is at %s', async (_, documents, paths) => {
  expect((await notesOn(...documents)).map((note) => note.split(':')[0])).toEqual(paths)
})
