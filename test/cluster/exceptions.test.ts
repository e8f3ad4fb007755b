import { beforeAll, describe, expect, test } from 'vitest'
import { FULL_ONLY } from '#test/runner/full.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { type KubeObject, pod, workload } from './parts/objects.ts'
import { DEFAULT_DENY, exception, matching, ownWebhooks } from './parts/policies.ts'
import { testRecord } from './parts/record.ts'
import { describeCluster, ns, stage } from './parts/suite.ts'

const inDays = (days: number) =>
  `${new Date(Date.now() + days * 864e5).toISOString().slice(0, 10)}T00:00:00Z`

const OWNER = { apiVersion: 'batch/v1', kind: 'CronJob', name: 'a', uid: '1', controller: true }

describeCluster('an exception', () => {
  describe('in the central namespace', () => {
    const NAMESPACES = ['shop', 'billing', 'lab', 'kyverno']
    beforeAll(async () => {
      for (const name of NAMESPACES) await stage.namespace(name)
    })

    test.each([
      ['without', [], ['signed']],
      ['with', [DEFAULT_DENY], ['signed', 'default-deny']],
    ])(
      'applies in the namespaces that it names and in no other, %s default deny',
      async (_, others, names) => {
        const { unsigned, alsoUnsigned } = stage.images
        const expression = "request.namespace in ['shop', 'billing']"
        const legacy = exception('legacy', {
          policyRefs: names.map((name) => ({ kind: 'ImageValidatingPolicy', name })),
          matchConditions: [{ name: 'namespaces', expression }],
          images: [unsigned.tag],
        })
        await stage.install({
          policies: [
            stage.policy('signed'),
            ...others,
            { ...legacy, metadata: { name: 'legacy', namespace: 'kyverno' } },
          ],
          exceptions: { central: 'kyverno' },
        })
        async function listAdmitting(group: string, object: KubeObject): Promise<string[]> {
          const admitting: string[] = []
          for (const name of NAMESPACES) {
            const where = `${group}/namespaces/${name}/${object.kind.toLowerCase()}s?dryRun=All`
            const { code, text } = await stage.plane.send('POST', where, object)
            if (code === 201) admitting.push(name)
            else expect(text).toMatch(/denied the request: Policy \S+ failed/)
          }
          return admitting
        }

        const deployment = workload('Deployment', unsigned.tag)
        expect(await listAdmitting('/api/v1', pod(unsigned.tag))).toEqual(['shop', 'billing'])
        expect(await listAdmitting('/apis/apps/v1', deployment)).toEqual(['shop', 'billing'])
        expect(await listAdmitting('/api/v1', pod(alsoUnsigned.tag))).toEqual([])
      },
    )
  })

  test(
    'that asks who has created an object makes owned workloads need the functions only in its namespace',
    FULL_ONLY,
    async () => {
      const expression = "request.namespace == 'default' && request.userInfo.username == 'bob'"
      const forBob = exception('for-bob', { matchConditions: [{ name: 'bob', expression }] })
      await stage.install({ policies: [stage.policy('signed'), forBob], exceptions: {} })
      const job = workload('Job', stage.images.signed.tag, { ownerReferences: [OWNER] })
      const create = (namespace: string) =>
        stage.plane.send('POST', `/apis/batch/v1/namespaces/${namespace}/jobs?dryRun=All`, job)

      await stage.functions.while({ mutate: 'down', validate: 'down' }, async () => {
        expect(await create(ns.name)).toMatchObject({ code: 201 })
        expect((await create('default')).text).toContain('failed calling webhook')
      })
    },
  )

  test('that ends soon warns once for three webhooks, unless a later one covers the workload', async () => {
    const end = inDays(5)
    const policyRefs = [
      ...['first', 'second'].map((name) => ({ kind: 'ImageValidatingPolicy', name })),
      { kind: 'ValidatingPolicy', name: 'rule' },
    ]
    const ending = (name: string, expiresAt: string, ...conditions: string[]) => ({
      apiVersion: 'policies.kyverno.io/v1',
      kind: 'PolicyException',
      metadata: { name, namespace: ns.name },
      spec: {
        policyRefs,
        expiresAt,
        matchConditions: [`request.namespace == '${ns.name}'`, ...conditions].map(
          (expression, at) => ({ name: `c${at}`, expression }),
        ),
      },
    })
    const rule = {
      apiVersion: 'policies.kyverno.io/v1',
      kind: 'ValidatingPolicy',
      metadata: { name: 'rule' },
      spec: { matchConstraints: matching(['pods']), validations: [{ expression: 'false' }] },
    }
    await stage.install({
      policies: [
        stage.policy('first', ownWebhooks('first')),
        stage.policy('second', ownWebhooks('second')),
        rule,
        ending('soon', end),
        ending('later', inDays(40), "object.metadata.name.startsWith('covered')"),
      ],
    })
    async function apply(name: string): Promise<string> {
      const manifest = workload('Deployment', stage.images.unsigned.tag, { name })
      return (await ns.kubectl('apply --server-side -f -', manifest)).stderr
    }
    const warning = `Warning: ${ADMISSION_SAYS.exceptionEnds(`${ns.name}/soon`, end, 'Deployment web')}\n`

    expect(await apply('web')).toBe(warning)
    const warned = ns.calls().filter(({ response }) => response?.warnings)
    expect(warned.map(({ request }) => request?.kind.kind)).toEqual(Array(3).fill('Deployment'))
    expect(await apply('web'), 'unchanged').toBe(warning)
    expect(await apply('covered')).toBe('')
  })

  describe('and break-glass in the record', testRecord)
})
