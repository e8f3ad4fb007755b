// @module-tag full
import pLimit from 'p-limit'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { findLibrary } from '#cli/common/library/libraries.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { createParams } from '#shared/tools/controls/params.ts'
import type { ScanReport } from '#shared/tools/scan/report.ts'
import {
  deployment,
  GOOD_PRACTICE_ROWS,
  PARAMS,
} from '#test/cli/commands/library/good-practice-rows.ts'
import { type Manifest, POD_KINDS, wrapPod } from '#test/cli/commands/library/objects.ts'
import { countersign } from '#test/cli/harness.ts'
import { SEED, scale } from '#test/runner/random.ts'
import { testVariants } from '#test/runner/variants.ts'
import { type ControlPlane, IMAGE_VOLUME_FLAGS, startApiServer } from './parts/control-plane.ts'
import { createContainer, generatePods, listDebugContainers } from './parts/generated-pods.ts'
import { MISSING } from './parts/programs.ts'
import { succeeded, Workspace } from './parts/workspace.ts'

type Answer = Awaited<ReturnType<ControlPlane['send']>>

const LEVELS = ['baseline', 'restricted'] as const
/** The version of the Pod Security Standards that the libraries are. Later ones allow more. */
const STANDARDS = 'v1.34'
const PODS = {
  baseline: generatePods(SEED, scale(500)),
  restricted: generatePods(SEED + 1, scale(500)),
}
const HARDENED = {
  spec: {
    hostUsers: false,
    containers: [createContainer('a')],
    securityContext: { runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } },
  },
}
const PRIVILEGED = { name: 'web', image: 'app:1', securityContext: { privileged: true } }
const BREACH = wrapPod('Pod', { spec: { containers: [PRIVILEGED] } })

/** The start of each reason in a message of PodSecurity, by the policy that stands for it. */
const REASONS: Readonly<Record<string, RegExp>> = {
  privileged: /^privileged/,
  'host-process': /^hostProcess/,
  'host-namespaces': /^host namespaces/,
  'host-paths': /^hostPath volumes/,
  'host-ports': /^hostPort/,
  'added-capabilities': /^non-default capabilities/,
  'probe-hosts': /^probe or lifecycle host/,
  apparmor: /^forbidden AppArmor/,
  selinux: /^seLinuxOptions/,
  'proc-mount': /^procMount/,
  'seccomp-unconfined': /^seccompProfile \(.*must not/,
  sysctls: /^forbidden sysctls/,
  'privilege-escalation': /^allowPrivilegeEscalation/,
  'run-as-non-root': /^runAsNonRoot/,
  'root-user': /^runAsUser/,
  'drop-capabilities': /^unrestricted capabilities/,
  'seccomp-profile': /^seccompProfile/,
  'volume-types': /^restricted volume types/,
}
/** At the restricted level, PodSecurity reports only the stricter checks that cover these. */
const COVERED = ['host-paths', 'added-capabilities']

/** The policies that stand for the reasons of PodSecurity's denial or warning. */
function readReasons({ code, text, warnings }: Answer, level: string): string[] {
  const said = code === 403 ? JSON.parse(text).message : warnings.join('\n')
  const reasons = /PodSecurity "\w+:v[\d.]+": (.*)/.exec(said)?.[1]?.split('), ') ?? []
  const names = findLibrary(level).controls.map(({ name }) => name)
  const known = reasons.map((reason) => names.filter((name) => REASONS[name]?.test(reason)))
  return known.flatMap((each, at) => (each.length > 0 ? each : reasons.slice(at, at + 1))).sort()
}

/** `policy: message` for each warning of the library. */
function readWarnings({ warnings }: Answer): string[] {
  const pattern = /ValidatingAdmissionPolicy 'countersign-(\S+)' with binding \S+ (.*)/
  return warnings.flatMap((each) => pattern.exec(each)?.slice(1).join(': ') ?? []).sort()
}

function readPolicies(answer: Answer): string[] {
  return [...new Set(readWarnings(answer).map((each) => each.replace(/:.*/, '')))].sort()
}

describe.skipIf(MISSING.length > 0)('the built-in library in an API server', () => {
  const limit = pLimit(4)
  let workspace: Workspace
  let plane: ControlPlane

  function getPath({ apiVersion, kind }: Manifest, namespace: string): string {
    const scope = kind.startsWith('Cluster') ? '' : `namespaces/${namespace}/`
    return `/${apiVersion === 'v1' ? 'api' : 'apis'}/${apiVersion}/${scope}${kind.toLowerCase()}s`
  }
  const create = (manifest: Manifest, namespace: string, query = '?dryRun=All') =>
    limit(() => plane.send('POST', getPath(manifest, namespace) + query, manifest))
  const createAll = (manifests: readonly Manifest[], namespace: string) =>
    Promise.all(manifests.map((each) => create(each, namespace)))

  /** Applies a library for the namespace of its name, and waits until its last binding acts. */
  async function deploy(name: string, action: string, lastBreach: Manifest) {
    const params = Object.entries(name === 'good-practices' ? PARAMS : {})
    const flags = params.map(([key, list]) => `--param=${key}=${list}`)
    flags.push(`--only-namespace=${name}`, '--only-namespace=break-glass', `--action=${action}`)
    const { out } = await countersign(['library', name, ...flags])
    expect(succeeded(await plane.kubectl('apply -f -', out)).stderr).toBe('')
    const last = `countersign-${findLibrary(name).controls.at(-1)?.name}`
    await vi.waitFor(
      async () => {
        const { text, warnings } = await create(lastBreach, name)
        expect(action === 'Deny' ? text : warnings.join()).toContain(last)
      },
      { timeout: 60_000, interval: 200 },
    )
  }

  function deployLevel(level: (typeof LEVELS)[number], action: string) {
    const { spec } = HARDENED
    const breach =
      level === 'baseline'
        ? { securityContext: { sysctls: [{ name: 'kernel.msgmax', value: '1' }] } }
        : { volumes: [{ name: 'a', flexVolume: { driver: 'a' } }] }
    return deploy(level, action, wrapPod('Pod', { spec: { ...spec, ...breach } }))
  }

  /** What the scan finds in each manifest, in the form of `readWarnings`. */
  async function scan(manifests: readonly Manifest[], library: string, ...flags: string[]) {
    const file = workspace.write(
      'all.yaml',
      manifests.map((each) => JSON.stringify(each)).join('\n'),
    )
    const args = `scan ${file} --library builtin:${library} -n ${library} --no-project --no-controllers -o json`
    const report: ScanReport = JSON.parse((await countersign([...args.split(' '), ...flags])).out)
    expect(report).toMatchObject({ faults: [], counts: { unknown: 0 } })
    return report.objects.map(({ findings }) =>
      findings
        .filter(({ verdict }) => verdict === 'fail')
        .map(({ policy, message }) => `${policy.replace('countersign-', '')}: ${message}`)
        .sort(),
    )
  }

  /** Expects both to find the same, control by control, and returns what the library finds. */
  function expectAgreement(level: string, sent: object[], theirs: Answer[], ours: Answer[]) {
    const differences = sent.flatMap((manifest, at) => {
      const [their, our] = [theirs[at]!, ours[at]!]
      const expected = readReasons(their, level)
      const found = readPolicies(our).filter(
        (name) => level === 'baseline' || !COVERED.includes(name),
      )
      const isValid = our.code < 300 && (their.code < 300 || expected.length > 0)
      const isSame = `${found}` === `${expected}` && !readPolicies(our).length === !expected.length
      return isValid && isSame ? [] : [{ manifest: JSON.stringify(manifest), their, our }]
    })
    expect(differences.slice(0, 3)).toEqual([])
    const found = ours.map(readPolicies)
    const share = found.filter(({ length }) => length > 0).length / found.length
    expect(share).toBeGreaterThan(0.2)
    expect(share).toBeLessThan(0.8)
    return found
  }

  beforeAll(async () => {
    workspace = new Workspace()
    const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
    const flags = ['--allow-privileged', ...IMAGE_VOLUME_FLAGS]
    plane = await startApiServer(workspace, tls, flags)
    // This controller runs the type checker.
    workspace.start('kube-controller-manager', [
      '--kubeconfig=.kube/config',
      '--controllers=validatingadmissionpolicy-status-controller',
      '--leader-elect=false',
      '--secure-port=0',
    ])
    const namespaces = [
      ...[...LEVELS, 'good-practices'].map((name) => ({ name })),
      ...LEVELS.map((level) => ({
        name: `enforce-${level}`,
        labels: {
          'pod-security.kubernetes.io/enforce': level,
          'pod-security.kubernetes.io/enforce-version': STANDARDS,
        },
      })),
      { name: 'break-glass', labels: { 'countersign.dev/break-glass': '' } },
    ]
    for (const metadata of namespaces) {
      await plane.api('POST', '/api/v1/namespaces', { metadata })
      const path = `/api/v1/namespaces/${metadata.name}`
      for (const name of ['default', 'web'])
        await plane.api('POST', `${path}/serviceaccounts`, { metadata: { name } })
      await plane.api('POST', `${path}/pods`, wrapPod('Pod', HARDENED, 'running'))
    }
    for (const level of LEVELS) await deployLevel(level, 'Warn')
    await deploy('good-practices', 'Warn', GOOD_PRACTICE_ROWS.at(-1)![1])
  })
  afterAll(() => workspace.close())

  testVariants(LEVELS)('%s, PodSecurity and the scan agree on generated Pods', async (level) => {
    const pods = PODS[level].map((pod, at) => wrapPod('Pod', pod, `pod-${at}`))
    const [theirs, ours] = [await createAll(pods, `enforce-${level}`), await createAll(pods, level)]
    const found = expectAgreement(level, pods, theirs, ours)
    expect(await scan(pods, level)).toEqual(ours.map(readWarnings))

    // A valid Pod with hostProcess also has hostNetwork, and that control decides it too.
    const alone = new Set(
      found.map((names) => `${names}`.replace('host-namespaces,host-process', 'host-process')),
    )
    const own = findLibrary(level).controls.slice(
      level === 'baseline' ? 0 : findLibrary('baseline').controls.length,
    )
    expect(own.filter(({ name }) => !alone.has(name)).map(({ id }) => id)).toEqual([])
  })

  testVariants(LEVELS, (level) => level === 'restricted')(
    '%s, PodSecurity and the scan agree on every kind of template',
    async (level) => {
      const kinds = POD_KINDS.slice(1)
      const workloads = PODS[level]
        .slice(0, 160)
        .map((pod, at) => wrapPod(kinds[at % kinds.length]!, pod, `workload-${at}`))
      const ours = await createAll(workloads, level)
      expectAgreement(level, workloads, await createAll(workloads, `enforce-${level}`), ours)
      expect(await scan(workloads, level)).toEqual(ours.map(readWarnings))
    },
  )

  test.each(LEVELS)('%s and PodSecurity agree on ephemeral containers', async (level) => {
    const patches = listDebugContainers().map((each) => ({ spec: { ephemeralContainers: [each] } }))
    const debug = (namespace: string) => {
      const path = `/api/v1/namespaces/${namespace}/pods/running/ephemeralcontainers?dryRun=All`
      return Promise.all(patches.map((each) => limit(() => plane.send('PATCH', path, each))))
    }
    expectAgreement(level, patches, await debug(`enforce-${level}`), await debug(level))
  })

  test('good-practices finds what the scan finds', async () => {
    const manifests = GOOD_PRACTICE_ROWS.map(([, each], at) => ({
      ...each,
      metadata: { ...each.metadata, name: `row-${at}` },
    }))
    const answers = await createAll(manifests, 'good-practices')
    expect(answers.filter(({ code }) => code !== 201)).toEqual([])
    expect(answers.map((each) => readPolicies(each).length)).toEqual(
      GOOD_PRACTICE_ROWS.map(([, , failures]) => Object.keys(failures).length),
    )
    const params = `--policies=${workspace.write('params.json', JSON.stringify(createParams(PARAMS)))}`
    // From 1.35 on a scan keeps image volumes, and up to 1.36 it can default a Pod's own resources.
    expect(await scan(manifests, 'good-practices', params, '--kubernetes=1.35')).toEqual(
      answers.map(readWarnings),
    )
  })

  test('the type checker has no warning', async () => {
    const statuses = await vi.waitFor(
      async () => {
        const path = '/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies'
        const items: { status: { typeChecking?: object } }[] = JSON.parse(
          await plane.api('GET', path),
        ).items
        expect(items.filter(({ status }) => !status.typeChecking)).toEqual([])
        return items.map(({ status }) => status.typeChecking)
      },
      { timeout: 90_000, interval: 500 },
    )
    expect(statuses).toEqual(Array(33).fill({}))
  })

  describe('with --action Deny', () => {
    const finalizers = ['example.com/hold']
    const OLD_POD = { ...BREACH, metadata: { name: 'old', finalizers } }
    const OLD_DEPLOYMENT = { ...deployment(PRIVILEGED, {}), metadata: { name: 'old', finalizers } }

    beforeAll(async () => {
      for (const namespace of ['restricted', 'good-practices'])
        for (const each of [OLD_POD, OLD_DEPLOYMENT])
          expect(await create(each, namespace, '')).toMatchObject({ code: 201 })
      for (const level of LEVELS) await deployLevel(level, 'Deny')
      await deploy('good-practices', 'Deny', GOOD_PRACTICE_ROWS.at(-1)![1])
    })

    test.each(LEVELS)('%s refuses the Pods that PodSecurity refuses', async (level) => {
      const pods = PODS[level].slice(0, 100).map((pod) => wrapPod('Pod', pod))
      const getCodes = async (namespace: string) =>
        (await createAll(pods, namespace)).map(({ code }) => code)
      expect(await getCodes(level)).toEqual(await getCodes(`enforce-${level}`))
    })

    test.each([
      ['baseline', 'sysadmin', 'countersign-privileged'],
      ['restricted', 'general', 'countersign-'],
      ['good-practices', 'restricted', 'countersign-allowed-registries'],
    ])('%s denies kubectl debug with the profile %s', async (namespace, profile, policy) => {
      const debug = `debug -n ${namespace} running --image=evil.test/shell:1 --profile=${profile}`
      const { code, stderr } = await plane.kubectl(debug)
      expect([code, stderr]).toEqual([1, expect.stringContaining(`Policy '${policy}`)])
    })

    test('a resize cannot remove the limits that good-practices requires', async () => {
      const limits = { cpu: '1', memory: '1Gi' }
      const container = { ...createContainer('a'), resources: { limits, requests: { cpu: '0.5' } } }
      const sized = wrapPod('Pod', { spec: { ...HARDENED.spec, containers: [container] } }, 'sized')
      expect(await create(sized, 'baseline', '')).toMatchObject({ code: 201 })
      const containers = [{ name: 'a', resources: { limits: { memory: null } } }]
      const path = `${getPath(sized, 'baseline')}/sized/resize`
      const type = 'application/strategic-merge-patch+json'
      const { text } = await plane.send('PATCH', path, { spec: { containers } }, type)
      expect(text).toContain('cannot be removed')
    })

    test('a break-glass namespace is exempt', async () => {
      expect(await create(BREACH, 'break-glass')).toMatchObject({ code: 201 })
    })

    const NEW_IMAGE = { spec: { containers: [{ name: 'web', image: 'app:2' }] } }
    test.each<[string, Manifest, object, number]>([
      ["removing a Pod's finalizer", OLD_POD, { metadata: { finalizers: null } }, 200],
      ["setting a Pod's deadline", OLD_POD, { spec: { activeDeadlineSeconds: 9 } }, 200],
      ["changing a Pod's image", OLD_POD, NEW_IMAGE, 403],
      [
        "removing a Deployment's finalizer",
        OLD_DEPLOYMENT,
        { metadata: { finalizers: null } },
        200,
      ],
      ['scaling a Deployment', OLD_DEPLOYMENT, { spec: { replicas: 0 } }, 200],
      ["changing a Deployment's template", OLD_DEPLOYMENT, { spec: { template: NEW_IMAGE } }, 403],
    ])('for an object in breach, %s gets its answer', async (_, manifest, patch, code) => {
      for (const namespace of ['restricted', 'good-practices']) {
        const path = `${getPath(manifest, namespace)}/old?dryRun=All`
        const type = 'application/strategic-merge-patch+json'
        expect(await plane.send('PATCH', path, patch, type)).toMatchObject({ code })
      }
    })

    test('a Pod with 200 containers and volumes stays within the cost limits', async () => {
      const names = Array.from({ length: 200 }, (_, at) => `part-${at}`)
      const containers = names.map((name) => {
        const { securityContext } = createContainer(name)
        return {
          name,
          image: `localhost:5000/${'long/'.repeat(30)}${name}:1@sha256:${'a'.repeat(64)}`,
          ports: [{ containerPort: 80 }, { containerPort: 443 }],
          resources: { limits: { cpu: '1', memory: '1Gi' } },
          securityContext: { ...securityContext, readOnlyRootFilesystem: true },
        }
      })
      const volumes = names.map((name) => ({ name, secret: { secretName: name } }))
      const spec = { ...HARDENED.spec, serviceAccountName: 'web', containers, volumes }
      for (const namespace of ['restricted', 'good-practices']) {
        const { code, text } = await create(wrapPod('Pod', { spec }), namespace)
        expect(code, text.slice(0, 500)).toBe(201)
      }
    })
  })
})
