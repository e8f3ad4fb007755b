// @module-tag full
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { CHART } from '../cluster/parts/chart.ts'
import { readBlocks } from '../cluster/parts/guide.ts'
import { type Flux, HELM_CONTROLLER, startFlux, WITHOUT_WAITING } from './parts/flux.ts'
import type { App } from './parts/flux-controllers.ts'
import { suspendAndResume } from './parts/flux-steps.ts'
import { tellStory } from './parts/story.ts'
import { APPLIED, renderShop } from './parts/story-releases.ts'

const SECTION = ['gitops.md', 'The chart from Git'] as const
const POLICY = 'policies/signed-images.yaml'
const RELEASE: App = { kind: 'HelmRelease', namespace: 'countersign', name: 'countersign' }

let flux: Flux

tellStory("Flux's helm-controller", {
  programs: HELM_CONTROLLER,
  async start(world) {
    flux = await startFlux(world, 'HelmRelease')
    return flux
  },
  epilogue(story) {
    test("the runbook's commands suspend and resume it", () =>
      suspendAndResume(story, 'helmrelease'))

    test('a chart cannot hold the webhooks, because Helm replaces their label', async () => {
      const { stage } = story.world
      const labels = { 'app.kubernetes.io/managed-by': 'countersign' }
      const labelled = {
        apiVersion: 'admissionregistration.k8s.io/v1',
        kind: 'ValidatingWebhookConfiguration',
        metadata: { name: 'labelled', labels },
      }
      const shop = renderShop(stage.images.alsoSigned.tag, { replicas: 2 })
      expect(await flux.release([...shop, labelled])).toMatchObject(APPLIED)
      const stored = `/apis/${labelled.apiVersion}/validatingwebhookconfigurations/labelled`
      expect(JSON.parse(await stage.plane.api('GET', stored)).metadata.labels).toMatchObject({
        'app.kubernetes.io/managed-by': 'Helm',
      })
    })

    test("our chart gets the project's files unchanged, also past Flux's substitution", async () => {
      const { world } = story
      const { workspace, stage } = world
      const [compare, ...checks] = readBlocks(...SECTION, 'sh')
      const [kustomization, release = ''] = readBlocks(...SECTION, 'yaml')
      const { version } = parse(readFileSync(`${CHART}/Chart.yaml`, 'utf8'))
      const original = world.read(POLICY)
      const generate = () => world.follow('countersign chart-values > deploy/project-values.yaml')
      const commit = () =>
        flux.commit('countersign', 'deploy', { postBuild: { substitute: { CLUSTER: 'prod-eu' } } })
      async function readTexts(): Promise<string[]> {
        const list = await stage.plane.api('GET', '/api/v1/namespaces/countersign/configmaps')
        return JSON.parse(list).items.flatMap(({ data = {} }) => Object.values(data))
      }

      await stage.namespace(RELEASE.namespace)
      await flux.publish({ ...RELEASE, kind: 'HelmChart' }, CHART, version)
      workspace.write('deploy/kustomization.yaml', kustomization)
      const [repository, tag] = stage.images.signed.tag.split(/:(?=\w+$)/)
      // The webhooks of this cluster do not leave out the chart's namespace, so it has to be checked.
      const namespace = { breakGlass: false }
      workspace.write('deploy/values.yaml', { image: { repository, tag }, namespace })
      workspace.write('deploy/release.yaml', {
        apiVersion: 'helm.toolkit.fluxcd.io/v2',
        kind: RELEASE.kind,
        metadata: { name: RELEASE.name },
        spec: {
          interval: '10m',
          chartRef: { kind: 'HelmChart', name: RELEASE.name },
          ...WITHOUT_WAITING,
          ...parse(release).spec,
        },
      })
      await generate()
      await world.follow(compare)
      expect(await commit()).toMatchObject(APPLIED)
      expect(await flux.apps.wait(RELEASE)).toMatchObject(APPLIED)
      expect(await readTexts()).toEqual(
        expect.arrayContaining([original, world.read('countersign.yaml')]),
      )
      await world.follow(checks.join(''))

      workspace.write(POLICY, `# \${CLUSTER} $$ \${\n${original}`)
      expect(await stage.project.shell(compare)).toMatchObject({ code: 1 })
      await generate()
      expect(await commit()).toMatchObject(APPLIED)
      await expect.poll(readTexts).toContain(world.read(POLICY))
      workspace.write(POLICY, original)
    })
  },
})
