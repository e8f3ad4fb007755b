import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { hashOf } from '#test/fakes/review.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { DRY_RUN_SAYS, SYNC_SAYS } from '#test/sentences/sync.ts'
import { type KubeObject, pod } from '../objects.ts'
import { TOKENS } from '../sync.ts'
import { listCreations, VALIDATING_POLICIES, validatingPolicy } from '../validating.ts'
import { fleet, install, names, policy } from './setup.ts'

/** The webhooks that a sync writes for ValidatingPolicies. */
export function testValidatingPolicies(): void {
  describe('with ValidatingPolicies', FULL_ONLY, () => {
    const PODS = '/api/v1/namespaces/default/pods'
    const writeAll = (one = {}) =>
      fleet.write({ policies: [policy('signed'), ...VALIDATING_POLICIES], one })
    const describeAnswer = (refusal: string | undefined, warnings: readonly string[]) =>
      refusal ?? ['admitted', ...warnings].join(': ')

    async function ask(method: string, path: string, body?: object): Promise<string> {
      const { code, text, warnings } = await fleet.one.send(method, path, body)
      return describeAnswer(code < 300 ? undefined : JSON.parse(text).message, warnings)
    }

    function create(object: KubeObject): Promise<string> {
      const { apiVersion, kind, metadata } = object
      const { namespace } = metadata as { namespace?: string }
      const group = kind === 'Pod' ? '/api' : '/apis'
      const path = `${group}/${apiVersion}/namespaces/${namespace}/${kind.toLowerCase()}s`
      return ask('POST', `${path}?dryRun=All`, object)
    }

    async function simulate(objects: readonly object[], flags: string): Promise<string[]> {
      fleet.workspace.write('sent.json', { apiVersion: 'v1', kind: 'List', items: objects })
      const line = `countersign simulate -f sent.json --no-controllers -o json ${flags}`
      const { stdout, stderr } = await fleet.project.shell(line)
      expect(stderr).toBe('')
      const requests: { verdict: string; status: { message: string }; warnings: string[] }[] =
        JSON.parse(stdout).requests
      return requests.map(({ verdict, status, warnings }) =>
        describeAnswer(verdict === 'admitted' ? undefined : status.message, warnings),
      )
    }

    beforeAll(async () => {
      writeAll()
      await fleet.project.deploy()
    })
    afterAll(() => fleet.deploy())

    test('the API server and simulate give the verdicts of the built functions', async () => {
      const { api, audit } = fleet.one
      const { signed, unsigned } = fleet.images
      const namespaces = [
        { name: 'team' },
        { name: 'broken', labels: { 'countersign.dev/break-glass': 'yes' } },
      ].map((metadata) => ({ apiVersion: 'v1', kind: 'Namespace', metadata }))
      for (const each of namespaces) await api('POST', '/api/v1/namespaces', each)
      fleet.workspace.write('namespaces.json', {
        apiVersion: 'v1',
        kind: 'List',
        items: namespaces,
      })
      const labels = { denied: 'yes', kept: 'yes' }
      const old = pod(signed.tag, { name: 'old', labels, finalizers: ['example.com/hold'] })
      await api('POST', PODS, old)
      writeAll()
      expect(await fleet.sync()).toMatchObject({ status: 'synced', tested: true, warnings: [] })

      const creations = listCreations(signed.tag, unsigned.tag)
      const objects = creations.map(([object]) => object)
      const answers = await Promise.all(objects.map(create))
      expect(answers).toEqual(creations.map(([, said]) => expect.stringMatching(said)))
      expect(await simulate(objects, 'namespaces.json')).toEqual(answers)
      await expect
        .poll(() => JSON.stringify(audit().find(({ objectRef }) => objectRef?.name === 'audited')))
        .toContain('has audited')

      const patches = [{ labels: { more: 'yes' } }, { finalizers: null }].map((metadata) => ({
        metadata,
      }))
      const changes = [await ask('DELETE', `${PODS}/old`)]
      const simulated = await simulate([old], '--operation DELETE')
      for (const each of patches) {
        changes.push(await ask('PATCH', `${PODS}/old`, each))
        const flags = `--patch-type merge --patch '${JSON.stringify(each)}'`
        simulated.push(...(await simulate([old], flags)))
      }
      expect(changes).toEqual([
        expect.stringMatching(/Policy keeps failed: is kept$/),
        expect.stringMatching(/Policy signed failed: has denied$/),
        'admitted',
      ])
      expect(simulated).toEqual(changes)
    })

    test.each([
      ['before it writes', {}, `^${DRY_RUN_SAYS.notServed('/vpol/validate')}`],
      [
        'by the Pod, if only the API server may call',
        { bearer: [hashOf(TOKENS.two)], webhooks: { caFile: 'ca.pem', forceIgnore: true } },
        DRY_RUN_SAYS.validatingUnanswered,
      ],
    ])('a gateway without their routes is noticed %s', async (_, one, error) => {
      writeAll(one)
      const result = await fleet.functions.while({ validate: 'unrouted' }, () => fleet.sync())
      expect([result.error, await names()]).toEqual([expect.stringMatching(error), []])
    })

    test('without image policies the mutating configuration goes, and a risk is named', async () => {
      writeAll()
      await install()
      const spaces = validatingPolicy(
        { name: 'spaces' },
        ['true', 'never fails'],
        {},
        { resources: ['namespaces'] },
      )
      fleet.write({ policies: [...VALIDATING_POLICIES, spaces] })
      expect(await fleet.sync()).toMatchObject({
        status: 'synced',
        tested: true,
        warnings: expect.arrayContaining([expect.stringMatching(SYNC_SAYS.locksOut('spaces'))]),
      })
      expect(await names()).toEqual(['validate.countersign.dev'])
      expect(await fleet.sync({ mode: 'check' })).toMatchObject({ status: 'unchanged' })
      // The label that exempts a namespace can be set while the functions are down.
      const label = (labels: object) =>
        fleet.functions.while({ validate: 'down' }, () =>
          ask('PATCH', '/api/v1/namespaces/default?dryRun=All', { metadata: { labels } }),
        )
      expect(await label({ other: 'yes' })).toContain('failed calling webhook')
      expect(await label({ 'countersign.dev/break-glass': 'yes' })).toBe('admitted')
    })
  })
}
