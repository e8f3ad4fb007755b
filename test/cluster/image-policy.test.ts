import path from 'node:path'
import { expect, test } from 'vitest'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { readBreakGlassCommand, readBreakGlassException } from './parts/guide.ts'
import { pod, workload } from './parts/objects.ts'
import type { Outside } from './parts/outside.ts'
import { matching, UNSIGNED } from './parts/policies.ts'
import { describeCluster, images, ns, stage } from './parts/suite.ts'
import { succeeded } from './parts/workspace.ts'

const DENIED = `image policy webhook backend denied one or more images: Policy signed failed: ${UNSIGNED}`

/** Deploys the functions and writes the files that the API server is started with. */
async function prepare({ project, policy, workspace }: Outside): Promise<string[]> {
  const folder = path.join(workspace.folder, 'server')
  project.write({
    policies: [
      policy('signed', { matchConstraints: matching(['pods', 'pods/ephemeralcontainers']) }),
      readBreakGlassException(),
    ],
    cluster: { imageReview: true },
  })
  await project.deploy()
  await project.webhooks(`--flavour image-policy --out ${folder} --server-folder ${folder}`)
  return [
    '--enable-admission-plugins=ImagePolicyWebhook',
    `--admission-control-config-file=${folder}/admission-configuration.yaml`,
  ]
}

function scenarios(): void {
  test('a Pod is admitted with a signed image only', async () => {
    expect(await ns.refusal('create -f -', pod(images.unsigned.pinned))).toContain(DENIED)
    await expect.poll(() => ns.audited()).toMatch(/\/image-policy-warnings=/)
    const [warnings] = /(?<=image-policy-warnings=).*/.exec(ns.audited()) ?? []
    expect(warnings).toContain(ADMISSION_SAYS.whose('team', images.unsigned.pinned))
    await ns.create(pod(images.signed.pinned))
  })

  test('a tag is refused, since nobody pins it', async () => {
    expect(await ns.refusal('create -f -', pod(images.signed.tag))).toContain(
      'does not have a digest',
    )
  })

  test('an unsigned init container is denied', async () => {
    const initContainers = [{ name: 'init', image: images.unsigned.pinned }]
    expect(
      await ns.refusal('create -f -', pod(images.signed.pinned, {}, { initContainers })),
    ).toContain(DENIED)
  })

  test.each([
    ['an update', 'set image pod/web app='],
    ['an ephemeral container', 'debug web --profile=general --image='],
  ])('the image of %s is judged', async (_, line) => {
    await ns.create(pod(images.signed.pinned))
    expect(await ns.refusal(`${line}${images.unsigned.pinned}`)).toContain(DENIED)
    await ns.kubectl(`${line}${images.alsoSigned.pinned}`)
  })

  test('an unsigned Deployment gets no Pod, and its events say why', async () => {
    await ns.create(workload('Deployment', images.unsigned.pinned))
    await expect.poll(() => ns.events()).toContain(DENIED)
    expect(await ns.list('Pod')).toEqual([])
  })

  test("the runbook's annotation lets a Pod in without the registry, and only in its namespace", async () => {
    const shop = await stage.namespace('shop')
    const command = readBreakGlassCommand(images.unsigned.pinned)
    const refusalOf = async (script: string) => (await stage.project.shell(script)).stderr
    expect(await refusalOf(command.replace(/--annotations.*/, ''))).toContain(DENIED)
    expect(await refusalOf(command.replace('INC-1234', ''))).toContain(DENIED)
    expect(await refusalOf(command.replace('--namespace shop', `-n ${ns.name}`))).toContain(DENIED)
    succeeded(await stage.registry.while('down', () => stage.project.shell(command)))
    await expect.poll(() => shop.audited()).toContain('image-policy-exceptions')
  })

  test('while the function is down, only what the API server has an answer for gets in', async () => {
    await ns.create(pod(images.signed.pinned, { name: 'first' }))
    await stage.functions.while({ 'image-review': 'down' }, async () => {
      expect(await ns.refusal('create -f -', pod(images.alsoSigned.pinned))).toMatch(
        /is forbidden: Post .*image-review/,
      )
      await ns.create(pod(images.signed.pinned))
    })
  })
}

describeCluster('ImagePolicyWebhook', scenarios, prepare)
