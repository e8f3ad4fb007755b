// @module-tag full
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these texts hold variables for Flux
import { rmSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { policyDocument } from '#test/shared/tools/webhook/policies.ts'
import { readBlocks } from '../cluster/parts/guide.ts'
import { ownedBy, pod } from '../cluster/parts/objects.ts'
import { succeeded } from '../cluster/parts/workspace.ts'
import { type Flux, KUSTOMIZE_CONTROLLER, startFlux, WEBHOOKS } from './parts/flux.ts'
import { suspendAndResume } from './parts/flux-steps.ts'
import { tellStory } from './parts/story.ts'
import { APPLIED } from './parts/story-releases.ts'
import { changeThroughGit } from './parts/story-webhooks.ts'

const NOTE = "object.metadata.?annotations.note.orValue('none')"

/** The first goes into the webhooks as a match condition, the second as the verified list's copy. */
const WITH_DOLLARS = Object.entries({
  matching: {
    matchConditions: [{ name: 'noted', expression: `${NOTE} in ['\${HOME}', r'\\d$$'] // \${` }],
    validations: [{ expression: 'false' }],
  },
  copied: {
    validations: [{ expression: `!(${NOTE} in ['\${USER:=me}', '$$', '$(A)'])`, message: '${' }],
  },
}).map(([name, spec]) => ({
  ...policyDocument({ name, spec, isValidating: true }),
  // The dollar signs are meant literally.
  metadata: { name, annotations: { 'kustomize.toolkit.fluxcd.io/substitute': 'disabled' } },
}))

const DENIED_NOTES = ['${HOME}', '\\d$$', '${USER:=me}', '$$', '$(A)']

/** What Flux would make of those. */
const ADMITTED_NOTES = ['', '\\d$', 'me', '$']

let flux: Flux

tellStory("Flux's kustomize-controller", {
  programs: KUSTOMIZE_CONTROLLER,
  async start(world) {
    flux = await startFlux(world, 'Kustomization')
    return flux
  },
  epilogue(story) {
    test("the runbook's commands suspend and resume it", () =>
      suspendAndResume(story, 'kustomization'))

    test('a misnamed key in the Secret fails the Kustomization, and changes no webhook', async () => {
      const { world } = story
      const [, replaceSecret = 'false'] = readBlocks('gitops.md', 'Flux', 'sh')
      const readVersions = () =>
        world.follow(
          'kubectl get validatingwebhookconfigurations,mutatingwebhookconfigurations -l countersign.dev/cluster -o jsonpath="{.items[*].metadata.resourceVersion}"',
        )
      const before = await readVersions()
      // The block's last line would wait five minutes for a success.
      const misnamed = replaceSecret.replace('COUNTERSIGN_TOKEN=', 'TOKEN=')
      await world.follow(misnamed.replace(/^flux .*/m, ''))
      expect(await flux.apps.reconcile(WEBHOOKS)).toEqual({
        isApplied: false,
        message: expect.stringContaining('COUNTERSIGN_TOKEN'),
      })
      expect(await readVersions()).toBe(before)
      await world.follow(replaceSecret)
    })

    test("a policy's dollar signs keep their meaning in the webhooks", async () => {
      const { world } = story
      const { shop, stage, workspace } = world
      const [listed] = await shop.list('ReplicaSet')
      const owner = await shop.get('ReplicaSet', listed!.metadata.name)
      const [image = ''] = await shop.images('Pod')
      const isAdmitted = async (note: string) => {
        const metadata = { ...ownedBy(owner), name: 'noted', annotations: { note } }
        const noted = pod(image, metadata)
        const { code } = await stage.plane.send('POST', `${shop.pathOf('Pod')}?dryRun=All`, noted)
        return code === 201
      }
      async function listAdmitted(): Promise<string[]> {
        const notes = [...DENIED_NOTES, ...ADMITTED_NOTES]
        const answers = await Promise.all(notes.map(isAdmitted))
        return notes.filter((_, at) => answers[at])
      }
      async function changePolicies(): Promise<void> {
        await changeThroughGit(story)
        succeeded(await world.run('sync --refresh-only'))
        await world.settle()
      }

      const texts = WITH_DOLLARS.map((each) => JSON.stringify(each))
      workspace.write('policies/dollars.yaml', texts.join('\n---\n'))
      await changePolicies()
      expect(await listAdmitted()).toEqual(ADMITTED_NOTES)
      expect(await world.whileDown(listAdmitted)).toEqual(ADMITTED_NOTES)
      succeeded(await world.run('sync --check'))
      succeeded(await world.run('status'))

      rmSync(path.join(workspace.folder, 'policies/dollars.yaml'))
      await changePolicies()
    })

    test('the output of rbac is applied unchanged, and leaves the verified list in place', async () => {
      const { world } = story
      const readList = () =>
        world.follow('kubectl get clusterrole countersign-verified -o jsonpath={.rules}')
      const listed = await readList()
      expect(listed).toContain('verified.countersign.dev')
      await world.follow(
        'mkdir rbac; countersign rbac --cluster prod-eu --for replacements > rbac/all.yaml',
      )
      expect(world.read('rbac/all.yaml')).not.toMatch(/\$[${\w]/)
      const postBuild = { substitute: { CLUSTER: 'prod-eu' } }
      expect(await flux.commit('rbac', 'rbac', { postBuild })).toMatchObject(APPLIED)
      expect(await readList()).toBe(listed)
      succeeded(await world.run('sync --refresh-only'))
    })
  },
})
