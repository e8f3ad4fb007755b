import { describe, expect, onTestFinished, test } from 'vitest'
import { objectsAt, stringAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { VERIFIED_ROLE } from '#shared/tools/webhook/verified-list/names.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { SYNC_SAYS } from '#test/sentences/sync.ts'
import {
  CREATIONS,
  listingBinding,
  listingRole,
  ownedPod,
  RBAC_RULE,
  RBAC_WRITES,
  STORED,
  UPDATES,
} from '#test/shared/tools/webhook/verified-list/requests.ts'
import { ADMISSION, type Files } from '../sync.ts'
import { validatingPolicy } from '../validating.ts'
import { HAS_IMAGE_VOLUMES } from '../version.ts'
import { BROKEN, fleet, install, isWrite, names, policy, RIGHT, webhooks } from './setup.ts'

/** An API server that does not know image volumes takes them for empty folders. */
const KNOWN_CREATIONS = CREATIONS.filter(
  ([, pod]) => HAS_IMAGE_VOLUMES || !objectsAt(pod, 'spec', 'volumes').some(({ image }) => image),
)

/** The webhooks that a sync writes for a cluster with `replacements`. */
export function testReplacements(): void {
  describe('with replacements', () => {
    const one = { replacements: {} }
    const RBAC = '/apis/rbac.authorization.k8s.io/v1'
    const toPath = ({ kind }: JsonObject) => `${RBAC}/${String(kind).toLowerCase()}s`
    const toFate = ({ code, text }: { code: number; text: string }) =>
      code < 300 ? 'skipped' : text.includes('failed calling webhook') ? 'sent' : text

    test('pinning moves last and back, with right verdicts after every write', async () => {
      await install()
      const move = async (files: Files) => {
        const seen: object[] = []
        fleet.write(files)
        await fleet.sync({}, async (request) => {
          if (isWrite(request)) seen.push(await fleet.one.verdicts())
        })
        expect(seen).toEqual([RIGHT, RIGHT, RIGHT])
        expect(await fleet.sync({ mode: 'check' })).toMatchObject({ changes: [] })
        return names()
      }
      expect(await move({ one })).toContain('zzz.mutate.countersign.dev')
      expect(await move({})).toEqual(['mutate.countersign.dev', 'validate.countersign.dev'])
    })

    test(
      'a Pod webhook that sorts later takes the condition out, and status agrees',
      FULL_ONLY,
      async () => {
        fleet.write({ one })
        await fleet.applyByHand()
        const rules = [
          { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] },
        ]
        await fleet.one.api('POST', `${ADMISSION}/mutatingwebhookconfigurations`, {
          metadata: { name: 'zzzz' },
          webhooks: [
            {
              name: 'inject.example.com',
              clientConfig: { service: { namespace: 'default', name: 'nowhere' } },
              rules,
              namespaceSelector: { matchLabels: { inject: 'yes' } },
              sideEffects: 'None',
              admissionReviewVersions: ['v1'],
            },
          ],
        })
        const why = expect.stringContaining(SYNC_SAYS.staysUnpinned('inject.example.com', 'zzzz'))
        expect((await fleet.sync()).warnings).toContainEqual(why)
        expect(JSON.stringify(await webhooks())).not.toContain('not-listed')
        const { stdout } = await fleet.project.shell('countersign status --cluster one -o json')
        expect(JSON.parse(stdout).clusters[0]).toMatchObject({
          webhooks: 'current',
          problems: expect.arrayContaining([expect.objectContaining({ message: why })]),
        })
      },
    )

    // Mutate is called first, so a policy that pins nothing shows the condition of validate.
    testVariants(['validate', 'mutate'])(
      'the conditions of %s skip what they do in the model',
      async (phase) => {
        const { send, api } = fleet.one
        const PODS = '/api/v1/namespaces/default/pods'
        await api('POST', PODS, STORED)
        const signed = policy('signed', {
          matchImageReferences: [{ glob: '*' }],
          validationConfigurations: { mutateDigest: phase === 'mutate' },
          matchConditions: [{ name: 'named', expression: "object.metadata.name != '' // never" }],
        })
        const roles = validatingPolicy({ name: 'roles' }, ['true', 'never fails'], {}, RBAC_RULE)
        fleet.write({ one, policies: [signed, roles], webhooks: BROKEN })
        await fleet.applyByHand()
        onTestFinished(async () => {
          await fleet.one.clear()
          await expect
            .poll(
              async () =>
                (await send('PATCH', `${PODS}/web`, { metadata: { finalizers: null } })).code,
            )
            .toBe(200)
          await send('DELETE', `${PODS}/web`)
          for (const each of list) await send('DELETE', `${toPath(each)}/${VERIFIED_ROLE}`)
        })
        const hash = /resource\('(\w+)'\)/.exec(JSON.stringify(await webhooks()))![1]!
        const list = [listingRole(hash, Date.now()), listingBinding()]
        const create = async (pod: JsonObject) => {
          const path = `/api/v1/namespaces/${stringAt(pod, 'metadata', 'namespace')}/pods?dryRun=All`
          return toFate(await send('POST', path, withMetadata(pod, { name: 'new' })))
        }
        const write = async (object: JsonObject) =>
          toFate(await send('POST', `${toPath(object)}?dryRun=All`, object))
        const update = async (patch: JsonObject) =>
          toFate(await send('PATCH', `${PODS}/web?dryRun=All`, patch))
        const compare = async (rows: typeof CREATIONS, ask: typeof create) => {
          const found: string[][] = []
          for (const [title, object] of rows) found.push([title, await ask(object)])
          expect(found).toEqual(rows.map(([title, , fate]) => [title, fate]))
        }
        await expect.poll(() => create(ownedPod())).toBe('sent')
        await compare(RBAC_WRITES, write)
        for (const each of list) await api('POST', toPath(each), each)
        await expect.poll(() => create(ownedPod())).toBe('skipped')
        await compare(KNOWN_CREATIONS, create)
        await compare(UPDATES, update)
        expect(toFate(await send('DELETE', `${toPath(list[1]!)}/${VERIFIED_ROLE}`))).toBe('skipped')
        await expect.poll(() => create(ownedPod())).toBe('sent')
      },
    )
  })
}
