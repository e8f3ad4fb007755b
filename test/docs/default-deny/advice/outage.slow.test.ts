import { expect, test } from 'vitest'
import { podWith } from '#test/fakes/world.ts'
import { deploy, toDeployment, toPod } from '../cluster.ts'
import { CONFIG, DEFAULT_DENY, type Project, SIGNER, startProjects } from '../project.ts'
import { exempt } from './follow.ts'

const { world, images, createProject, stopRegistry } = await startProjects()
const { signed, vendor, unsigned, stranger } = images
const ADVICE = /^503 .*try again later.* as it is written, and (.*) in its policyRefs$/
const BOTH = 'default-deny and signed-images'
const asWritten = () => undefined

test.each<[string, (project: Project) => void, written: string[], policies: string]>([
  ['a tag', asWritten, [signed.tagged], BOTH],
  ['a digest', asWritten, [signed.pinned], BOTH],
  [
    'the images of two signers',
    asWritten,
    [signed.tagged, vendor.pinned],
    `${BOTH} and signed-vendor-db`,
  ],
  ...[signed.tagged, signed.pinned].map(
    (image, at) =>
      [
        `a ${at === 0 ? 'tag' : 'digest'} whose signer has a webhook of its own`,
        (project: Project) =>
          project.set(SIGNER, 'spec.webhookConfiguration', { timeoutSeconds: 20 }),
        [image],
        BOTH,
      ] satisfies [string, unknown, string[], string],
  ),
  [
    'a tag in a project that pins workloads',
    (project) => project.set(CONFIG, 'clusters.0.pin', 'workloads'),
    [signed.tagged],
    BOTH,
  ],
  [
    'a tag that default deny pins',
    (project) => project.set(DEFAULT_DENY, 'spec.validationConfigurations', { required: true }),
    [signed.tagged],
    BOTH,
  ],
  [
    'a tag that is exempt from its signer already',
    (project) => exempt(project, 'first', ['signed-images'], { images: [signed.tagged] }),
    [signed.tagged],
    'default-deny',
  ],
  [
    'a digest whose tag is exempt from both policies',
    (project) => exempt(project, 'first', BOTH.split(' and '), { images: [signed.tagged] }),
    [signed.pinned],
    BOTH,
  ],
])('in an outage, the advised exception admits %s', async (_, arrange, written, policies) => {
  const project = createProject()
  arrange(project)
  stopRegistry()
  const objects = [podWith(written), toDeployment(written[0]!)]
  const denial = await (await deploy(project)).send(objects[0]!)
  expect(ADVICE.exec(denial)?.[1], denial).toBe(policies)

  exempt(project, 'advised', policies.split(' and '), { images: written })
  const { send } = await deploy(project)
  for (const object of objects) expect(await send(object)).toBe('admitted')
  for (const object of [toPod(unsigned.tagged), toPod(stranger.tagged), toPod(written[0]!, 'lab')])
    expect(await send(object)).toContain('denied the request')
})

test.each([signed.tagged, signed.pinned])(
  "a Deployment's denial has the advice too",
  async (image) => {
    stopRegistry()
    const denial = await (await deploy(createProject())).send(toDeployment(image))
    expect(ADVICE.exec(denial)?.[1], denial).toBe(BOTH)
  },
)

test.each([
  ['a stranger beside a signed image', [signed.tagged, stranger.tagged], stopRegistry],
  ['a tag that does not exist', [`${world.registry.host}/shop/web:none`], asWritten],
])('the denial of %s is no outage, and advises no such exception', async (_, written, arrange) => {
  arrange()
  const denial = await (await deploy(createProject())).send(podWith(written))
  expect(denial).toMatch(/^403 /)
  expect(denial).not.toContain('unverified')
})
