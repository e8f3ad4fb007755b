import { describe, expect, test } from 'vitest'
import { withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { callFor, requestFor, said } from '#test/fakes/world.ts'
import {
  aboutPods,
  exception,
  labelled,
  signed,
  unsigned,
  useSignedImages,
  world,
  write,
} from './updates/setup.ts'

useSignedImages()

const AUTOGEN =
  '  autogen: { podControllers: { controllers: [deployments, jobsets.v1alpha2.jobset.x-k8s.io] } }'
const policy = (operations = 'CREATE, UPDATE') => aboutPods({ spec: AUTOGEN, operations })

const template = (image: string, metadata: JsonObject = {}) => ({
  metadata,
  spec: { containers: [{ name: 'a', image }] },
})

function jobSet(...templates: JsonObject[]): JsonObject {
  return {
    apiVersion: 'jobset.x-k8s.io/v1alpha2',
    kind: 'JobSet',
    metadata: { name: 'train', namespace: 'shop' },
    spec: { replicatedJobs: templates.map((each) => ({ template: { spec: { template: each } } })) },
  }
}

const nameless = (image: string) => ({ spec: { containers: [{ image }] } })
const byReference = (spec: JsonObject = {}) => ({
  ...jobSet(),
  spec: { workloadRef: { kind: 'Deployment', name: 'web' }, ...spec },
})

const NO_TEMPLATE = 'no pod template found in jobset.x-k8s.io/v1alpha2/JobSet for'
const SECOND = '(pod template at spec.replicatedJobs[1].template.spec.template)'

describe('an image policy with autogen for a custom workload', () => {
  test.each([
    {
      name: 'signed images are admitted',
      object: () => jobSet(template(signed.pinned), template(signed.pinned)),
      says: 'admitted',
    },
    {
      name: 'an unsigned image is denied, with the path of its template',
      object: () => jobSet(template(signed.pinned), template(unsigned.pinned)),
      says: `every image must be signed ${SECOND}`,
    },
    ...(['signed', 'unsigned'] as const).map((image) => ({
      name: `with countersign.dev/pin: pods, the tag of the ${image} image is verified as it is`,
      object: () =>
        withMetadata(jobSet(template({ signed, unsigned }[image].tagged)), {
          annotations: { 'countersign.dev/pin': 'pods' },
        }),
      says: image === 'signed' ? 'admitted' : 'be signed',
    })),
    {
      name: 'a tag is not pinned, so verifyDigest denies it',
      object: () => jobSet(template(signed.pinned), template(signed.tagged)),
      says: `does not have a digest ${SECOND}; the image is in container a`,
    },
    {
      name: 'a template in the status is not judged',
      object: () => ({ ...jobSet(template(signed.pinned)), status: template(unsigned.pinned) }),
      says: 'admitted',
    },
    { name: 'a workload without a template is admitted', object: byReference, says: 'admitted' },
    {
      name: 'so is one with an empty template, and with images in its metadata and status',
      object: () => ({
        ...withMetadata(byReference({ template: { spec: { containers: [] } } }), {
          labels: { image: 'web' },
        }),
        status: template(unsigned.pinned),
      }),
      says: 'admitted',
    },
    {
      name: 'so is one whose selector and Pod annotations have "image" in a key',
      object: () =>
        byReference({
          selector: { matchLabels: { 'images.example.com/app': 'web' } },
          canaryMetadata: { annotations: { 'example.com/image-built': 'today' } },
        }),
      says: 'admitted',
    },
    {
      name: 'a template whose container has no name is denied',
      object: () => byReference({ template: nameless(signed.pinned) }),
      says: `${NO_TEMPLATE} spec.template.spec.containers: write a template`,
    },
    {
      name: 'a whole template does not hide such a template',
      object: () => jobSet(template(signed.pinned), nameless(unsigned.pinned)),
      says: `${NO_TEMPLATE} spec.replicatedJobs[1].template.spec.template.spec.containers[0].image`,
    },
    {
      name: 'a patch without an image is admitted beside a whole template',
      object: () => jobSet(template(signed.pinned), { containers: [{ imagePullPolicy: 'Never' }] }),
      says: 'admitted',
    },
    {
      name: 'an image without a template is denied',
      object: () => byReference({ imageName: unsigned.pinned }),
      says: `${NO_TEMPLATE} spec.imageName`,
    },
    {
      name: 'a template outside spec is denied',
      object: () => ({ ...byReference(), template: template(unsigned.pinned) }),
      says: `${NO_TEMPLATE} template.spec.containers`,
    },
    {
      name: 'too many templates are denied',
      object: () => jobSet(...Array.from({ length: 65 }, () => template(signed.pinned))),
      says: 'has 65 pod templates; the limit is 64',
    },
  ])('$name', async ({ object, says }) => {
    const result = await write(await world.engine([policy()]), object())
    expect([result.patch, result.said]).toEqual([[], expect.stringContaining(says)])
  })

  test('an image that cannot be verified is denied', async () => {
    const engine = await world.engine([policy()], { live: () => Promise.reject(new Error('down')) })
    expect((await write(engine, jobSet(template(signed.pinned)))).validated.allowed).toBe(false)
  })

  test('onMissing: deny asks for no seal, since none is written', async () => {
    const outcomes = { onMissing: 'deny', lifetimeMs: 60_000 } as const
    const engine = await world.engine([policy()], { outcomes })
    expect((await write(engine, jobSet(template(signed.pinned)))).said).toBe('admitted')
    expect((await write(engine, jobSet(template(unsigned.pinned)))).said).toContain('be signed')
  })

  test('an exception covers its own template only, and a template cannot claim a namespace', async () => {
    const engine = await world.engine([
      policy(),
      exception("object.metadata.name == 'old' || object.metadata.namespace == 'kube-system'"),
    ])
    const exempt = template(unsigned.pinned, { name: 'old' })
    const claiming = template(unsigned.pinned, { namespace: 'kube-system' })
    expect((await write(engine, jobSet(exempt, template(signed.pinned)))).said).toBe('admitted')
    expect((await write(engine, jobSet(exempt, claiming))).said).toContain(SECOND)
  })

  test('an update is judged by the templates that it changes', async () => {
    const engine = await world.engine([policy()])
    const old = jobSet(template(unsigned.pinned))
    expect((await write(engine, labelled(old), old)).said).toBe('admitted')
    const grown = jobSet(template(unsigned.pinned), template(unsigned.pinned))
    expect((await write(engine, grown, old)).said).toContain(SECOND)
  })

  const readable = () => jobSet(template(unsigned.pinned))
  const unreadable = (image = unsigned.pinned) => jobSet(nameless(image))

  test.each<[string, () => JsonObject, () => JsonObject, string]>([
    ['removes the template is admitted', readable, byReference, 'admitted'],
    ['adds a template has it verified', byReference, readable, 'must be signed'],
    ['adds an unreadable template is denied', byReference, unreadable, NO_TEMPLATE],
    ['changes its image is denied', () => unreadable(signed.pinned), unreadable, NO_TEMPLATE],
    ['leaves it as it is, is admitted', unreadable, () => labelled(unreadable()), 'admitted'],
  ])('an update that %s', async (_, old, object, says) => {
    expect((await write(await world.engine([policy()]), object(), old())).said).toContain(says)
  })

  test('a deletion is judged by the old templates', async () => {
    const engine = await world.engine([policy('DELETE')])
    const oldObject = jobSet(template(signed.pinned), template(unsigned.pinned))
    const request = requestFor(null, { operation: 'DELETE', oldObject })
    expect(said(await engine.validate(request, callFor()))).toContain(SECOND)
  })
})
