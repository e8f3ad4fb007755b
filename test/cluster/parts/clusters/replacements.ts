import { expect, onTestFinished, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { DIGEST_MAP, formatMapRules } from '#shared/tools/webhook/digest-map/format.ts'
import { countersign } from '#test/cli/harness.ts'
import { CLUSTERS_SAYS } from '#test/sentences/clusters.ts'
import { apiSender } from '../api.ts'
import { succeeded } from '../workspace.ts'
import {
  applyWebhooks,
  ca,
  edit,
  entries,
  env,
  eu,
  finishNamespace,
  HAS_MAP,
  home,
  kubectl,
  listOurs,
  REPLACEMENTS,
  read,
  run,
  server,
  snapshot,
  succeeds,
  variable,
} from './setup.ts'

/** Tries the controller's rights on the digest map, and has `line` repair the map's policy. */
async function checkMap(line: string): Promise<void> {
  const send = apiSender(server, ca, variable('controller.env', 'SHOP_EU_CONTROLLER_TOKEN'))
  const stored = async (where: string) => JSON.parse((await eu.send('GET', where)).text)
  const role = `/apis/rbac.authorization.k8s.io/v1/clusterroles/${DIGEST_MAP}`
  const put = async (rules: object[]) =>
    (await send('PUT', role, { ...(await stored(role)), rules })).code
  const digest = `sha256:${'a'.repeat(64)}`
  const rules = formatMapRules([{ namespace: 'shop', owner: 'a', tag: 'web:1', digest }])
  await expect.poll(() => put(rules)).toBe(200)
  expect(await put([{ apiGroups: [''], resources: ['secrets'], verbs: ['get'] }])).toBe(403)
  const [policies, bindings] = ['policies', 'policybindings'].map(
    (each) => `/apis/admissionregistration.k8s.io/v1/mutatingadmission${each}`,
  ) as [string, string]
  for (const all of [policies, bindings]) {
    const where = `${all}/${DIGEST_MAP}`
    const object = await stored(where)
    const answers = [
      await send('GET', where),
      await send('PUT', where, object),
      await send('POST', all, object),
      await send('DELETE', where),
    ]
    expect(answers.map(({ code }) => code)).toEqual([200, 403, 403, 403])
  }
  expect(await succeeds(line)).toMatch(/^shop-eu: unchanged/)

  const where = `${policies}/${DIGEST_MAP}`
  const { spec, ...policy } = await stored(where)
  const matchConditions = [...spec.matchConditions, { name: 'off', expression: 'false' }]
  await eu.api('PUT', where, { ...policy, spec: { ...spec, matchConditions } })
  await succeeds(line)
  expect((await stored(where)).spec).toEqual(spec)
  await kubectl('apply -f -', await succeeds('rbac --cluster shop-eu'))
  expect((await stored(role)).rules).toEqual(rules)
}

/** The verified list and the digest map that `clusters add --with replacements` sets up. */
export function testReplacements(): void {
  test('--with replacements works beside the libraries, and no other run restores a deleted binding', async () => {
    const library = async (name: string) =>
      (await countersign(['library', name, '--action=Deny'])).out
    const libraries = (await library('restricted')) + (await library('good-practices'))
    onTestFinished(
      async () => void (await kubectl('delete validatingadmissionpolicybindings --all')),
    )
    const items = parseAllDocuments(libraries).map((each) => each.toJS())
    const exemption = "r.?apiGroups.orValue([]) == ['verified.countersign.dev'] || "
    const earlier = JSON.stringify({ apiVersion: 'v1', kind: 'List', items }).replace(exemption, '')
    await kubectl('apply -f -', earlier)
    await succeeds('clusters add shop-eu --yes')
    const line = 'clusters add shop-eu --with controller,replacements'
    const tryIt = async () => (await run(`${line} --dry-run`)).out
    await expect.poll(tryIt).toContain(CLUSTERS_SAYS.earlierLibrary)
    const before = snapshot()
    expect([(await run(`${line} --yes`)).code, snapshot(), await listOurs()]).toEqual([
      2,
      before,
      [],
    ])
    await kubectl('apply -f -', libraries)
    await expect.poll(tryIt).toContain(CLUSTERS_SAYS.createsList)
    expect((await tryIt()).includes(CLUSTERS_SAYS.tagsDoNotComeBack)).toBe(!HAS_MAP)
    edit(/^pin: pods$/m, 'pin: workloads')
    expect(await tryIt()).not.toContain('pin: pods')
    await succeeds('clusters add shop-eu --with controller --yes')
    await succeeds(`${line} --yes`)
    expect(entries()[0]).toMatchObject({
      replacements: { validHours: 24 },
      controller: { replacements: true },
    })

    const send = apiSender(server, ca, variable('controller.env', 'SHOP_EU_CONTROLLER_TOKEN'))
    const rbac = '/apis/rbac.authorization.k8s.io/v1'
    const role = `${rbac}/clusterroles/countersign-verified`
    const binding = `${rbac}/clusterrolebindings/countersign-verified`
    const stored = async (where: string) => JSON.parse((await eu.send('GET', where)).text)
    const put = async (rule: object) =>
      (await send('PUT', role, { ...(await stored(role)), rules: [rule] })).code
    const entry = {
      apiGroups: ['verified.countersign.dev'],
      resources: ['hash'],
      verbs: ['pinned'],
      resourceNames: ['a'],
    }
    await expect.poll(() => put(entry)).toBe(200)
    expect(await put({ apiGroups: [''], resources: ['secrets'], verbs: ['get'] })).toBe(403)
    expect(await succeeds(line)).toMatch(/^shop-eu: unchanged/)

    const { roleRef, subjects } = await stored(binding)
    await kubectl('delete clusterrolebinding countersign-verified')
    const again = { metadata: { name: 'countersign-verified' }, roleRef, subjects }
    expect((await send('POST', `${rbac}/clusterrolebindings`, again)).code).toBe(403)
    const printed = await succeeds('clusters add shop-eu --with controller,events --yes')
    expect((await eu.send('GET', binding)).code).toBe(404)
    await succeeds(`${CLUSTERS_SAYS.restoreList.exec(printed)?.[1]} --yes`)
    await kubectl('apply -f -', await succeeds('rbac --cluster shop-eu'))
    expect([await stored(binding), await stored(role)]).toMatchObject([
      { subjects },
      { rules: [entry] },
    ])

    const withKey = read('countersign.yaml')
    edit(REPLACEMENTS, '')
    await succeeds('clusters add shop-eu --with controller --yes')
    expect((await listOurs()).join()).not.toMatch(/verified|replacements|digests/)
    home.write('project/countersign.yaml', withKey)
    await succeeds('clusters add shop-eu --with controller --yes')
    expect((await eu.send('GET', binding)).code).toBe(200)
    const removed = await succeeds('clusters remove shop-eu --yes')
    await finishNamespace()
    expect(await listOurs()).toEqual([])

    const listBindings = () => kubectl('get validatingadmissionpolicybindings -o name')
    expect(await listBindings()).toContain('countersign-restricted-')
    const advised = CLUSTERS_SAYS.libraryStays.exec(removed)?.[1] ?? ''
    succeeded(
      await home.run(
        'kubectl',
        advised.split(' ').map((word) => word.replaceAll("'", '')),
        { env },
      ),
    )
    expect(await listBindings()).toBe('')
  })

  test('the digest map is set up and repaired where the server can have it, and no login may write its policy', async () => {
    const line = 'clusters add shop-eu --with controller,replacements --yes'
    await succeeds(line)
    expect(entries()[0].replacements).toEqual({ validHours: 24, ...(HAS_MAP && { tags: true }) })
    if (HAS_MAP) await checkMap(line)
    else {
      edit(/^ +kubernetes:.*\n/m, '')
      edit(/^( +)validHours.*$/m, '$1tags: true')
      const { code, out } = await run(line)
      expect([code, out]).toEqual([2, expect.stringContaining(CLUSTERS_SAYS.tooOldForMap)])
    }
    await applyWebhooks()
    const [status] = JSON.parse((await run('status -o json')).out).clusters
    const { checks } = JSON.parse((await run('doctor --cluster shop-eu -o json')).out)
    expect([
      status.replacements.mappedTags,
      JSON.stringify(status.problems).match(/digest-map-[a-z-]+/g),
      checks.filter(({ check }: { check: string }) => check === 'digest map'),
    ]).toMatchObject(
      HAS_MAP ? [1, null, []] : [undefined, ['digest-map-unsupported'], [{ status: 'fail' }]],
    )
    await succeeds('clusters remove shop-eu --yes')
    await finishNamespace()
    expect(await listOurs()).toEqual([])
  })

  test("a second project neither takes nor deletes the list of the cluster's first", async () => {
    await succeeds('clusters add shop-eu --with replacements --yes')
    const webhook = {
      name: 'signed.validate.first.example.com',
      clientConfig: { url: `https://127.0.0.1:2/v1/shop-eu/${'x'.repeat(32)}/ivpol/validate` },
      matchConditions: [
        { name: 'listed', expression: "request.name != 'verified.countersign.dev'" },
      ],
      sideEffects: 'None',
      admissionReviewVersions: ['v1'],
    }
    const metadata = { name: 'validate.first.example.com' }
    const where = '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations'
    await eu.api('POST', where, { metadata, webhooks: [webhook] })
    const { code, out } = await run('clusters add shop-eu --with replacements --yes')
    expect([code, out]).toEqual([2, expect.stringContaining(CLUSTERS_SAYS.oneList)])
    edit(REPLACEMENTS, '')
    await succeeds('clusters add shop-eu --with controller --yes')
    expect((await listOurs()).filter((name) => name.endsWith('-verified'))).toHaveLength(2)
    await kubectl(`delete validatingwebhookconfiguration ${metadata.name}`)
    await succeeds('clusters remove shop-eu --yes')
    await finishNamespace()
  })
}
