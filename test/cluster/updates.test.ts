import { readFileSync } from 'node:fs'
import path from 'node:path'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { valueAt } from '#shared/json/fields.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { scale } from '#test/runner/random.ts'
import { testVariants } from '#test/runner/variants.ts'
import { imagesOf, type KubeObject, ownedBy, pod, workload } from './parts/objects.ts'
import { readValidatingLibrary } from './parts/passing/samples.ts'
import { DENIED } from './parts/policies.ts'
import { describeCluster, images, installed, ns, PINNING_WORKLOADS, stage } from './parts/suite.ts'
import { validatingPolicy } from './parts/validating.ts'

const CASES = process.env.COUNTERSIGN_CASES ?? ''

const deployment = (image: string) => workload('Deployment', image)
const template = (spec: object) => JSON.stringify({ spec: { template: { spec } } })

/** The ways to bring an image into a Deployment: a line for kubectl, and its input. */
const WAYS: Record<string, (image: string) => [string, object?]> = {
  'set image': (image) => [`set image deployment/web app=${image}`],
  replace: (image) => ns.toReplacement(deployment(image)),
  apply: (image) => ['apply -f -', deployment(image)],
  'server-side apply': (image) => ['apply --server-side --force-conflicts -f -', deployment(image)],
  'a merge patch': (image) => [
    `patch deployment/web --type=merge -p ${template({ containers: [{ name: 'app', image }] })}`,
  ],
  'a JSON patch': (value) => [
    `patch deployment/web --type=json -p ${JSON.stringify([{ op: 'replace', path: '/spec/template/spec/containers/0/image', value }])}`,
  ],
  'a new container': (image) => [
    `patch deployment/web -p ${template({ containers: [{ name: 'more', image }] })}`,
  ],
  'a new init container': (image) => [
    `patch deployment/web -p ${template({ initContainers: [{ name: 'init', image }] })}`,
  ],
}

/** Of a kind that the cluster does not have, so that the garbage collector leaves alone what it owns. */
const MADE_UP = ownedBy({
  apiVersion: 'example.com/v1',
  kind: 'Nobody',
  metadata: { name: 'nobody', uid: '1' },
  spec: {},
})

const old = (object: KubeObject) => stage.beforeWebhooks(() => ns.create(object))

describeCluster('updates', () => {
  describe('by kubectl debug', () => {
    // This API server refuses `privileged` by itself, so a capability is the privilege here.
    const PRIVILEGED = 'is privileged'
    const unprivileged = (name: string, resources: string[]) =>
      validatingPolicy(
        { name },
        [
          '(object.spec.containers + object.spec.?ephemeralContainers.orValue([])).all(c, !("NET_ADMIN" in c.?securityContext.capabilities.add.orValue([])))',
          PRIVILEGED,
        ],
        {},
        { resources },
      )

    // The first two policies name only pods.
    installed(() => ({
      policies: [
        stage.policy('signed'),
        unprivileged('implied', ['pods']),
        unprivileged('written', ['pods', 'pods/ephemeralcontainers']),
      ],
    }))

    const privileged = () => ({
      containers: [
        {
          name: 'app',
          image: images.signed.tag,
          securityContext: { capabilities: { add: ['NET_ADMIN'] } },
        },
      ],
    })

    test('a privileged container is denied, and so is a Deployment with one', async () => {
      await ns.create(pod(images.signed.tag))
      expect(
        await ns.refusal(`debug web --profile=netadmin --image=${images.signed.tag}`),
      ).toContain(`Policy implied failed: ${PRIVILEGED}`)
      const bad = deployment(images.signed.tag)
      Object.assign(bad.spec.template!, { spec: privileged() })
      expect(await ns.refuseCreation(bad)).toContain(`Policy written failed: ${PRIVILEGED}`)
    })

    test('a privileged Pod neither stops nor excuses a debug container', FULL_ONLY, async () => {
      const debug = `debug web --image=${images.signed.tag} --profile=`
      await old({ ...pod(images.signed.tag), spec: privileged() })
      await ns.kubectl(`${debug}general`)
      expect(await ns.refusal(`${debug}netadmin`)).toContain(PRIVILEGED)
    })

    testVariants([
      ['an ephemeral container', 'debug web', {}],
      ['an ephemeral container of an owned Pod', 'debug web', MADE_UP],
      ['a copy of the Pod', 'debug web --copy-to=copy', {}],
    ])('the image of %s is judged and pinned', async (_, line, metadata) => {
      await ns.create(pod(images.signed.tag, metadata))
      expect(
        await ns.refusal(`${line} --profile=general --image=${images.unsigned.tag}`),
      ).toContain(DENIED)
      await ns.kubectl(`${line} --profile=general --image=${images.alsoSigned.tag}`)
      expect(await ns.images('Pod')).toContain(images.alsoSigned.pinned)
    })

    test('only the added container is verified', FULL_ONLY, async () => {
      const debug = 'debug web --profile=general --image='
      await old(pod(images.unsigned.tag))
      await stage.beforeWebhooks(() => ns.kubectl(`${debug}${images.alsoUnsigned.tag}`))
      await ns.kubectl(`${debug}${images.signed.tag}`)
      expect(await ns.refusal(`${debug}${images.alsoUnsigned.tag}`)).toContain(DENIED)
      expect(await ns.images('Pod')).toEqual([
        images.unsigned.tag,
        images.alsoUnsigned.tag,
        images.signed.pinned,
      ])
    })

    test('the unsigned image of an old Pod does not run a second time', FULL_ONLY, async () => {
      await old(pod(images.unsigned.pinned))
      expect(
        await ns.refusal(`debug web --profile=general --image=${images.unsigned.pinned}`),
      ).toContain(DENIED)
    })
  })

  // CI counts a skipped test as a failure, and says by itself that it has no public cases.
  if (CASES !== '')
    test("by kubectl debug under all of Kyverno's library", FULL_ONLY, async () => {
      const { workspace, registry, functions } = stage
      // One policy of the library allows only this name, and another reads the cluster.
      const shell = await registry.push('myknownimage', { key: 'team' })
      const kubeconfig = parse(readFileSync(path.join(workspace.folder, '.kube/config'), 'utf8'))
      const api = {
        server: kubeconfig.clusters[0].cluster.server,
        tokenEnv: 'API_TOKEN',
        caFile: 'ca.pem',
      }
      functions.env.API_TOKEN = (await ns.kubectl('create token default')).stdout.trim()
      await old(pod(images.unsigned.tag))
      const policies = [stage.policy('signed'), ...readValidatingLibrary(CASES).flat()]
      const refuse = async (flags: string) => {
        const refusal = await ns.refusal(`debug web --image=${shell.tag} ${flags}`)
        return [...refusal.matchAll(/Policy (\S+) (?:failed|error)/g)].map(([, name]) => name)
      }
      workspace.write(
        'read-only.json',
        JSON.stringify({ securityContext: { readOnlyRootFilesystem: true } }),
      )
      const restricted = `--profile=restricted --custom=${path.join(workspace.folder, 'read-only.json')}`

      // One policy forbids every debug container, and one wants a field that no profile sets.
      const FORBIDS = 'block-ephemeral-containers'
      await stage.install({ policies, cluster: { api } })
      expect(await refuse('--profile=restricted')).toEqual([FORBIDS, 'require-ro-rootfs'])
      expect(await refuse('--profile=netadmin')).toContain('disallow-capabilities')

      await stage.install({
        policies: policies.filter((each) => valueAt(each, 'metadata', 'name') !== FORBIDS),
        cluster: { api },
      })
      await ns.kubectl(`debug web --image=${shell.tag} ${restricted}`)
      expect(await ns.images('Pod')).toEqual([images.unsigned.tag, shell.pinned])
    })

  describe('of a Deployment', () => {
    installed(() => PINNING_WORKLOADS)

    testVariants(Object.entries(WAYS))(
      'an image that comes by %s is judged and pinned',
      async (_, way) => {
        await ns.kubectl('apply -f -', deployment(images.signed.tag))
        expect(await ns.refusal(...way(images.unsigned.tag))).toContain(DENIED)
        await ns.kubectl(...way(images.alsoSigned.tag))
        expect(await ns.images('Deployment')).toContain(images.alsoSigned.pinned)
      },
    )
  })

  describe('of what was in breach before', () => {
    installed()

    testVariants([
      ['another unsigned image', 'set image', () => images.alsoUnsigned.tag],
      ['a digest for its tag', 'set image', () => images.unsigned.pinned],
      ['its image in a second container', 'a new container', () => images.unsigned.tag],
      ['a signed image beside the unsigned one', 'a new container', () => images.signed.tag],
    ])('%s is denied', async (_, way, image) => {
      await old(deployment(images.unsigned.tag))
      expect(await ns.refusal(...WAYS[way]!(image()))).toContain(DENIED)
    })

    test('a Pod is fixed with a signed image, and cannot go back', async () => {
      await old(pod(images.unsigned.tag))
      await ns.kubectl(`set image pod/web app=${images.signed.tag}`)
      expect(await ns.refusal(`set image pod/web app=${images.unsigned.tag}`)).toContain(DENIED)
      expect(await ns.images('Pod')).toEqual([images.signed.pinned])
    })

    test('a ReplicaSet that is scaled up gets no further Pod', FULL_ONLY, async () => {
      await old(workload('ReplicaSet', images.unsigned.tag, {}, { replicas: 0 }))
      await ns.kubectl('scale replicaset/web --replicas=1')
      await expect.poll(() => ns.events()).toContain(DENIED)
      expect(await ns.list('Pod')).toEqual([])
    })
  })

  describe('let no unsigned image run', () => {
    installed()

    test('in a Pod with a made-up owner', async () => {
      expect(await ns.refuseCreation(pod(images.unsigned.tag, MADE_UP))).toContain(DENIED)
      await ns.create(pod(images.signed.tag, MADE_UP))
      expect(await ns.refusal(`set image pod/web app=${images.unsigned.pinned}`)).toContain(DENIED)
    })

    testVariants(['Deployment', 'ReplicaSet', 'StatefulSet', 'DaemonSet', 'Job'] as const)(
      'in a %s with a made-up owner',
      async (kind) => {
        await ns.create(workload(kind, images.unsigned.tag, MADE_UP))
        await expect.poll(() => ns.events()).toContain(DENIED)
        expect(await ns.list('Pod')).toEqual([])
      },
    )

    test('when an owner is there for one update and gone with the next', FULL_ONLY, async () => {
      await ns.create(workload('ReplicaSet', images.signed.tag, {}, { replicas: 0 }))
      const owned = workload('ReplicaSet', images.unsigned.pinned, MADE_UP, { replicas: 0 })
      await ns.kubectl(...ns.toReplacement(owned))
      await ns.kubectl(...ns.toReplacement(workload('ReplicaSet', images.unsigned.pinned)))
      await expect.poll(() => ns.events()).toContain(DENIED)
      expect(await ns.list('Pod')).toEqual([])
    })

    test('in a Pod that is being deleted', FULL_ONLY, async () => {
      await ns.create(pod(images.signed.tag, { finalizers: ['example.com/hold'] }))
      await ns.kubectl('delete pod/web --wait=false')
      expect(await ns.refusal(`set image pod/web app=${images.unsigned.tag}`)).toContain(DENIED)
    })

    test('in whatever order images, owners and annotations of a Pod are changed', async () => {
      const { api } = stage.plane
      const donor = await ns.create(pod(images.alsoSigned.tag))
      const step = fc.record({
        image: fc.constantFrom(...Object.values(images)),
        form: fc.constantFrom('tag', 'pinned'),
        metadata: fc.constantFrom<object>(
          {},
          MADE_UP,
          { ownerReferences: null },
          { annotations: null },
          { annotations: donor.metadata.annotations },
        ),
      })
      const signed = [images.signed.pinned, images.alsoSigned.pinned]
      const property = fc.property(
        fc.array(step, { minLength: 2, maxLength: 6 }),
        async (steps) => {
          let stored: KubeObject = JSON.parse(
            await api('POST', ns.pathOf('Pod'), pod(images.signed.tag, { generateName: 'web-' })),
          )
          for (const { image, form, metadata } of steps) {
            const { name } = stored.metadata
            const containers = [{ ...stored.spec.containers?.[0], image: image[form] }]
            const answer = await api('PATCH', `${ns.pathOf('Pod')}/${name}`, {
              metadata,
              spec: { containers },
            }).catch(String)
            stored = await ns.get('Pod', name)
            expect(signed).toContain(imagesOf(stored)[0])
            if (form === 'pinned')
              expect(answer.includes('denied the request')).toBe(!signed.includes(image.pinned))
          }
        },
      )
      await fc.assert(property, { numRuns: scale(5) })
    })
  })
})
