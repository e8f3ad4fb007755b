// @module-tag full

import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { fixFiles } from '#shared/tools/scan/fix/files.ts'
import { SCAN_SAYS } from '#test/sentences/scan.ts'
import { app, pod, quota } from '#test/shared/tools/apiserver/input/quota-rows.ts'
import { fleetManifests, fleetPolicies } from '#test/shared/tools/scan/fleet.ts'
import { SERVER_MADE } from '#test/shared/tools/scan/judge/rows.ts'
import { object } from '#test/shared/tools/scan/objects.ts'
import { about, binding, policy, scanned, yamlOf } from '#test/shared/tools/scan/scanned.ts'
import type { Send } from './parts/api.ts'
import { type ControlPlane, startControlPlane } from './parts/control-plane.ts'
import { MISSING } from './parts/programs.ts'
import { SERVER_MINOR } from './parts/version.ts'
import { succeeded, Workspace } from './parts/workspace.ts'

const LABEL = 'pod-security.kubernetes.io/enforce'

type Manifest = { apiVersion: string; kind: string }

describe.skipIf(MISSING.length > 0)('a scan and the API server', () => {
  let workspace: Workspace
  let send: Send
  let kubectl: ControlPlane['kubectl']
  let count = 0

  beforeAll(async () => {
    workspace = new Workspace()
    const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
    ;({ send, kubectl } = await startControlPlane(workspace, tls, ['--allow-privileged']))
  })
  afterAll(() => workspace.close())

  const post = (manifest: Manifest, namespace = '', query = '') => {
    const { apiVersion, kind } = manifest
    const resource = `${kind.toLowerCase().replace(/y$/, 'ie')}s`
    const scope = namespace && `namespaces/${namespace}/`
    return send(
      'POST',
      `/${apiVersion === 'v1' ? 'api' : 'apis'}/${apiVersion}/${scope}${resource}${query}`,
      manifest,
    )
  }

  /** A new namespace in which these policies are in force. */
  async function enforce(policies: ReturnType<typeof policy>[], action: string) {
    const namespace = `space-${count++}`
    const matchResources = {
      namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } },
    }
    const rules = [...policies, policy('last', 'false', about(['configmaps']))].flatMap((each) => {
      const name = `${namespace}-${each.metadata.name}`
      return [
        { ...each, metadata: { name } },
        binding(name, { matchResources, validationActions: [action] }),
      ]
    })
    await post(object('Namespace', namespace))
    await post(object('ServiceAccount', 'default'), namespace)
    for (const each of rules) expect(await post(each)).toMatchObject({ code: 201 })
    const create = (manifest: Manifest) =>
      post(manifest, namespace, '?dryRun=All&fieldValidation=Strict')
    await vi.waitFor(
      async () =>
        expect(JSON.stringify(await create(object('ConfigMap', 'a')))).toContain(
          `${namespace}-last`,
        ),
      { timeout: 60_000 },
    )
    const scan = (text: string) =>
      scanned(text, rules, { namespace, hasControllers: false, minor: SERVER_MINOR })
    return { create, scan }
  }

  test.each(SERVER_MADE)('agree that $name', async ({ manifest, check, isAdmitted }) => {
    const { create, scan } = await enforce([policy('p', check, about(['pods', 'secrets']))], 'Deny')
    const [{ code }, { exitCode }] = [await create(manifest), await scan(yamlOf(manifest))]
    expect([code < 300, exitCode]).toEqual([isAdmitted, isAdmitted ? 0 : 1])
  })

  test.each([
    ['orValue on a plain value', 'object.spec.restartPolicy.orValue("") != ""', 37],
    ['== of a list and a string', '!(object.spec.containers == "")', 37],
    ['!= of a list and a string', 'object.spec.containers != ""', Infinity],
    ['== of a list and null', '!(object.spec.containers == null)', Infinity],
  ])('agree on %s, which no assumed version passes if one denies it', async (_, check, since) => {
    const rule = policy('p', check, about(['pods']))
    const { create, scan } = await enforce([rule], 'Deny')
    const manifest = object('Pod', 'a', { spec: { containers: [{ name: 'a', image: 'a' }] } })
    const [{ code }, stated] = [await create(manifest), await scan(yamlOf(manifest))]
    const assumed = await scanned(yamlOf(manifest), [rule])
    expect([code < 300, stated.exitCode === 0, assumed.exitCode === 0]).toEqual([
      SERVER_MINOR < since,
      SERVER_MINOR < since,
      since === Infinity,
    ])
  })

  test('find the same errors in 300 workloads, word for word', async () => {
    const validations = fleetPolicies()
    const { create, scan } = await enforce(validations, 'Warn')
    const manifests = fleetManifests(300)
    const { objects, policies } = await scan(yamlOf(...manifests))
    for (const [index, manifest] of manifests.entries()) {
      const found = objects[index]?.findings.map(
        (each) =>
          `Validation failed for ValidatingAdmissionPolicy '${each.policy}' with binding '${each.binding}': ${each.message}`,
      )
      expect(found?.sort()).toEqual((await create(manifest)).warnings.sort())
    }
    expect(policies.filter(({ counts }) => counts.warn > 0 && counts.pass > 0)).toHaveLength(
      validations.length,
    )
  })

  test('agree that fixed workloads get in', async () => {
    const { create, scan } = await enforce(fleetPolicies(5), 'Deny')
    const files = [{ name: 'app.yaml', text: yamlOf(...fleetManifests(40)) }]
    const { changes, before, after } = await fixFiles(
      { files },
      (input) => scan(input.files[0]?.text ?? ''),
      () => true,
    )
    expect([before.exitCode, after.exitCode]).toEqual([1, 0])
    const fixed = parseAllDocuments(changes[0]?.after ?? '')
    expect(fixed).toHaveLength(40)
    for (const each of fixed) expect(await create(each.toJS())).toMatchObject({ code: 201 })
  })

  /** Scans against a dump of a namespace, and then applies with kubectl. */
  async function scanAndApply(namespace: string, objects: object[]) {
    const kinds = `namespace/${namespace} quota/share deployment/a --ignore-not-found`
    const dump = succeeded(await kubectl(`get -n ${namespace} -o yaml ${kinds}`)).stdout
    const text = yamlOf(...objects)
    const report = await scanned(text, `${yamlOf(policy('p', 'true'))}---\n${dump}`, {
      namespace,
      minor: SERVER_MINOR,
    })
    const findings = report.objects.flatMap((each) => each.findings)
    return {
      faults: report.faults,
      failures: findings.filter(({ verdict }) => verdict === 'fail').map(({ message }) => message),
      notices: report.notices.map(({ message }) => message).join('\n'),
      applied: await kubectl(`apply -n ${namespace} -f -`, text),
    }
  }

  async function createNamespace(labels: object = {}) {
    const name = `space-${count++}`
    succeeded(await kubectl('apply -f -', object('Namespace', name, {}, { labels })))
    await post(object('ServiceAccount', 'default'), name)
    return name
  }

  /** No quota controller runs, but admission adds to a status once there is one. */
  async function createQuota() {
    const namespace = await createNamespace()
    await post(quota(), namespace)
    const status = { hard: { 'limits.cpu': '1' }, used: { 'limits.cpu': '0' } }
    const path = `/api/v1/namespaces/${namespace}/resourcequotas/share/status`
    expect(await send('PUT', path, { ...quota(), status })).toMatchObject({ code: 200 })
    await vi.waitFor(
      async () => expect((await post(pod('x', '2'), namespace, '?dryRun=All')).code).toBe(403),
      { timeout: 30_000 },
    )
    return namespace
  }

  test('refuse the same Pod of an apply for its quota', async () => {
    const pods = [pod('a', '600m'), pod('b', '600m'), pod('c', '400m')]
    const { faults, failures, applied } = await scanAndApply(await createQuota(), pods)
    expect([faults, failures]).toEqual([[], applied.stderr.match(/pods "\w+" is forbidden.*/g)])
  })

  test.each([
    ['a change outside the template', app('a', '300m', { replicas: 3, minReadySeconds: 1 }), false],
    ['a scale-up', app('a', '300m', { replicas: 4 }), true],
    ['the surge of a new template', app('a', '200m', { replicas: 3 }), true],
  ])('agree whether a full quota stops %s', async (_, changed, isStopped) => {
    const namespace = await createQuota()
    const read = async (field: string) =>
      (await kubectl(`get -n ${namespace} deployment/a -o jsonpath={.status.${field}}`)).stdout
    const waitFor = (field: string, text: string) =>
      vi.waitFor(async () => expect(await read(field)).toContain(text), { timeout: 60_000 })
    expect((await scanAndApply(namespace, [app('a', '300m', { replicas: 3 })])).failures).toEqual(
      [],
    )
    await waitFor('replicas', '3')
    const { failures } = await scanAndApply(namespace, [changed])
    expect(failures).toHaveLength(isStopped ? 1 : 0)
    const cause = /exceeded quota.*limited: \S+/.exec(failures.join())?.[0]
    await (cause ? waitFor('conditions[*].message', cause) : waitFor('observedGeneration', '2'))
    expect(await read('replicas')).toBe('3')
  })

  test.each([
    ['kubectl applied', { [LABEL]: 'baseline' }, { team: 'a' }, true],
    ['somebody else set', { team: 'a' }, { team: 'b' }, false],
    ['goes with the whole map', { team: 'a' }, undefined, true],
  ])('agree on the fate of a Namespace label that %s', async (_, before, labels, isLost) => {
    const namespace = await createNamespace(before)
    succeeded(await kubectl(`label namespace ${namespace} ${LABEL}=baseline`))
    const host = pod('a', '1', { hostNetwork: true })
    const { failures, notices } = await scanAndApply(namespace, [
      object('Namespace', namespace, {}, { labels }),
      host,
    ])
    expect([
      failures.length,
      new RegExp(`${SCAN_SAYS.losesLabels}.*enforce`).test(notices),
    ]).toEqual([isLost ? 0 : 1, isLost])
    // Pod Security reads the Namespace from a cache.
    await vi.waitFor(
      async () =>
        expect((await kubectl(`apply -n ${namespace} -f -`, host)).code === 0).toBe(isLost),
      { timeout: 30_000 },
    )
  })

  test('agree to the byte on what client-side apply can write', async () => {
    const namespace = await createNamespace()
    const apply = (length: number) =>
      scanAndApply(namespace, [
        object('ConfigMap', 'a', { data: { a: `<é${'x'.repeat(length)}` } }),
      ])
    const size = Number(SCAN_SAYS.annotationsSize.exec((await apply(300_000)).notices)?.[1])
    const largest = 300_000 - (size - 256 * 1024)
    const [above, within] = [await apply(largest + 1), await apply(largest)]
    expect([above.notices, above.applied.stderr]).toEqual([
      expect.stringContaining('--server-side'),
      expect.stringContaining('Too long'),
    ])
    expect([within.notices.includes('--server-side'), within.applied.code]).toEqual([false, 0])
  })
})
