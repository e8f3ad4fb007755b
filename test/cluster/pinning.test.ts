import { describe, expect, test } from 'vitest'
import { NOT_ROOT } from '#test/fakes/multi-arch.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { describeVariants, testVariants } from '#test/runner/variants.ts'
import { ADMISSION_SAYS, PINNING_SAYS } from '#test/sentences/admission.ts'
import {
  keepHotfix,
  releaseTwoBuilds,
  removeDigestUnnamed,
  restartAndEdit,
  restartUnsigned,
  rollBackDigest,
  undoDigest,
} from './parts/moving-tags.ts'
import { type KubeObject, type Workload, workload } from './parts/objects.ts'
import { DEFAULT_DENY, DENIED, exception, matching, UNSIGNED } from './parts/policies.ts'
import { describeCluster, images, installed, ns, PINNING_WORKLOADS, stage } from './parts/suite.ts'

const WITH_VOLUMES = {
  images: [
    {
      name: 'volumes',
      expression:
        'object.spec.?volumes.orValue([]).filter(v, has(v.image)).map(v, v.image.reference)',
    },
  ],
  validations: [
    {
      expression:
        '(images.containers + images.volumes).all(i, verifyImageSignatures(i, [attestors.team]) > 0)',
      message: UNSIGNED,
    },
  ],
}

/** A workload whose container is signed and pinned, and that mounts an image. */
function mounting(kind: Workload, reference: string): KubeObject {
  const object = workload(kind, images.signed.pinned)
  podSpecOf(object).volumes = [
    { name: 'data', image: { reference } },
    { name: 'scratch', emptyDir: {} },
  ]
  return object
}

function podSpecOf({ spec }: KubeObject) {
  return spec.template?.spec ?? spec
}

describeCluster('pinning', () => {
  describeVariants([
    { name: 'creations and updates', operations: ['CREATE', 'UPDATE'] },
    { name: 'creations alone', operations: ['CREATE'] },
  ])('under a policy about image volumes in $name', ({ operations }) => {
    installed(() => ({
      policies: [
        stage.policy('signed', {
          ...WITH_VOLUMES,
          matchConstraints: matching(['pods'], operations),
        }),
      ],
      ...PINNING_WORKLOADS,
    }))

    testVariants(['Pod', 'Job', 'Deployment'] as const)(
      'the volume of a %s is pinned, and its manifest applies again without a diff',
      async (kind) => {
        const manifest = mounting(kind, images.alsoSigned.tag)
        await ns.kubectl('apply -f -', manifest)
        await expect.poll(() => ns.list('Pod')).toHaveLength(1)
        await ns.atRest()
        expect(await ns.attempt('diff -f -', manifest)).toMatchObject({ code: 0, stdout: '' })
        await ns.kubectl('apply -f -', manifest)
        expect(podSpecOf(await ns.get(kind)).volumes).toContainEqual({
          name: 'data',
          image: expect.objectContaining({ reference: images.alsoSigned.pinned }),
        })
      },
    )

    test('an unsigned volume is denied', async () => {
      expect(await ns.refuseCreation(mounting('Pod', images.unsigned.tag))).toContain(DENIED)
    })
  })

  describe('with policies that have no extractor', FULL_ONLY, () => {
    const verifying = (lists: string) => ({
      matchImageReferences: [{ glob: images.signed.tag }, { glob: images.alsoSigned.tag }],
      validations: [
        { expression: `(${lists}).all(i, verifyImageSignatures(i, [attestors.team]) > 0)` },
      ],
    })

    test('a signed volume is pinned, and default deny refuses a stranger', async () => {
      const signer = stage.policy('signed', verifying('images.containers + images.imageVolumes'))
      await stage.install({ policies: [signer, DEFAULT_DENY] })
      await ns.create(mounting('Deployment', images.alsoSigned.tag))
      await expect.poll(() => ns.list('Pod')).toHaveLength(1)
      const [pod] = await ns.list('Pod')
      expect(pod?.spec).toHaveProperty('volumes.0.image.reference', images.alsoSigned.pinned)
      for (const kind of ['Pod', 'Job'] as const) {
        const denial = await ns.refuseCreation(mounting(kind, images.unsigned.tag))
        expect(denial).toContain('Policy default-deny failed')
      }
    })

    test("a rule about an image's config holds for the platforms that the Pod can get", async () => {
      const { pinned } = await stage.registry.pushIndex(ns.name, [
        'linux/amd64',
        'linux/arm64 root',
      ])
      const rule = stage.policy('not-root', {
        validations: [{ expression: `images.containers.all(i, ${NOT_ROOT})` }],
        validationConfigurations: { required: false },
      })
      await stage.install({ policies: [rule] })
      const on = (architecture?: string) => {
        const nodeSelector = architecture && { 'kubernetes.io/arch': architecture }
        return workload('Pod', pinned, {}, { nodeSelector })
      }
      for (const architecture of [undefined, 'arm64'])
        expect(await ns.refuseCreation(on(architecture))).toContain('(platform "linux/arm64")')
      await ns.create(on('amd64'))
    })
  })

  describe('with an exception by tag', FULL_ONLY, () => {
    installed(() => ({
      policies: [
        stage.policy('signed'),
        exception('vendor', { images: [`${stage.registry.host}/vendor/*:1`] }),
      ],
      ...PINNING_WORKLOADS,
    }))

    test('a Deployment keeps the tag, and makes Pods after the vendor has pushed it again', async () => {
      const first = await stage.registry.push('vendor/db')
      await ns.create(workload('Deployment', first.tag, {}, { replicas: 0 }))
      await stage.registry.push('vendor/db')
      await ns.kubectl('scale deployment/web --replicas=1')
      await expect.poll(() => ns.images('Pod')).toEqual([first.tag])
      expect(await ns.images('Deployment')).toEqual([first.tag])
    })

    test('applying the manifest again drops an old pin', async () => {
      const { tag, pinned } = await stage.registry.push('vendor/cache')
      await ns.kubectl('apply -f -', workload('Deployment', pinned))
      await ns.kubectl('apply -f -', workload('Deployment', tag))
      expect(await ns.images('Deployment')).toEqual([tag])
    })
  })

  describe('with pin: workloads', () => {
    // These tests push one tag again within the seconds for which its digest is remembered.
    installed(() => ({ ...PINNING_WORKLOADS, registries: { tagCacheSeconds: 0 } }))

    test('kubectl warns of a tag that has moved, and of a digest that is gone', async () => {
      const first = await stage.registry.push(ns.name, { key: 'team' })
      const apply = async () =>
        (await ns.kubectl('apply -f -', workload('Deployment', first.tag))).stderr
      await apply()
      expect(await apply()).toBe('')
      const second = await stage.registry.push(ns.name, { key: 'team' })
      await expect.poll(apply).toContain(`Warning: ${PINNING_SAYS.moved(first.tag)}`)
      await stage.registry.remove(first)
      await expect.poll(apply).toContain(PINNING_SAYS.digestGone)
      await expect.poll(apply).toContain(second.pinned.slice(second.tag.length))
      expect(await stage.registry.while('silent', apply)).toBe('')
      expect(await ns.images('Deployment')).toEqual([first.pinned])
    })

    describe.each([
      { name: 'Helm 4', program: 'helm' },
      { name: 'Helm 3', program: 'helm3' },
    ])('with $name', FULL_ONLY, ({ program }) => {
      test('a rollback drops the digest that the release had supplied', () =>
        rollBackDigest(program))
      test('a release that runs two builds of a tag is named as that', () =>
        releaseTwoBuilds(program))
    })

    test(
      'kubectl warns of the old image after a restart, and after a change of only the tag',
      FULL_ONLY,
      restartAndEdit,
    )
    test('a digest from kubectl set image survives every server-side apply', keepHotfix)
    test(
      'a client that names no field manager can remove its own digest',
      FULL_ONLY,
      removeDigestUnnamed,
    )

    test('a restored ReplicaSet without replicas gets in, and its Pods do not', async () => {
      const restored = workload('ReplicaSet', images.unsigned.tag, {}, { replicas: 0 })
      expect((await ns.kubectl('create -f -', restored)).stderr).toContain(
        ADMISSION_SAYS.noReplicas,
      )
      expect(ns.patched()).toEqual([])
      await ns.kubectl('scale replicaset/web --replicas=1')
      await expect.poll(() => ns.events()).toContain(DENIED)
      expect(await ns.list('Pod')).toEqual([])
    })
  })

  describe.each([
    { name: 'pin: pods', cluster: { pin: 'pods' } },
    { name: 'mode: audit', cluster: { mode: 'audit', pin: 'workloads' } },
  ] as const)('with $name', FULL_ONLY, ({ cluster }) => {
    test('a digest that Countersign has added stays, so that switching restarts nothing', async () => {
      const policies = [stage.policy('signed')]
      const apply = () => ns.kubectl('apply -f -', workload('Deployment', images.signed.tag))
      await stage.install({ policies, ...PINNING_WORKLOADS })
      await apply()
      await stage.install({ policies, cluster })
      await apply()
      expect(await ns.images('Deployment')).toEqual([images.signed.pinned])
    })
  })

  describe('in audit mode', FULL_ONLY, () => {
    installed(() => ({ cluster: { mode: 'audit', pin: 'workloads' } }))

    test('a Deployment is stored as it was written, and has no diff', async () => {
      const manifest = workload('Deployment', images.signed.tag)
      expect((await ns.kubectl('apply -f -', manifest)).stderr).toBe('')
      await expect.poll(() => ns.images('Pod')).toEqual([images.signed.tag])
      await ns.atRest()
      expect(await ns.images('Deployment')).toEqual([images.signed.tag])
      expect(await ns.attempt('diff -f -', manifest)).toMatchObject({ code: 0, stdout: '' })
    })

    test('a Deployment with an unsigned tag is told so itself', async () => {
      const { code, stderr } = await ns.attempt(
        'create -f -',
        workload('Deployment', images.unsigned.tag),
      )
      expect(stderr).toContain(UNSIGNED)
      expect(code).toBe(0)
    })
  })

  describe('with pin: pods and a moving tag', FULL_ONLY, () => {
    installed(() => ({ cluster: { pin: 'pods' }, registries: { tagCacheSeconds: 0 } }))

    test('a restart onto an unsigned build is denied, and deletes no Pod', restartUnsigned)
    test.each(['Deployment', 'StatefulSet'] as const)(
      'kubectl rollout undo takes the digest of kubectl set image out of a %s',
      undoDigest,
    )
  })

  describe('on trial', FULL_ONLY, () => {
    installed(() => ({
      policies: [stage.policy('signed', { validationActions: ['Audit'] })],
      ...PINNING_WORKLOADS,
    }))

    test('a Deployment and its Pod keep their tag', async () => {
      const { tag } = images.signed
      expect((await ns.kubectl('create -f -', workload('Deployment', tag))).stderr).toBe('')
      await expect.poll(() => ns.images('Pod')).toEqual([tag])
      expect(await ns.images('Deployment')).toEqual([tag])
    })
  })
})
