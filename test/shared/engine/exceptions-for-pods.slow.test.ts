import { describe, expect, test } from 'vitest'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import type { JsonObject } from '#shared/json.ts'
import { POD_RULE, policyDocument, validatingDocument } from '#test/shared/policy/documents.ts'
import { checks, validate, when } from './validating/setup.ts'

const template = (container = 'legacy', app = 'legacy') => ({
  metadata: { labels: { app }, annotations: { ticket: '1' } },
  spec: { hostIPC: true, containers: [{ name: container, image: 'nginx' }] },
})
const METADATA = { name: 'web', namespace: 'shop', labels: { app: 'own' } }
const deployment = (pod: JsonObject = template()) => ({
  kind: { group: 'apps', version: 'v1', kind: 'Deployment' },
  resource: { group: 'apps', version: 'v1', resource: 'deployments' },
  object: { kind: 'Deployment', metadata: METADATA, spec: { replicas: 2, template: pod } },
})
const cronJob = (pod: JsonObject = template()) => ({
  kind: { group: 'batch', version: 'v1', kind: 'CronJob' },
  resource: { group: 'batch', version: 'v1', resource: 'cronjobs' },
  object: {
    kind: 'CronJob',
    metadata: METADATA,
    spec: { jobTemplate: { spec: { template: pod } } },
  },
})
const CONTAINER = "object.spec.containers.exists(c, c.name == 'legacy')"
const COMPLIANT = {
  metadata: {},
  spec: { hostIPC: false, containers: [{ name: 'a', image: 'b' }] },
}

describe.each([
  ['ValidatingPolicy', 'vpol'],
  ['ImageValidatingPolicy', 'ivpol'],
] as const)('an exception to a %s about Pods', (kind, scope) => {
  const rules = (...resources: string[]) => ({
    matchConstraints: {
      resourceRules: resources.map((each) => ({
        ...POD_RULE,
        apiGroups: [each === 'pods' ? '' : 'apps'],
        resources: [each],
      })),
    },
  })
  const decide = (condition: string, request: Partial<AdmissionRequest>, more: object = {}) => {
    const spec = { ...rules('pods'), ...checks('!object.spec.hostIPC'), ...more }
    const off = { mutateDigest: false, verifyDigest: false, required: false }
    const exception = {
      apiVersion: 'policies.kyverno.io/v1',
      kind: 'PolicyException',
      metadata: { name: 'legacy', namespace: 'shop' },
      spec: { policyRefs: [{ kind, name: 'rule' }], ...when(condition) },
    }
    const policy =
      scope === 'vpol'
        ? validatingDocument(spec)
        : policyDocument({ ...spec, validationConfigurations: off }, 'rule')
    return validate([policy, exception], request, { scope }, 'verify')
  }

  test.each<[string, string, boolean]>([
    ['a container of the template', CONTAINER, true],
    ['a container that the template lacks', CONTAINER.replace('legacy', 'other'), false],
    [
      'an optional field',
      "object.?spec.containers.orValue([]).exists(c, c.name == 'legacy')",
      true,
    ],
    ['the template through the request', `request.${CONTAINER}`, true],
    ['Pods without a field that the template has', '!has(object.spec.hostIPC)', false],
    ['a label of the template', "object.metadata.labels.app == 'legacy'", true],
    ['an annotation of the template', "object.metadata.annotations.ticket == '1'", true],
    ['a label of the workload', "object.metadata.labels.app == 'own'", true],
    ['a label that neither has', "object.metadata.labels.app == 'other'", false],
    ["the workload's name", "object.metadata.name == 'web'", true],
    ["the workload's name and a container", `object.metadata.name == 'web' && ${CONTAINER}`, true],
    ["the start of its Pods' names", "object.metadata.generateName.startsWith('web-')", true],
    ['the kind Pod', `object.kind == 'Pod' && ${CONTAINER}`, false],
    ['a field that admission adds', "object.spec.serviceAccountName == 'legacy'", false],
  ])(
    'that names %s (%s) exempts a Deployment and a CronJob: %s',
    async (_, condition, isExempt) => {
      for (const workload of [deployment, cronJob]) {
        expect((await decide(condition, workload())).allowed).toBe(isExempt)
        expect((await decide(condition, workload(COMPLIANT))).allowed).toBe(true)
      }
    },
  )

  test.each([
    'object.spec.replicas == 2',
    "object.spec.template.spec.containers.exists(c, c.name == 'legacy')",
  ])('that was written for Deployments exempts one: %s', async (condition) => {
    expect((await decide(condition, deployment())).allowed).toBe(true)
  })

  test('that cannot be evaluated is named beside the denial', async () => {
    const { warnings } = await decide("object.spec.serviceAccountName == 'legacy'", deployment())
    expect(warnings).toEqual([
      'exception shop/legacy could not be evaluated and does not apply: match condition c0: no such key: serviceAccountName',
    ])
  })

  test.each([
    ['its container', CONTAINER, template('renamed')],
    ['its label', "object.metadata.labels.app == 'legacy'", template('legacy', 'renamed')],
  ])('does not cover an update that takes %s from the template', async (_, condition, pod) => {
    for (const workload of [deployment, cronJob]) {
      const update = {
        ...workload(pod),
        operation: 'UPDATE' as const,
        oldObject: workload().object,
      }
      expect((await decide(condition, update)).allowed).toBe(false)
    }
  })

  test.each<[string, string[], string, boolean]>([
    [
      'exempts a Deployment that the policy lists beside Pods',
      ['pods', 'deployments'],
      CONTAINER,
      true,
    ],
    [
      "keeps to such a Deployment's own labels",
      ['pods', 'deployments'],
      "object.metadata.labels.app == 'legacy'",
      false,
    ],
    ['exempts no Deployment if the policy does not judge Pods', ['deployments'], CONTAINER, false],
  ])('%s', async (_, resources, condition, expected) => {
    const spec = { ...rules(...resources), ...checks('false') }
    expect((await decide(condition, deployment(), spec)).allowed).toBe(expected)
  })
})
