// @module-tag full

import { statSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { CLUSTERS_SAYS } from '#test/sentences/clusters.ts'
import { testAdding } from './parts/clusters/adding.ts'
import { testBreakGlass } from './parts/clusters/break-glass.ts'
import { testReplacements } from './parts/clusters/replacements.ts'
import {
  ARN,
  applyWebhooks,
  edit,
  entries,
  eu,
  finishNamespace,
  home,
  kubectl,
  listOurs,
  project,
  read,
  run,
  snapshot,
  statusAs,
  succeeds,
  useClusters,
  variable,
} from './parts/clusters/setup.ts'
import { testTokens } from './parts/clusters/tokens.ts'
import { signedPolicy, trusting } from './parts/policies.ts'
import { isMissing, MISSING } from './parts/programs.ts'

const READS_CONFIG_MAP = `apiVersion: policies.kyverno.io/v1
kind: ValidatingPolicy
metadata: { name: listed }
spec:
  matchConstraints:
    resourceRules: [{ apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [services] }]
  validations:
    - expression: "resource.Get('v1', 'configmaps', 'default', 'allowed').kind == 'ConfigMap'"
`

describe.skipIf(MISSING.length > 0 || isMissing('moto_server'))('clusters add and remove', () => {
  useClusters()

  testBreakGlass()
  testAdding()

  test('--with makes accounts with the least rights, and remove takes everything out, the webhooks first', async () => {
    await succeeds('clusters add shop-eu shop-us --yes')
    edit('    context: arn', '    cidrs: [203.0.113.0/24]\n$&')
    edit('    context: gke', '    policies: [signed-images]\n$&')
    home.write('project/policies/listed.yaml', READS_CONFIG_MAP)
    const line =
      'clusters add shop-eu --with controller,events,api,pull-secrets --pull-secret-namespaces default'
    const printed = await succeeds(`${line} --yes`)
    const api = variable('secrets.env', 'SHOP_EU_API_TOKEN')
    const pull = variable('secrets.env', 'SHOP_EU_PULL_SECRETS_TOKEN')
    const controller = variable('controller.env', 'SHOP_EU_CONTROLLER_TOKEN')
    const rights = [
      [api, 'namespaces/default/configmaps/allowed', 200],
      [api, 'namespaces/default/configmaps/other', 403],
      [api, 'namespaces/default/secrets/regcred', 403],
      [pull, 'namespaces/default/secrets/regcred', 404],
      [pull, 'namespaces/countersign-system/secrets/countersign-controller-token', 403],
      [controller, 'pods', 200],
      [controller, 'secrets', 403],
    ] as const
    for (const [token, where, code] of rights)
      await expect.poll(() => statusAs(token, `/api/v1/${where}`), { message: where }).toBe(code)
    expect(printed + read('secrets.env') + read('countersign.yaml')).not.toContain(controller)
    expect(statSync(path.join(project, 'controller.env')).mode & 0o777).toBe(0o600)
    expect(entries()[0].controller).toMatchObject({ sync: true, audit: true, reports: true })

    const after = snapshot()
    expect(await succeeds(line)).toMatch(/^shop-eu: unchanged/)
    expect(snapshot()).toEqual(after)
    await kubectl('delete secret -n countersign-system countersign-api-token')
    await succeeds(`${line} --yes`)
    const renewed = variable('secrets.env', 'SHOP_EU_API_TOKEN')
    expect(await statusAs(renewed, `/api/v1/${rights[0][1]}`)).toBe(200)

    await applyWebhooks()
    const reports = '/apis/openreports.io/v1alpha1/namespaces/default/reports'
    for (const [name, labels] of [
      ['ours', { 'countersign.dev/report': 'audit' }],
      ['theirs', {}],
    ] as const)
      await eu.api('POST', reports, {
        apiVersion: 'openreports.io/v1alpha1',
        kind: 'Report',
        metadata: { name, labels },
      })
    const made = await listOurs()
    expect((await run('clusters remove shop-eu', 'no')).code).toBe(2)
    expect(await listOurs()).toEqual(made)
    const known = eu.audit().length
    await succeeds('clusters remove shop-eu --yes')
    const deleted = eu
      .audit()
      .slice(known)
      .filter(({ verb }) => verb === 'delete')
      .map(({ objectRef }) => objectRef?.resource)
    expect(deleted.slice(0, 9)).toEqual([
      'validatingwebhookconfigurations',
      'mutatingwebhookconfigurations',
      ...Array(3).fill(['validatingadmissionpolicybindings', 'validatingadmissionpolicies']).flat(),
      'clusterrolebindings',
    ])
    expect([await listOurs(), await kubectl('get reports -o name')]).toEqual([
      [],
      'report.openreports.io/theirs\n',
    ])
    await finishNamespace()
    expect(JSON.stringify(snapshot())).not.toMatch(/shop.eu|kind: kubernetes/i)
    await succeeds('clusters remove shop-us --yes')
    expect(entries()).toMatchObject([{ name: 'my-cluster' }])
  })

  testReplacements()
  testTokens()

  test('remove keeps a cluster that would be locked out, unless it is said to be gone', async () => {
    await succeeds('clusters add shop-eu --yes')
    await applyWebhooks()
    const label =
      'label validatingwebhookconfiguration validate.countersign.dev kustomize.toolkit.fluxcd.io/name'
    async function expectKept(message: string) {
      const { code, out, err } = await run('clusters remove shop-eu --yes')
      expect(out, err).toContain(message)
      expect([code, entries()[0].name, (await listOurs()).length]).toEqual([2, 'shop-eu', 2])
    }
    await kubectl(`${label}=webhooks`)
    await expectKept(CLUSTERS_SAYS.managedByFlux)
    await kubectl(`${label}-`)
    const before = read('countersign.yaml')
    // The policy of init checks image volumes, so it cannot serve image reviews.
    const attestors = trusting({ data: read('image-signing.pub') })
    home.write('project/policies/signed-images.yaml', signedPolicy('signed-images', { attestors }))
    edit('    timeouts:', '    imageReview: { policies: [signed-images] }\n$&')
    await expectKept(CLUSTERS_SAYS.hasImageReviews)
    edit(/[\s\S]*/, before.replace(ARN, 'gone'))
    await expectKept(CLUSTERS_SAYS.configOnly)
    expect(await succeeds('clusters remove shop-eu --config-only --yes')).toContain(
      CLUSTERS_SAYS.blocksPods,
    )
    expect(entries()).toMatchObject([{ name: 'my-cluster' }])
  })
})
