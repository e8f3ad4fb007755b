import { expect, test } from 'vitest'
import { testVariants } from '#test/runner/variants.ts'
import { imagesOf, workload } from './parts/objects.ts'
import { describeCluster, images, installed, ns, stage } from './parts/suite.ts'
import { SERVER_VERSION } from './parts/version.ts'

/** The last request of a simulation of what `kubectl get` prints, run in the project's folder. */
async function simulated(manifest: object) {
  const kinds = 'mutatingwebhookconfigurations,validatingwebhookconfigurations,namespaces'
  stage.workspace.write('manifest.json', manifest)
  const { code, stdout, stderr } = await stage.project.shell(
    `kubectl get ${kinds} -o yaml | countersign simulate -f manifest.json -n ${ns.name} --kubernetes ${SERVER_VERSION} --call-host 127.0.0.1 - -o json`,
  )
  expect(stderr).toBe('')
  return { code, ...JSON.parse(stdout).requests.at(-1) }
}

describeCluster('simulate with the dump of a cluster', () => {
  installed()

  test('predicts the image that the Pod of a Deployment gets', async () => {
    const deployment = workload('Deployment', images.signed.tag)
    const { code, object } = await simulated(deployment)
    expect([code, object.kind]).toEqual([0, 'Pod'])
    await ns.create(deployment)
    await expect.poll(() => ns.images('Pod')).toEqual(imagesOf(object))
  })

  testVariants<[string, () => object, RegExp]>(
    [
      ['a patch that does not apply', () => ({ op: 'remove', path: '/spec/none' }), /^neighbour/],
      [
        'an unsigned sidecar',
        () => ({
          op: 'add',
          path: '/spec/containers/-',
          value: { name: 'side', image: images.unsigned.tag },
        }),
        /countersign/,
      ],
    ],
    (_, at) => at === 1,
  )('finds why a Deployment has no Pods: %s', async (_, operation, culprit) => {
    await stage.neighbours.mutatePods(ns.name, (pod) =>
      imagesOf(pod).length > 1 ? [] : [operation()],
    )
    const deployment = workload('Deployment', images.signed.tag)
    await ns.create(deployment)
    const { code, status, steps, refusedAt } = await simulated(deployment)
    expect(code).toBe(1)
    expect(steps[refusedAt].name).toMatch(culprit)
    await expect.poll(() => ns.events()).toContain(`Error creating: ${status.message}`)
  })
})
