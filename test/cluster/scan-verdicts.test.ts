import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { fixFiles } from '#shared/scan/fix/files.ts'
import { fleetManifests, fleetPolicies } from '#test/shared/scan/fleet.ts'
import { SERVER_MADE } from '#test/shared/scan/judge/rows.ts'
import { object } from '#test/shared/scan/objects.ts'
import { about, binding, policy, scanned, yamlOf } from '#test/shared/scan/scanned.ts'
import type { Send } from './parts/api.ts'
import { startApiServer } from './parts/control-plane.ts'
import { MISSING } from './parts/programs.ts'
import { Workspace } from './parts/workspace.ts'

type Manifest = { apiVersion: string; kind: string }

describe.skipIf(MISSING.length > 0)('a scan and the API server', () => {
  let workspace: Workspace
  let send: Send
  let count = 0

  beforeAll(async () => {
    workspace = new Workspace()
    const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
    ;({ send } = await startApiServer(workspace, tls, ['--allow-privileged']))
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
    const scan = (text: string) => scanned(text, rules, { namespace, hasControllers: false })
    return { create, scan }
  }

  test.each(SERVER_MADE)('agree that $name', async ({ manifest, check, isAdmitted }) => {
    const { create, scan } = await enforce([policy('p', check, about(['pods', 'secrets']))], 'Deny')
    const [{ code }, { exitCode }] = [await create(manifest), await scan(yamlOf(manifest))]
    expect([code < 300, exitCode]).toEqual([isAdmitted, isAdmitted ? 0 : 1])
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
})
