import { expect, onTestFinished, test } from 'vitest'
import { BREAK_GLASS_LABEL, BREAK_GLASS_POLICY } from '#shared/tools/webhook/selectors.ts'
import { readBlocks } from '../guide.ts'
import { pod } from '../objects.ts'
import { RBAC, waitForRbac } from '../rbac.ts'
import { ADMISSION } from '../sync.ts'
import { succeeded } from '../workspace.ts'
import { applyWebhooks, eu, first, home, kubectl, listOurs, read, run, succeeds } from './setup.ts'

const NAMESPACES = '/api/v1/namespaces'
const LABELLED = { [BREAK_GLASS_LABEL]: 'true' }

/** Every user has every verb on namespaces, and every right inside `shop`. */
async function createUsers(): Promise<void> {
  const roles = {
    tenant: {
      apiGroups: [''],
      resources: ['namespaces', 'namespaces/finalize', 'namespaces/status'],
    },
    keeper: {
      apiGroups: ['admissionregistration.k8s.io'],
      resources: ['validatingadmissionpolicybindings'],
    },
  }
  for (const [name, rule] of Object.entries(roles))
    await eu.api('POST', `${RBAC}/clusterroles`, {
      metadata: { name },
      rules: [{ ...rule, verbs: ['*'] }],
    })
  for (const name of ['shop', 'lab']) await eu.api('POST', NAMESPACES, { metadata: { name } })
  for (const line of [
    'clusterrolebinding tenant --clusterrole tenant --user tenant --user on-call --user keeper',
    'clusterrolebinding keeper --clusterrole keeper --user keeper',
    'clusterrolebinding admin --clusterrole cluster-admin --user admin',
    'rolebinding tenant -n shop --clusterrole cluster-admin --user tenant',
  ])
    await kubectl(`create ${line}`)
  const [grant] = readBlocks('operations.md', 'Grant break-glass', 'sh')
  succeeded(await first.run('sh', ['-ec', grant]))
  await waitForRbac(eu.api)
}

/** Sends a request as a user who is in a group of the same name. */
async function ask(user: string, method: string, where: string, body: object): Promise<string> {
  const headers = { 'impersonate-user': user, 'impersonate-group': user }
  const { code, text } = await eu.send(method, NAMESPACES + where, body, undefined, headers)
  if (code < 300) return 'admitted'
  return code === 403 && text.includes(`'${BREAK_GLASS_POLICY}'`) ? 'denied' : text
}

const create = (user: string, metadata: object) => ask(user, 'POST', '?dryRun=All', { metadata })

const patch = (user: string, labels: object, where = '/shop?dryRun=All') =>
  ask(user, 'PATCH', where, { metadata: { labels } })

async function finalize(user: string, labels: object): Promise<string> {
  const stored = JSON.parse(await eu.api('GET', `${NAMESPACES}/shop`))
  const metadata = { ...stored.metadata, labels: { ...stored.metadata.labels, ...labels } }
  return ask(user, 'PUT', '/shop/finalize?dryRun=All', { ...stored, metadata })
}

async function listNotes(): Promise<string[]> {
  const { problems } = JSON.parse((await run('status -o json')).out).clusters[0]
  return problems
    .filter(({ type }: { type: string }) => type === 'break-glass-unguarded')
    .map(({ level, fix }: { level: string; fix: string }) => `${level} ${fix}`)
}

/** The policy that limits who may add the break-glass label. No function runs in these tests. */
export function testBreakGlass(): void {
  test('only holders of the permission add the break-glass label, while the functions are down', async () => {
    await createUsers()
    const policy = read('policies/signed-images.yaml').replace('[Audit]', '[Deny]')
    home.write('project/policies/signed-images.yaml', policy)
    await succeeds('clusters add shop-eu --yes')
    onTestFinished(async () => void (await succeeds('clusters remove shop-eu --yes')))
    await applyWebhooks()
    const tryPod = () => ask('tenant', 'POST', '/shop/pods?dryRun=All', pod('registry.test/web:1'))
    await expect.poll(tryPod).toContain('failed calling webhook')
    await expect.poll(() => patch('tenant', LABELLED)).toBe('denied')

    // biome-ignore format: one row per line
    const rows: [string, Promise<string>, string][] = [
      ['a new namespace with the label', create('tenant', { name: 'new', labels: LABELLED }), 'denied'],
      ['one with a generated name', create('tenant', { generateName: 'new-', labels: LABELLED }), 'denied'],
      ['a new namespace without it', create('tenant', { name: 'new' }), 'admitted'],
      ['an empty value', patch('tenant', { [BREAK_GLASS_LABEL]: '' }), 'denied'],
      ['another label', patch('tenant', { team: 'shop' }), 'admitted'],
      ['the subresource status', patch('tenant', LABELLED, '/shop/status?dryRun=All'), 'denied'],
      ['the subresource finalize', finalize('tenant', LABELLED), 'denied'],
      ['a holder in another namespace', patch('on-call', LABELLED, '/lab?dryRun=All'), 'denied'],
      ['an administrator', patch('admin', LABELLED), 'admitted'],
      ["an administrator's new namespace", create('admin', { generateName: 'new-', labels: LABELLED }), 'admitted'],
      ['somebody who may delete the binding', patch('keeper', LABELLED), 'admitted'],
    ]
    for (const [name, answer, expected] of rows) expect.soft(await answer, name).toBe(expected)

    expect(await patch('on-call', LABELLED, '/shop')).toBe('admitted')
    await expect.poll(tryPod).toBe('admitted')
    expect([
      await patch('tenant', { team: 'shop' }),
      await finalize('tenant', {}),
      await patch('tenant', { [BREAK_GLASS_LABEL]: null }, '/shop'),
      await patch('tenant', LABELLED),
    ]).toEqual(['admitted', 'admitted', 'admitted', 'denied'])
  })

  test('status notes a break-glass policy that is missing or changed, and its advice repairs that', async () => {
    await succeeds('clusters add shop-eu --yes')
    await applyWebhooks()
    expect(await listNotes()).toEqual([])
    await kubectl(`delete validatingadmissionpolicybinding ${BREAK_GLASS_POLICY}`)
    const noted = [expect.stringMatching(/^note run `countersign clusters add shop-eu`/)]
    expect(await listNotes()).toEqual(noted)
    await kubectl('apply -f -', await succeeds('rbac --cluster shop-eu --for audit --group ci'))
    expect(await listNotes()).toEqual([])
    await eu.api('PATCH', `${ADMISSION}/validatingadmissionpolicies/${BREAK_GLASS_POLICY}`, {
      spec: { matchConditions: [{ name: 'off', expression: 'false' }] },
    })
    expect(await listNotes()).toEqual(noted)
    await succeeds('clusters add shop-eu --yes')
    expect(await listNotes()).toEqual([])
    await succeeds('clusters remove shop-eu --yes')
    expect(await listGuard()).toEqual([])
    expect(await listOurs()).toEqual([])
  })

  test('a login that may not create the break-glass policy adds the cluster, with a warning', async () => {
    expect(await succeeds('clusters add shop-eu --context eu --yes')).toMatch(
      /warning: the policy countersign-break-glass could not be set up.*shop-eu: saved/s,
    )
    expect(await listGuard()).toEqual([])
  })
}

async function listGuard(): Promise<string[]> {
  const kinds = 'validatingadmissionpolicies,validatingadmissionpolicybindings'
  const names = await kubectl(`get ${kinds} -o name`)
  return names.split('\n').filter((name) => name.includes(BREAK_GLASS_POLICY))
}
