import { describe, expect, test, vi } from 'vitest'
import { readDeployment } from '#cli/common/deployment.ts'
import { REGISTRY_CALL_TIMEOUT_MS } from '#shared/limits/registry.ts'
import { ownRequestsCondition } from '#shared/tools/webhook/own-requests.ts'
import { createBusyMutate } from '#test/fakes/busy.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { describeVariants, testVariants } from '#test/runner/variants.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { SIGNATURE_SAYS } from '#test/sentences/signatures.ts'
import {
  readBlocks,
  readBreakGlassCommand,
  readBreakGlassException,
  readSection,
} from './parts/guide.ts'
import { outcomesOf, pod, workload } from './parts/objects.ts'
import { DEFAULT_DENY, DENIED, ownWebhooks, trusting } from './parts/policies.ts'
import { describeCluster, images, installed, ns, stage } from './parts/suite.ts'
import { validatingPolicy } from './parts/validating.ts'
import { succeeded } from './parts/workspace.ts'

const STATES = [
  ['down', /EOF|connection reset/],
  ['slow', /deadline exceeded|Timeout exceeded/],
] as const

/** Short timeouts for the phases that will not answer, which are waited for to the end. */
function impatient(...phases: string[]): object {
  const seconds = (phase: string) => (phases.includes(phase) ? 2 : 30)
  return { timeouts: { mutateSeconds: seconds('mutate'), validateSeconds: seconds('validate') } }
}

/** Runs a line of the runbook's commands for the label, in the test's namespace. */
async function labelNamespace(line: number): Promise<void> {
  const [, commands = ''] = readBlocks('operations.md', 'Let workloads in now', 'sh')
  succeeded(await stage.project.shell(commands.split('\n')[line]!.replace('shop', ns.name)))
}

/** The kinds whose controllers make Pods. */
const SETS = ['ReplicaSet', 'ReplicationController', 'StatefulSet', 'DaemonSet', 'Job'] as const

/** Has each controller refused until it waits for minutes, or a Job's for half a minute. Each write to a workload makes its controller try. */
async function exhaustControllers(): Promise<void> {
  const countRefusals = (kind: string) =>
    stage.plane
      .audit()
      .filter(({ objectRef }) => objectRef?.namespace === ns.name && objectRef.resource === 'pods')
      .filter(({ user }) => user.username.endsWith(`:${kind}-controller`)).length
  let writes = 0
  await vi.waitUntil(
    async () => {
      const metadata = { annotations: { writes: String(writes++) } }
      for (const kind of SETS)
        await stage.plane.api('PATCH', `${ns.pathOf(kind)}/${kind.toLowerCase()}/status`, {
          metadata,
        })
      const others = ['replicaset', 'replication', 'statefulset', 'daemon-set']
      return countRefusals('job') > 5 && others.every((kind) => countRefusals(kind) > 18)
    },
    { timeout: 60_000, interval: 20 },
  )
}

/** The sum of our webhooks' series of a metric that the runbook names, by a word of its name. */
async function readMetric(word: string, label = ''): Promise<number> {
  const named = readSection('operations.md', 'Watch the API server').match(/apiserver_\w+/g)
  const metric = named?.find((name) => name.includes(word))
  return (await stage.plane.api('GET', '/metrics'))
    .split('\n')
    .filter((line) => line.startsWith(`${metric}{`) && line.includes(label))
    .filter((line) => /[{,]name="[^"]*countersign\.dev"/.test(line))
    .reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0)
}

describeCluster('outages', () => {
  describeVariants(['mutate', 'validate'], (phase) => phase === 'validate')(
    'of %s under Fail',
    (phase) => {
      installed(() => ({ cluster: impatient(phase) }))

      testVariants(STATES)(
        'while it is %s, not even a signed Pod gets in',
        async (state, reason) => {
          const refusal = await stage.functions.while({ [phase]: state }, () =>
            ns.refusal('create -f -', pod(images.signed.tag)),
          )
          expect(refusal).toMatch(
            new RegExp(`failed calling webhook "\\S*${phase}\\.countersign\\.dev"`),
          )
          expect(refusal).toMatch(reason)
        },
      )
    },
  )

  describe.each([
    ['without default deny', []],
    ['with default deny', [DEFAULT_DENY]],
  ])('of a busy mutate, %s', (_, others) => {
    // The signer has its own webhooks, so that the API server may show either denial.
    installed(() => ({
      policies: [stage.policy('signed', ownWebhooks('signed')), ...others],
    }))

    test('a tag gets 503 and an unsigned digest 403, and a signed digest gets in', async () => {
      const { deployment } = await readDeployment(`${stage.workspace.folder}/countersign.yaml`)
      const mutate = createBusyMutate(deployment, 'has no memory for the body')
      const create = (image: string) =>
        stage.plane.send('POST', `${ns.pathOf('Pod')}?dryRun=All`, pod(image))
      await stage.functions.while({ mutate }, async () => {
        expect(await create(images.signed.tag)).toMatchObject({
          code: 503,
          text: expect.stringContaining('the mutate function is busy'),
        })
        expect(await create(images.unsigned.pinned)).toMatchObject({ code: 403 })
        expect(await create(images.signed.pinned)).toMatchObject({ code: 201 })
      })
      expect(await create(images.signed.tag)).toMatchObject({ code: 201 })
    })
  })

  describe('of both functions under Fail', () => {
    installed()

    test('kube-system and a namespace whose glass is broken go on', async () => {
      await stage.functions.while({ mutate: 'down', validate: 'down' }, async () => {
        const line = ['create -f -', pod(images.unsigned.tag)] as const
        await (await stage.namespace('kube-system')).kubectl(...line)
        expect(await ns.refusal(...line)).toContain('failed calling webhook')
        await labelNamespace(0)
        await expect.poll(() => ns.attempt(...line)).toMatchObject({ code: 0 })
      })
      await labelNamespace(1)
      await expect
        .poll(
          async () =>
            (await ns.attempt('create --dry-run=server -f -', pod(images.unsigned.tag))).stderr,
        )
        .toContain(DENIED)
    })

    test(
      "the runbook's annotation wakes every controller, and restarts nothing",
      FULL_ONLY,
      async () => {
        const [, , wake = ''] = readBlocks('operations.md', 'Let workloads in now', 'sh')
        const annotate = async () =>
          succeeded(await stage.project.shell(wake.replace('shop', ns.name)))
        const listPods = async () => (await ns.list('Pod')).map(({ metadata }) => metadata.uid)
        await annotate()
        // Without their ServiceAccount, the workloads get no Pod before the outage.
        for (const kind of SETS) {
          const object = workload(kind, images.signed.tag, { name: kind.toLowerCase() })
          object.spec.template!.spec.serviceAccountName = 'later'
          await ns.create(object)
        }
        await stage.functions.while({ mutate: 'down', validate: 'down' }, async () => {
          await ns.kubectl('create serviceaccount later')
          await exhaustControllers()
          expect(await listPods()).toEqual([])
          await labelNamespace(0)
          await annotate()
          await expect.poll(listPods, { timeout: 15_000 }).toHaveLength(SETS.length)
        })
        await labelNamespace(1)
        await ns.create(workload('Deployment', images.signed.tag))
        await ns.create(workload('CronJob', images.signed.tag))
        await expect.poll(listPods).toHaveLength(SETS.length + 1)
        const before = await listPods()
        succeeded(await stage.project.shell(wake.replace('--namespace shop', '--all-namespaces')))
        await ns.atRest()
        expect(await listPods()).toEqual(before)
      },
    )
  })

  describe("and the API server's own requests", FULL_ONLY, () => {
    const rule = {
      apiGroups: ['networking.k8s.io', 'scheduling.k8s.io'],
      operations: ['*'],
      resources: ['*'],
    }
    const INGRESS = 'create ingress web --rule=/=web:80'
    installed(() => ({
      policies: [validatingPolicy({ name: 'closed' }, ['false', 'is closed'], {}, rule)],
    }))

    test.each([
      ['deny', {}, 'is closed'],
      ['are down', { validate: 'down' }, 'failed calling webhook'],
    ] as const)('while the functions %s, a Service gets its address', async (_, outage, reason) => {
      await stage.functions.while(outage, async () => {
        expect(await ns.refusal(INGRESS)).toContain(reason)
        await ns.kubectl('create service clusterip web --tcp=80')
        expect((await ns.kubectl('get ipaddresses')).stdout).toContain(`${ns.name}/web`)
        await ns.kubectl('delete service web')
        expect((await ns.kubectl('get ipaddresses')).stdout).not.toContain(`${ns.name}/web`)
      })
    })

    test("a user who has only the API server's name is judged", async () => {
      await ns.kubectl('create rolebinding a --clusterrole=cluster-admin --user=system:apiserver')
      await expect
        .poll(async () => (await ns.attempt(`${INGRESS} --as=system:apiserver`)).stderr)
        .toContain('is closed')
    })

    test('a rule for anything that it has written gets the condition', () => {
      const written = stage.plane
        .audit()
        .filter(({ user, objectRef }) => user.username === 'system:apiserver' && objectRef)
        .map(({ objectRef }) => objectRef!)
        .filter(({ resource }) => resource !== 'ingresses')
      expect(new Set(written.map(({ resource }) => resource)).size).toBeGreaterThan(10)
      const unknown = written.filter(({ apiGroup = '', resource, subresource }) => {
        const resources = [subresource ? `${resource}/${subresource}` : resource]
        const named = { ...rule, apiGroups: [apiGroup], apiVersions: ['v1'], resources }
        return ownRequestsCondition([named]) === undefined
      })
      expect(unknown).toEqual([])
    })
  })

  describe('of both functions under Ignore', FULL_ONLY, () => {
    installed(() => ({
      policies: [stage.policy('signed', { failurePolicy: 'Ignore' })],
      cluster: impatient('mutate', 'validate'),
    }))

    test.each(['down', 'slow'] as const)(
      'while they are %s, an unsigned Pod gets in and the audit log says why',
      async (state) => {
        await stage.functions.while({ mutate: state, validate: state }, () =>
          ns.create(pod(images.unsigned.tag)),
        )
        expect(await ns.images('Pod')).toEqual([images.unsigned.tag])
        await expect.poll(() => ns.audited()).toContain('failed-open.validating')
      },
    )
  })

  describe('as the runbook handles them', FULL_ONLY, () => {
    const hasTeam = "request.name != 'unlabelled' || object.metadata.labels.team == 'a'"
    installed(() => ({
      policies: [
        stage.policy('signed'),
        stage.policy('open', {
          failurePolicy: 'Ignore',
          validationActions: ['Audit'],
          matchConditions: [{ name: 'team', expression: hasTeam }],
        }),
        readBreakGlassException(),
      ],
    }))

    test.each([
      ['a denial', 'rejection', 'error_type="no_error"', {}, 'web'],
      [
        'a failed call',
        'rejection',
        'error_type="calling_webhook_error"',
        { validate: 'down' },
        'web',
      ],
      ['a call that fails open', 'fail_open', '', { validate: 'down' }, 'web'],
      ['an error in a match condition', 'match_condition', '', {}, 'unlabelled'],
    ] as const)('the API server counts %s', async (_, word, label, outage, name) => {
      const before = await readMetric(word, label)
      await stage.functions.while(outage, () =>
        ns.refusal('create -f -', pod(images.unsigned.tag, { name })),
      )
      expect(await readMetric(word, label)).toBeGreaterThan(before)
    })

    test('the annotation lets a Pod and a Deployment past the webhooks', async () => {
      const shop = await stage.namespace('shop')
      const deployment = workload('Deployment', images.unsigned.tag)
      expect(await shop.refusal('create -f -', deployment)).toContain(DENIED)
      const command = readBreakGlassCommand(images.unsigned.tag)
      const [, key = '', ticket] = /--annotations (\S+)=(\S+)/.exec(command) ?? []
      const metadata = { annotations: { [key]: ticket } }
      const patch = { metadata, spec: { template: { metadata } } }
      const line = `patch --local -f - -o json --type merge -p ${JSON.stringify(patch)}`
      const annotated = JSON.parse((await shop.kubectl(line, deployment)).stdout)
      await stage.registry.while('down', async () => {
        succeeded(await stage.project.shell(command))
        await shop.create(annotated)
        await expect.poll(() => shop.list('Pod')).toHaveLength(2)
      })
    })
  })

  describe('of mutate under Ignore', () => {
    installed(() => ({ policies: [stage.policy('signed', { failurePolicy: 'Ignore' })] }))

    test('validate verifies by itself', async () => {
      await stage.functions.while({ mutate: 'down' }, async () => {
        expect(await ns.refusal('create -f -', pod(images.unsigned.pinned))).toContain(DENIED)
        expect(outcomesOf(await ns.create(pod(images.signed.pinned)))).toEqual({})
      })
    })
  })

  describeVariants(['verify', 'deny'])('of the registry with onMissing: %s', (onMissing) => {
    installed(() => ({
      // Without autogen a ReplicaSet is admitted, and its events show the denial of its Pods.
      policies: [stage.policy('signed', { autogen: { podControllers: { controllers: [] } } })],
      outcomes: { onMissing },
    }))

    test('the denial begins with the registry, at the prompt and in events, and what runs is left alone', async () => {
      const named = `denied the request: Policy signed error: registry ${stage.registry.host} is unavailable`
      const unseen = await stage.registry.push(ns.name, { key: 'team' })
      await ns.create(pod(images.signed.tag, { name: 'running' }))
      await stage.registry.while('down', async () => {
        expect(await ns.refusal('create -f -', pod(unseen.tag))).toContain(named)
        expect(await ns.refusal('create -f -', pod(unseen.pinned))).toContain(named)
        expect(await ns.refusal(`debug running --profile=general --image=${unseen.tag}`)).toContain(
          named,
        )
        expect((await ns.kubectl('label pod/running tier=front')).stderr).toBe('')
        await ns.create(workload('ReplicaSet', unseen.tag))
        await expect.poll(() => ns.events()).toContain(named)
      })
      await expect.poll(() => ns.images('Pod')).toContain(unseen.pinned)
    })

    test("a ReplicaSet's event names the one image that is unsigned, and what to do", async () => {
      const object = workload('ReplicaSet', images.signed.tag)
      object.spec.template!.spec.containers!.push({ name: 'shipper', image: images.unsigned.tag })
      await ns.create(object)
      await expect
        .poll(() => ns.events())
        .toContain(
          `${DENIED} (image ${images.unsigned.pinned}: ${SIGNATURE_SAYS.unsigned}; ${ADMISSION_SAYS.signIt})`,
        )
      expect(await ns.events()).not.toContain(images.signed.tag)
      // Its controller would try again for ever, and so fill the cache of the next tests' functions.
      expect(await ns.attempt('delete replicasets --all')).toMatchObject({ code: 0 })
    })

    test('a client gets 503 without Retry-After, and 403 for an unsigned image', async () => {
      const unseen = await stage.registry.push(ns.name, { key: 'team' })
      const create = (image: string) => ns.refusal('create --v=8 -f -', pod(image))
      const during = await stage.registry.while('down', () => create(unseen.tag))
      expect(during).toContain('Error from server (ServiceUnavailable)')
      expect(during.match(/503 Service Unavailable/g)).toHaveLength(1)
      expect(during).not.toMatch(/retry-?after/i)
      const unsigned = await create(images.unsigned.tag)
      expect(unsigned).toContain('403 Forbidden')
      expect(unsigned).not.toContain('Warning:')
    })
  })

  describe('of a registry that several webhooks need', FULL_ONLY, () => {
    installed(() => ({
      policies: ['a', 'b', 'c'].map((name) => stage.policy(name, ownWebhooks(name))),
    }))

    test('only the first call waits for it', async () => {
      await (await stage.namespace()).create(pod(images.alsoSigned.tag))
      const refusal = await stage.registry.while('silent', () =>
        ns.refusal('create -f -', pod(images.signed.pinned)),
      )
      expect(refusal).toContain(`error: registry ${stage.registry.host} `)
      const waited = ns.calls().map(({ ms }) => ms >= REGISTRY_CALL_TIMEOUT_MS)
      expect(waited.length).toBeGreaterThan(3)
      expect(waited.lastIndexOf(true)).toBe(0)
    })
  })

  describe('of the KMS that seals, with onMissing: deny', FULL_ONLY, () => {
    installed(() => ({ outcomes: { onMissing: 'deny', key: { kms: stage.kmsKey('seal') } } }))

    test('the denial names it, and a signed Pod gets in when it is back', async () => {
      const line = ['create -f -', pod(images.signed.tag)] as const
      stage.kms.fail({ kind: 'down' })
      expect.soft(await ns.refusal(...line)).toMatch(/KMS|key service/)
      stage.kms.fail(undefined)
      await expect.poll(() => ns.attempt(...line)).toMatchObject({ code: 0 })
    })
  })

  describe('of the KMS that signs', FULL_ONLY, () => {
    installed(() => ({
      policies: [stage.policy('signed', { attestors: trusting({ kms: stage.kmsKey('release') }) })],
      outcomes: { key: { kms: stage.kmsKey('seal') } },
    }))

    test('the denial begins with the key service, until the key can be asked', async () => {
      const refusal = () => ns.refusal('create -f -', pod(images.signed.tag))
      stage.kms.fail({ kind: 'down' })
      expect(await refusal()).toContain(
        `denied the request: Policy signed error: ${ADMISSION_SAYS.keyServiceDown}`,
      )
      stage.kms.fail(undefined)
      // The image is signed with another key than that in KMS.
      await expect.poll(refusal).toContain(DENIED)
    })
  })
})
