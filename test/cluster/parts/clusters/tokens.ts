import { readFileSync, rmSync } from 'node:fs'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { countersign } from '#test/cli/harness.ts'
import { CLUSTERS_SAYS } from '#test/sentences/clusters.ts'
import {
  edit,
  env,
  finishNamespace,
  kubectl,
  listOurs,
  project,
  REPLACEMENTS,
  read,
  snapshot,
  statusAs,
  succeeds,
} from './setup.ts'

/** Where the tokens go, which of them need a deployment, and those of an earlier release. */
export function testTokens(): void {
  test('the advice to deploy is left out if neither the functions nor a controller change', async () => {
    const getNext = async (flags: string) =>
      CLUSTERS_SAYS.next.exec(await succeeds(`clusters add shop-eu ${flags}--yes`))?.[1]
    const dropKey = () => edit(REPLACEMENTS, '')
    expect(await getNext('')).toBe('deploy')
    expect(await getNext('--with replacements ')).toBe('deploy')
    dropKey()
    expect(await getNext('--with controller ')).toBe('deploy')
    expect(await getNext('--with replacements ')).toBe('deploy')
    await kubectl('delete clusterrolebinding countersign-verified')
    expect(await getNext('--with replacements ')).toBe('run')
    await succeeds('clusters remove shop-eu --yes')
    await finishNamespace()
  })

  test('a project with its sealing key in KMS gets its tokens in Secrets Manager', async () => {
    rmSync(project, { recursive: true })
    await countersign(['init', project, '--endpoint', 'https://127.0.0.1:1'])
    await succeeds('clusters add shop-eu --with controller,api --yes')
    async function readSecret(login: string) {
      const response = await fetch(`${env.AWS_ENDPOINT_URL}`, {
        method: 'POST',
        headers: {
          'x-amz-target': 'secretsmanager.GetSecretValue',
          authorization:
            'AWS4-HMAC-SHA256 Credential=test/20260101/eu-central-1/secretsmanager/aws4_request',
        },
        body: JSON.stringify({ SecretId: `countersign/default/logins/${login}` }),
      })
      return JSON.parse(JSON.parse(await response.text()).SecretString)
    }
    const { SHOP_EU_CONTROLLER_TOKEN: token } = await readSecret('controller')
    await expect.poll(() => statusAs(token, '/api/v1/pods')).toBe(200)
    expect(Object.keys(await readSecret('api'))).toEqual(['SHOP_EU_API_TOKEN'])
    expect(JSON.stringify(snapshot())).not.toContain(token)
    expect(await succeeds('clusters add shop-eu --with controller,api')).toMatch(
      /^shop-eu: unchanged/,
    )

    await succeeds('clusters remove shop-eu --yes')
    await finishNamespace()
    expect([await readSecret('controller'), parse(read('countersign.yaml')).secrets]).toEqual([
      {},
      undefined,
    ])
  })

  test('rbac leaves a stored account in kube-system working, and remove deletes that account too', async () => {
    await succeeds('clusters add shop-eu --yes')
    const recorded = JSON.parse(
      readFileSync(
        new URL('../../../compat/0.3.0/data/out/projects.json', import.meta.url),
        'utf8',
      ),
    )
    const [, { kept: items }] = Object.entries<{ kept: object[] }>(recorded).find(([line]) =>
      /rbac .*--for events/.test(line),
    )!
    await kubectl('apply -f -', { apiVersion: 'v1', kind: 'List', items })
    const old = (await kubectl('create token -n kube-system countersign-events')).trim()
    await kubectl('apply -f -', await succeeds('rbac --cluster shop-eu --for events'))
    const readNew = async () =>
      atob(
        await kubectl(
          'get secret -n countersign-system countersign-events-token -o jsonpath={.data.token}',
        ),
      )
    const pod = '/api/v1/namespaces/default/pods/web'
    await expect
      .poll(async () => [await statusAs(old, pod), await statusAs(await readNew(), pod)])
      .toEqual([404, 404])

    await succeeds('clusters remove shop-eu --yes')
    await finishNamespace()
    expect(await listOurs()).toEqual([])
  })
}
