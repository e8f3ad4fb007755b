import { describe, expect, test } from 'vitest'
import { OUTCOMES_ANNOTATION, SEAL_ANNOTATION } from '#shared/seal/annotation.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { allows, BOTH, companion, IGNORE, pod, policyNamed, SEAL } from './companion-setup.ts'
import { POD_RULE } from './policies.ts'

describe('a policy that shows when the mutate webhook failed open', () => {
  const documents = [{ spec: IGNORE }]

  test.each<{ name: string; object: object; allowed: boolean }>([
    { name: 'outcomes and a seal are what it leaves behind', object: pod(BOTH), allowed: true },
    {
      name: 'outcomes alone are as well, for exempt images',
      object: pod({ [OUTCOMES_ANNOTATION]: '{}' }),
      allowed: true,
    },
    { name: 'nothing means that it did not look', object: pod(), allowed: false },
    {
      name: 'a seal alone is none of ours',
      object: pod({ [SEAL_ANNOTATION]: SEAL }),
      allowed: false,
    },
    {
      name: 'and so is a seal that does not look like one',
      object: pod({ ...BOTH, [SEAL_ANNOTATION]: 'v1.a.b' }),
      allowed: false,
    },
  ])('$name', async ({ object, allowed }) => {
    const policy = await policyNamed(documents, 'failed-open.')
    expect(allows(policy, { object })).toBe(allowed)
  })

  test.each([
    { name: 'an object from before the webhooks is updated in silence', old: pod(), allowed: true },
    { name: 'one that has lost its outcomes is reported', old: pod(BOTH), allowed: false },
  ])('$name', async ({ old, allowed }) => {
    const policy = await policyNamed(documents, 'failed-open.')
    expect(allows(policy, { object: pod(), oldObject: old })).toBe(allowed)
  })

  test.each([
    { kind: 'Deployment', chosen: '', options: {}, allowed: true },
    { kind: 'Deployment', chosen: 'pods', options: { pin: 'workloads' }, allowed: true },
    { kind: 'Deployment', chosen: '', options: { pin: 'workloads' }, allowed: false },
    { kind: 'Deployment', chosen: 'workloads', options: { pin: 'pods' }, allowed: false },
    { kind: 'Deployment', chosen: '', options: { pin: 'pods', onMissing: 'deny' }, allowed: false },
    { kind: 'Pod', chosen: 'pods', options: { pin: 'pods' }, allowed: false },
  ] as const)(
    'a $kind without outcomes, which chooses $chosen under $options, passes: $allowed',
    async ({ kind, chosen, options, allowed }) => {
      const policy = await policyNamed(documents, 'failed-open.', options)
      const object = pod(chosen ? { 'countersign.dev/pin': chosen } : undefined)
      expect(allows(policy, { object, kind, group: kind === 'Pod' ? '' : 'apps' })).toBe(allowed)
    },
  )

  test('it is asked about what the webhook is called for, warns, and is there for what fails open alone', async () => {
    const { objects, mutating } = await companion([
      ...documents,
      { name: 'closed' },
      {
        name: 'fine',
        spec: {
          ...IGNORE,
          autogen: { podControllers: { controllers: [] } },
          matchConditions: [{ name: 'x', expression: 'object.metadata.name != "a"' }],
          matchConstraints: {
            resourceRules: [
              { ...POD_RULE, resources: ['pods', 'pods/ephemeralcontainers'], operations: ['*'] },
            ],
            matchPolicy: 'Exact',
          },
        },
      },
    ])
    const ignoring = mutating.webhooks.filter(({ failurePolicy }) => failurePolicy === 'Ignore')
    const policies = objects.filter(({ kind }) => kind === 'ValidatingAdmissionPolicy')
    expect(policies.map(({ metadata }) => metadata.name)).toEqual(
      ignoring.map(({ name }) => `failed-open.${name}`),
    )
    expect(policies.find(({ metadata }) => metadata.name.includes('fine'))).toMatchObject({
      spec: {
        failurePolicy: 'Ignore',
        matchConditions: [{ name: 'autogen-x' }],
        matchConstraints: {
          matchPolicy: 'Exact',
          resourceRules: [{ resources: ['pods'], operations: ['CREATE', 'UPDATE'] }],
        },
      },
    })
    expect(objects.filter(({ kind }) => kind === 'ValidatingAdmissionPolicyBinding')).toEqual(
      ignoring.map(({ name }) =>
        expect.objectContaining({
          spec: { policyName: `failed-open.${name}`, validationActions: ['Warn', 'Audit'] },
        }),
      ),
    )
  })

  test('names are those of manifest-based admission there, and never too long', async () => {
    const { objects } = await companion(
      [{ name: 'x'.repeat(200), spec: { ...IGNORE, webhookConfiguration: { timeoutSeconds: 3 } } }],
      { isStatic: true },
    )
    for (const { metadata } of objects) {
      expect(metadata.name).toMatch(/^failed-open-[0-9a-f]{16}\.countersign\.dev\.static\.k8s\.io$/)
    }
    expect(objects).toHaveLength(2)
  })
})

const ONLY_CREATE = {
  matchConstraints: { resourceRules: [{ ...POD_RULE, operations: ['CREATE'] }] },
}

test.each([
  ['failed-open.', IGNORE, ADMISSION_SAYS.mutateFailedOpen],
  ['annotations.', ONLY_CREATE, ADMISSION_SAYS.annotationsAreOurs],
])('the companion %s says why it objects', async (name, spec, says) => {
  const policy = await policyNamed([{ spec }], name)
  expect(policy.spec.validations).toMatchObject([{ message: expect.stringContaining(says) }])
})
