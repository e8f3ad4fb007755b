import { existsSync } from 'node:fs'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { hashToken } from '#cli/common/logins/token.ts'
import { CLUSTERS_SAYS } from '#test/sentences/clusters.ts'
import { SERVER_VERSION } from '../version.ts'
import {
  ARN,
  ca,
  edit,
  entries,
  finishNamespace,
  kubectl,
  listOurs,
  project,
  read,
  run,
  server,
  snapshot,
  succeeds,
  us,
} from './setup.ts'

/** Which contexts `clusters add` takes, and what it writes into the config. */
export function testAdding(): void {
  test.each([
    ['without a terminal', 'clusters add --all', undefined, CLUSTERS_SAYS.needsYes],
    ['on any answer but yes', 'clusters add --all', 'n', CLUSTERS_SAYS.nothingChanged],
    ['under --dry-run', 'clusters add --all --dry-run --with api', undefined, ''],
  ])('--all lists the contexts and changes nothing %s', async (_, line, answer, message) => {
    const before = snapshot()
    const { code, out, err } = await run(line, answer)
    expect(out).toMatch(
      new RegExp(`^shop-eu: context arn:.*${CLUSTERS_SAYS.sameCluster('eu')}$`, 'm'),
    )
    expect([code, snapshot(), await listOurs()]).toEqual([2, before, []])
    expect(err).toContain(message)
  })

  test('--all adds each cluster once, in the place of the placeholder, although one context fails', async () => {
    edit('    timeouts:', '    mode: audit # For now.\n$&')
    const comments = read('countersign.yaml').match(/#.*/g)
    const { code, out } = await run('clusters add --all', 'y')
    expect(out).toMatch(/gone: failed\n {2}error: .*ECONNREFUSED/)
    expect(out).toContain(`warning: ${CLUSTERS_SAYS.covers('cilium')}`)
    const hashOf = async (name: string) => [await hashToken(read(`tokens/${name}.token`).trim())]
    const common = {
      kubernetes: SERVER_VERSION,
      mode: 'audit',
      timeouts: { mutateSeconds: 10, validateSeconds: 5 },
    }
    expect([code, ...entries()]).toEqual([
      2,
      {
        ...common,
        name: 'shop-eu',
        context: ARN,
        server,
        caFile: 'clusters/shop-eu-ca.pem',
        tokens: await hashOf('shop-eu'),
      },
      expect.objectContaining({
        ...common,
        name: 'shop-us',
        tokens: await hashOf('shop-us'),
        webhooks: {
          namespaceSelector: {
            matchExpressions: [
              { key: 'kubernetes.io/metadata.name', operator: 'NotIn', values: ['kube-flannel'] },
            ],
          },
        },
      }),
    ])
    expect([read('clusters/shop-eu-ca.pem'), read('countersign.yaml').match(/#.*/g)]).toEqual([
      ca,
      comments,
    ])
    expect(existsSync(path.join(project, 'tokens/my-cluster.token'))).toBe(false)
    await succeeds('lint')

    const after = snapshot()
    const again = JSON.parse((await run('clusters add --all -o json')).out).clusters
    expect(again.map(({ status }: { status: string }) => status)).toEqual([
      'unchanged',
      'unchanged',
      'failed',
    ])
    expect(snapshot()).toEqual(after)
  })

  test('names the namespaces of controllers that fail closed on Pods, and excludes the one that is its own', async () => {
    const byName = (operator: string, ...values: string[]) => ({
      matchExpressions: [{ key: 'kubernetes.io/metadata.name', operator, values }],
    })
    const rules = (resource: string) => [
      { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: [resource] },
    ]
    const controllers = {
      kyverno: { namespaceSelector: byName('NotIn', 'kyverno') },
      default: { namespaceSelector: byName('NotIn', 'default') },
      'opt-in': { namespaceSelector: byName('In', 'shop') },
      'fails-open': { namespaceSelector: byName('NotIn', 'fails-open'), failurePolicy: 'Ignore' },
      'other-kinds': { rules: rules('podtemplates') },
      'kube-system': {},
    }
    for (const name of Object.keys(controllers))
      await us.send('POST', '/api/v1/namespaces', { metadata: { name } })
    const where = '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations'
    await us.api('POST', where, {
      metadata: { name: 'others' },
      webhooks: Object.entries(controllers).map(([namespace, settings]) => ({
        name: `${namespace}.example.com`,
        clientConfig: { service: { namespace, name: 'nowhere' } },
        rules: rules('pods'),
        sideEffects: 'None',
        admissionReviewVersions: ['v1'],
        ...settings,
      })),
    })
    onTestFinished(async () => void (await us.send('DELETE', `${where}/others`)))
    const listNamed = async (flags: string) =>
      (await succeeds(`clusters add shop-us ${flags}`)).match(CLUSTERS_SAYS.otherControllers)
    expect(await listNamed('--dry-run --no-exclusions')).toEqual([
      CLUSTERS_SAYS.coverController('default'),
      CLUSTERS_SAYS.coverController('kyverno'),
      CLUSTERS_SAYS.coverController('opt-in'),
    ])
    expect((await listNamed('--yes'))?.sort()).toEqual([
      CLUSTERS_SAYS.coverController('default'),
      CLUSTERS_SAYS.coverController('opt-in'),
      CLUSTERS_SAYS.excludeController('kyverno'),
    ])
    expect(entries()[0].webhooks.namespaceSelector).toEqual(
      byName('NotIn', 'kube-flannel', 'kyverno'),
    )
  })

  test('a placeholder that is in use stays, and an existing cluster loses no coverage', async () => {
    edit('    timeouts:', '    cidrs: [203.0.113.0/24]\n$&')
    await succeeds('clusters add shop-us --no-exclusions --yes')
    expect(await succeeds('clusters add shop-us')).toContain(CLUSTERS_SAYS.covers('kube-flannel'))
    expect(entries()).toMatchObject([{ name: 'my-cluster' }, { name: 'shop-us' }])
    expect(entries()[1]).not.toHaveProperty('webhooks')
  })

  test.each([
    ['clusters add', CLUSTERS_SAYS.noNames],
    ['clusters add nowhere', CLUSTERS_SAYS.noContext('nowhere')],
    ['clusters add Eu --context eu', CLUSTERS_SAYS.invalidName],
    [`clusters add again --context ${ARN}`, CLUSTERS_SAYS.knownAs('shop-eu')],
    [
      'clusters add shop-eu --context gke_acme_us-east1_shop-us',
      CLUSTERS_SAYS.nameTaken('shop-eu', 'arn:'),
    ],
    ['clusters add shop-eu --with pull-secrets', CLUSTERS_SAYS.needsNamespaces],
    [
      'clusters add shop-eu --with pull-secrets --pull-secret-namespaces default',
      CLUSTERS_SAYS.needsSecondFactor,
    ],
    [
      'clusters add shop-eu --with controller --test-namespace absent',
      CLUSTERS_SAYS.noNamespace('absent'),
    ],
    ['clusters remove nowhere', CLUSTERS_SAYS.noCluster('nowhere')],
  ])('%s is refused', async (line, message) => {
    await succeeds('clusters add shop-eu --yes')
    const before = snapshot()
    const { code, out, err } = await run(`${line} --yes`)
    expect(out + err).toContain(message)
    expect([code, snapshot(), await listOurs()]).toEqual([2, before, []])
  })

  test("no token is put into somebody else's namespace of our name", async () => {
    await kubectl('create namespace countersign-system')
    const { code, out } = await run('clusters add shop-eu --with controller --yes')
    expect(out).toContain(CLUSTERS_SAYS.notOurs)
    expect([code, await listOurs()]).toEqual([2, []])
    await kubectl('delete namespace countersign-system --wait=false')
    await finishNamespace()
  })
}
