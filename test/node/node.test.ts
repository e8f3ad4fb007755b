import { readlinkSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import type { AuditedWorkload, AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { DENIED } from '#test/cluster/parts/policies.ts'
import { succeeded } from '#test/cluster/parts/workspace.ts'
import { FULL_ONLY, IS_FULL } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { NODE, STATIC_PODS } from './parts/cluster.ts'
import { testDeploying } from './parts/deploying.ts'
import { createEarlierPod, type EarlierPod, FORMS } from './parts/earlier-pods.ts'
import { REGISTRY } from './parts/images.ts'
import { type Lab, podOf, startLab, WAIT } from './parts/lab.ts'
import { HAS_CGROUP_V2, openSandbox, type Sandbox } from './parts/sandbox.ts'
import { testVerifiedList } from './parts/verified-list.ts'

if (HAS_CGROUP_V2)
  process.stderr.write('SKIPPED: the node suite needs cgroup v1, and this host has cgroup v2.\n')

const EARLIER = FORMS.flatMap((form) => [
  { form, name: `${form.name}-signed`, isSigned: true, types: form.isUnknown ? ['unknown'] : [] },
  {
    form,
    name: `${form.name}-unsigned`,
    isSigned: false,
    // Only the origin can say that there is no signature, and the mirror's origin is down.
    types: [form.isUnknown || form.through ? 'unknown' : 'fail'],
  },
])

const MAIN_FORMS = ['pulled', 'multi-arch']
const isMain = ({ form }: (typeof EARLIER)[number]) => MAIN_FORMS.includes(form.name)

const imageOf = (name: string) => `${REGISTRY}/${name}:1`

describe.skipIf(HAS_CGROUP_V2)('on a real node', () => {
  let sandbox: Sandbox | undefined
  let lab: Lab
  const earlier = new Map<string, EarlierPod>()

  async function pushSigned(name: string, mark = name): Promise<string> {
    const digest = await lab.images.push(imageOf(name), mark)
    await lab.images.sign(imageOf(name))
    return digest
  }

  async function start(name: string, image: string): Promise<string> {
    succeeded(await lab.create(podOf(name, image)))
    return lab.readMark(name)
  }

  /** The node runs an unsigned image, and the tag has since moved to a signed one. */
  async function createStalePod(): Promise<void> {
    await lab.images.push(imageOf('stale'), 'old')
    await start('stale', imageOf('stale'))
    await pushSigned('stale', 'new')
  }

  async function createDebuggedPod(name: string, command: string): Promise<void> {
    await pushSigned(name)
    await lab.images.push(imageOf(`${name}-tools`), `${name}-tools`)
    await start(name, imageOf(name))
    const flags = `--profile=baseline --image=${imageOf(`${name}-tools`)}`
    await lab.run(`kubectl debug ${name} ${flags} -- ${command}`)
  }

  beforeAll(async () => {
    sandbox = await openSandbox()
    lab = await startLab(sandbox)
    await pushSigned('waiting')
    const waiting = podOf('waiting', imageOf('waiting'), {}, { imagePullPolicy: 'Never' })
    await Promise.all([
      ...EARLIER.filter((row) => IS_FULL || isMain(row)).map(async ({ form, name, isSigned }) =>
        earlier.set(name, await createEarlierPod(lab, form, name, isSigned)),
      ),
      lab.create(waiting).then(succeeded),
      createStalePod(),
      IS_FULL && createDebuggedPod('debugging', 'sleep 86400'),
      IS_FULL && createDebuggedPod('debugged', 'echo done'),
    ])
    await lab.install()
  })
  afterAll(() => sandbox?.close())

  describe('the kubelet', () => {
    const inKubelet = async (file: string) =>
      `/proc/${await lab.run('busybox pidof kubelet')}/${file}`

    test.each(['user', 'net', 'mnt', 'pid', 'cgroup'])('has its own %s namespace', async (kind) => {
      const own = await lab.run(`readlink ${await inKubelet(`ns/${kind}`)}`)
      expect(own).not.toBe(readlinkSync(`/proc/self/ns/${kind}`))
    })

    test("cannot write the kernel's tunables, and has no network but loopback", async () => {
      expect(await lab.run(`cat ${await inKubelet('mounts')}`)).toMatch(/ \/proc\/sys proc ro,/)
      expect((await lab.run('busybox ip -o address')).match(/^\d+: \S+/gm)).toSatisfy(
        (names: string[]) => names.every((name) => name === '1: lo'),
      )
    })
  })

  describe("the Containerfile's image, from the chart", () => {
    test('runs under its security context', async () => {
      const read = (file: string) =>
        lab.run(`kubectl exec -n countersign deployment/countersign -- cat /proc/1/${file}`)
      expect(await read('cmdline')).toContain('/opt/countersign/bin/countersign\0serve')
      const status = (await read('status')).split('\n').map((line) => line.split('\t', 2))
      expect(Object.fromEntries(status)).toMatchObject({
        'Uid:': '1000',
        'Gid:': '1000',
        'CapBnd:': '0000000000000000',
        'NoNewPrivs:': '1',
        'Seccomp:': '2',
      })
      expect(await read('mounts')).toMatch(/^\S+ \/ \S+ ro,/m)
    })

    test('admits a signed image, which then runs', async () => {
      await pushSigned('admitted')
      expect(await start('admitted', imageOf('admitted'))).toBe('admitted')
    })

    test('denies an unsigned image', async () => {
      await lab.images.push(imageOf('denied'), 'denied')
      expect((await lab.create(podOf('denied', imageOf('denied')))).stderr).toContain(DENIED)
    })
  })

  describe('what is pinned is what runs', () => {
    test.each([
      ['the verified image runs', 'default', 'verified'],
      ['the swapped image runs where the webhooks are not called', 'kube-system', 'swapped'],
    ])('if the tag moves between admission and the pull, %s', async (_, namespace, mark) => {
      const name = `moved-${namespace}`
      await pushSigned(name, 'verified')
      const gated = podOf(name, imageOf(name), { schedulingGates: [{ name: 'test' }] })
      succeeded(await lab.create(gated, `-n ${namespace}`))
      await lab.images.push(imageOf(name), 'swapped')
      await lab.run(
        `kubectl patch pod ${name} -n ${namespace} -p {"spec":{"schedulingGates":null}}`,
      )
      expect(await lab.readMark(name, namespace)).toBe(mark)
    })

    test('if the node has another image under the tag, the verified image runs', async () => {
      expect(await lab.readMark('stale')).toBe('old')
      expect(await start('fresh', imageOf('stale'))).toBe('new')
    })

    test("a signed index is pinned, and its image for the node's platform runs", async () => {
      const digest = await lab.images.pushIndex(imageOf('index'), 'index')
      await lab.images.sign(imageOf('index'))
      expect(await start('index', imageOf('index'))).toBe('index')
      const { spec } = await lab.getPod('index')
      expect(spec.containers[0].image).toBe(`${imageOf('index')}@${digest}`)
    })
  })

  describe('the audit', () => {
    let workloads: readonly AuditedWorkload[]

    /** The findings about a Pod, which must have been audited. */
    function findingsOf(pod: string) {
      const { findings } = workloads.find(({ pods }) => pods.includes(pod))!
      return findings.filter(({ pods }) => pods.includes(pod))
    }
    const typesOf = (pod: string) => findingsOf(pod).map(({ type }) => type)
    const statusOf = async (pod: string) => (await lab.getPod(pod)).status.containerStatuses[0]

    const waitFor = (pods: readonly string[], condition: string) =>
      vi.waitFor(() => lab.run(`kubectl wait pod ${pods.join(' ')} --for=${condition}`), WAIT)

    beforeAll(async () => {
      await pushSigned('static-signed')
      await lab.images.push(imageOf('static-unsigned'), 'static-unsigned')
      await pushSigned('pinned')
      succeeded(await lab.create(podOf('pinned', imageOf('pinned'))))
      const statics = ['static-signed', 'static-unsigned']
      for (const name of statics)
        lab.workspace.write(`${STATIC_PODS}/${name}.json`, podOf(name, imageOf(name)))
      const mirrors = statics.map((name) => `${name}-${NODE}`)
      await waitFor([...earlier.keys(), ...mirrors, 'stale', 'pinned'], 'condition=Ready')
      if (IS_FULL) {
        const debugState = 'jsonpath={.status.ephemeralContainerStatuses[0].state'
        await waitFor(['debugging'], `${debugState}.running.startedAt}`)
        await waitFor(['debugged'], `${debugState}.terminated.reason}`)
      }
      const { stdout, stderr } = await lab.countersign('audit --cluster lab -o json')
      expect(stdout, stderr).not.toBe('')
      const report: AuditReport = JSON.parse(stdout)
      expect(report.clusters[0]?.error).toBeUndefined()
      workloads = report.clusters.flatMap((cluster) => cluster.workloads)
    })

    testVariants(EARLIER, isMain)('finds $types for the image $name', async ({ name, types }) => {
      const { imageID, digest } = earlier.get(name)!
      expect(await lab.readMark(name)).toBe(name)
      expect((await statusOf(name)).imageID).toMatch(imageID)
      expect(typesOf(name)).toEqual(types)
      // The guide says to sign the digest in the finding.
      if (types.includes('fail')) expect(findingsOf(name)[0]?.images).toMatchObject([{ digest }])
    })

    test('passes a pinned Pod', async () => {
      expect((await statusOf('pinned')).imageID).toContain(`${REGISTRY}/pinned@sha256:`)
      expect(typesOf('pinned')).toEqual([])
    })

    test('fails a Pod that runs other content than its signed tag', () => {
      expect(typesOf('stale')).toEqual(['fail'])
    })

    test('cannot tell what a container that has not started will run', async () => {
      expect((await statusOf('waiting')).imageID).toBe('')
      expect(typesOf('waiting')).toEqual(['unknown'])
    })

    test('fails an unsigned debug container only while it runs', FULL_ONLY, () => {
      expect([typesOf('debugging'), typesOf('debugged')]).toEqual([['fail'], []])
    })

    test.each([
      ['static-signed', []],
      ['static-unsigned', ['fail']],
    ])('judges the Pod %s, which runs unpinned whatever admission says', async (name, types) => {
      const mirror = `${name}-${NODE}`
      expect(await lab.readMark(mirror)).toBe(name)
      expect((await lab.getPod(mirror)).spec.containers[0].image).toBe(imageOf(name))
      expect(typesOf(mirror)).toEqual(types)
    })
  })

  describe('with replacements', () => testVerifiedList(() => lab))

  describe('deploy, with the chart', () => testDeploying(() => lab))
})
