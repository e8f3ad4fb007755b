import { readFileSync } from 'node:fs'
import path from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { parse } from 'yaml'
import { createList } from '#shared/tools/fleet/rbac/verified-list.ts'
import { LOGIN, writeHtpasswd } from '#test/clients/parts/locked-registries.ts'
import { serveRegistry } from '#test/clients/parts/registries.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { NETWORK_SAYS } from '#test/sentences/network.ts'
import type { Namespace } from './parts/namespace.ts'
import { imagesOf, pod, workload } from './parts/objects.ts'
import { DENIED } from './parts/policies.ts'
import { describeCluster, images, stage } from './parts/suite.ts'
import { ROLE } from './parts/verified-list/shop.ts'
import { succeeded } from './parts/workspace.ts'

const ACCOUNT = 'countersign-pull-secrets'
const NAMED = { imagePullSecrets: [{ name: 'regcred' }] }

describeCluster('pull secrets, under the rights that rbac prints', () => {
  let host: string
  let shop: Namespace
  let rival: Namespace
  let unlisted: Namespace
  const locked = (image: string) => image.replace(stage.registry.host, host)

  async function createSecret(namespace: Namespace, password: string): Promise<void> {
    const login = `--docker-server=${host} --docker-username=${LOGIN.username} --docker-password=${password}`
    succeeded(await namespace.kubectl(`create secret docker-registry regcred ${login}`))
  }

  beforeAll(async () => {
    const { workspace, plane, project, functions } = stage
    // A second Distribution serves the same images, but only after a login.
    const storage = { filesystem: { rootdirectory: path.join(workspace.folder, 'registry') } }
    const auth = { htpasswd: { realm: 'registry', path: writeHtpasswd(workspace) } }
    host = await serveRegistry(workspace, 'docker-registry', { config: { storage, auth } })
    shop = await stage.namespace('shop')
    rival = await stage.namespace('rival')
    unlisted = await stage.namespace('unlisted')
    await createSecret(shop, LOGIN.password)
    await createSecret(rival, 'guessed')
    await createSecret(unlisted, LOGIN.password)
    const kubeconfig = parse(readFileSync(path.join(workspace.folder, '.kube/config'), 'utf8'))
    const pullSecrets = {
      server: kubeconfig.clusters[0].cluster.server,
      tokenEnv: 'PULL_TOKEN',
      caFile: 'ca.pem',
      namespaces: ['shop', 'rival'],
      names: ['regcred', 'gone'],
    }
    const setup = {
      policies: [stage.policy('signed', { matchImageReferences: [{ glob: `${host}/*` }] })],
      registries: { allow: [host], plainHttp: [host] },
      cluster: { cidrs: ['127.0.0.1/32'], pullSecrets, pin: 'workloads' },
    }
    project.write(setup)
    const { stdout } = await project.countersign('rbac --cluster prod-eu --for pull-secrets')
    succeeded(await plane.kubectl('apply -f -', stdout))
    const token = succeeded(await plane.kubectl(`create token ${ACCOUNT} -n countersign-system`))
    functions.env.PULL_TOKEN = token.stdout.trim()
    await stage.install(setup)
  })

  test("a Pod's secret verifies its images, and only in its own namespace", async () => {
    const signed = pod(locked(images.signed.tag), {}, NAMED)
    expect(imagesOf(await shop.create(signed))).toEqual([locked(images.signed.pinned)])
    const unsigned = pod(locked(images.unsigned.tag), { name: 'unsigned' }, NAMED)
    expect(await shop.refuseCreation(unsigned)).toContain(DENIED)
    const pinned = pod(locked(images.signed.pinned), {}, NAMED)
    expect(await rival.refuseCreation(pinned)).toContain('tried: rival/regcred')
    expect(await unlisted.refuseCreation(pinned)).toContain(NETWORK_SAYS.needsLogin)
    const gone = { imagePullSecrets: [{ name: 'gone' }] }
    expect(
      await shop.refuseCreation(pod(locked(images.signed.tag), { name: 'gone' }, gone)),
    ).toContain(ADMISSION_SAYS.noPullSecret('shop/gone'))
  })

  test("a service account's secret serves a Deployment and its Pods", async () => {
    const account = {
      apiVersion: 'v1',
      kind: 'ServiceAccount',
      metadata: { name: 'api' },
      ...NAMED,
    }
    succeeded(await shop.kubectl('create -f -', account))
    const deployment = workload('Deployment', locked(images.alsoSigned.tag), { name: 'api' })
    deployment.spec.template!.spec.serviceAccountName = 'api'
    const pinned = locked(images.alsoSigned.pinned)
    expect(imagesOf(await shop.create(deployment))).toEqual([pinned])
    await expect.poll(() => shop.images('Pod'), { timeout: 60_000 }).toContain(pinned)
  })

  test.each([
    ['get secret/regcred -n shop', 'yes'],
    ['get secret/database -n shop', 'no'],
    ['list secrets -n shop', 'no'],
    ['get secret/regcred -n unlisted', 'no'],
  ])('the login may %s: %s', async (action, answer) => {
    const user = `system:serviceaccount:countersign-system:${ACCOUNT}`
    const { stdout } = await stage.plane.kubectl(`auth can-i ${action} --as=${user}`)
    expect(stdout.trim()).toBe(answer)
  })

  test(
    "the project's commands take its login from secrets.env, and a refresh without it keeps the list",
    FULL_ONLY,
    async () => {
      const { workspace, plane, project, functions } = stage
      const credentials = [{ host, usernameEnv: 'ROBOT', passwordEnv: 'PASSWORD' }]
      Object.assign(functions.env, { ROBOT: LOGIN.username, PASSWORD: LOGIN.password })
      await stage.install({
        policies: [stage.policy('signed', { matchImageReferences: [{ glob: `${host}/*` }] })],
        registries: { allow: [host], plainHttp: [host], credentials },
        cluster: { context: 'test', replacements: { validHours: 24 } },
      })
      const { role, binding } = createList('prod-eu')
      for (const each of [role, binding]) succeeded(await plane.kubectl('create -f -', each))
      const pinned = locked(images.signed.pinned)
      await shop.create(workload('CronJob', pinned, { name: 'report' }))
      const save = (password: string) =>
        workspace.write('secrets.env', `ROBOT=${LOGIN.username}\r\nPASSWORD='${password}'\r\n`)
      async function refresh() {
        const line = 'countersign sync --refresh-only --token-file cluster.token -o json'
        const { code, stdout } = await project.shell(line)
        const stored = await plane.api('GET', ROLE)
        return {
          code,
          isListed: stored.includes(pinned),
          ...JSON.parse(stdout).clusters[0].replacements,
        }
      }

      save(LOGIN.password)
      await project.countersign(`verify ${pinned}`)
      const audited = JSON.parse((await project.shell('countersign audit -o json')).stdout)
      expect(audited.attestors[0].images).toBeGreaterThan(0)
      expect(await refresh()).toMatchObject({ code: 0, isListed: true, unverified: [] })
      save('')
      expect(await refresh()).toMatchObject({ code: 2, isListed: true, removed: 0, renewed: 0 })
      save('revoked')
      expect(await refresh()).toMatchObject({ code: 2, isListed: false })
    },
  )
})
