// @module-tag full

import { appendFileSync, chmodSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { LOGIN, writeHtpasswd } from '#test/clients/parts/locked-registries.ts'
import { type Block, blockUnder, readPage } from '#test/docs/pages.ts'
import { call } from '#test/fakes/served.ts'
import { Scratch } from '#test/package/scratch.ts'
import { VERIFY_SAYS } from '#test/sentences/signatures.ts'
import { startCloud } from './parts/aws/cloud.ts'
import { startApiServer } from './parts/control-plane.ts'
import { freePort } from './parts/ports.ts'
import { CLI, isMissing, MISSING, SEARCH_PATH } from './parts/programs.ts'
import { startRegistry } from './parts/registry.ts'
import { Terminal } from './parts/saved-steps/terminal.ts'
import { runPod, tryPod } from './parts/saved-steps/traffic.ts'
import { startCluster } from './parts/saved-steps/world.ts'
import { LACKS_TERRAFORM, openTerraformProject } from './parts/terraform.ts'
import { listDeployed } from './parts/terraform-plans.ts'
import { succeeded, Workspace } from './parts/workspace.ts'

// The tests follow docs/start/signed-images.md in their order, with a key and a registry's password.

const LACKS_PROGRAMS = MISSING.length > 0 || LACKS_TERRAFORM || ['script', 'aws'].some(isMissing)

/** Serves the workspace's images again, with TLS and a password. Returns the host and its CA. */
async function serveLockedRegistry(workspace: Workspace) {
  const host = `127.0.0.1:${await freePort()}`
  const { ca, cert, key } = await createDevCertificates({ hosts: ['127.0.0.1'] })
  const tls = {
    certificate: workspace.write('tls.crt', cert),
    key: workspace.write('tls.key', key),
  }
  const config = workspace.write('locked.yaml', {
    version: '0.1',
    storage: { filesystem: { rootdirectory: path.join(workspace.folder, 'registry') } },
    http: { addr: host, tls },
    auth: { htpasswd: { realm: 'registry', path: writeHtpasswd(workspace) } },
  })
  const asksForLogin = async () => (await call(`https://${host}/v2/`, { ca })).status === 401
  await workspace.serve('docker-registry', ['serve', config], asksForLogin)
  return { host, ca }
}

/** What the page's reader has: signed images, a cluster, an AWS account and a terminal. */
async function startReader(workspace: Workspace) {
  const registry = await startRegistry(workspace)
  await registry.newKey('cosign')
  const api = await registry.push('shop/api', { key: 'cosign', format: 'bundle' })
  const legacy = await registry.push('shop/legacy')
  await registry.push('shop/test')
  const { host, ca } = await serveLockedRegistry(workspace)
  const cloud = await startCloud(workspace, registry.host)
  appendFileSync(cloud.network.SSL_CERT_FILE, ca)
  const cluster = await startCluster(workspace, cloud, 'prod-eu', startApiServer)
  const nameImage = (name: string) => `${host}/shop/${name}:1`
  for (const [name, { pinned }] of Object.entries({ api, legacy }))
    await runPod(cluster, name, nameImage(name), pinned.replace(registry.host, host))
  const program = `#!/bin/sh\nexec '${process.execPath}' '${CLI}' "$@"\n`
  chmodSync(workspace.write('bin/countersign', program), 0o700)
  const terminal = new Terminal(workspace, {
    ...cloud.tofu.env,
    ...cloud.lambda,
    ...cloud.network,
    TF_INPUT: '1',
    // These only save time.
    TF_CLI_ARGS_apply: '-concise -parallelism=40 -refresh=false',
    KUBECONFIG: cluster.kubeconfig,
    PATH: `${workspace.folder}/bin:${SEARCH_PATH}`,
    AWS_PAGER: '',
    REGISTRY_USERNAME: LOGIN.username,
    REGISTRY_PASSWORD: LOGIN.password,
    npm_config_update_notifier: 'false',
  })
  const page = readPage('docs/start/signed-images.md')
    .replaceAll('registry.example.com', host)
    .replaceAll(':1.4.2', ':1')

  async function paste({ text, output }: Block, exitCode = 0): Promise<void> {
    const shown = await terminal.run(`set -e\n${text}`, exitCode)
    if (output !== undefined) expect(shown, text).toMatch(output)
  }

  return {
    cloud,
    cluster,
    terminal,
    nameImage,
    signLegacy: () => registry.sign(legacy, 'cosign'),
    follow: (heading: string, { index = 0, exitCode = 0 } = {}) =>
      paste(blockUnder(page, heading, index), exitCode),
  }
}

describe.skipIf(LACKS_PROGRAMS)('the page from an empty folder to Deny', () => {
  let workspace: Workspace
  let reader: Awaited<ReturnType<typeof startReader>>
  beforeAll(async () => {
    workspace = new Workspace()
    reader = await startReader(workspace)
  })
  afterAll(() => workspace.close())

  test("a new project verifies cosign's signature once the login is stored", async () => {
    const { follow, terminal } = reader
    await follow('Create the project')
    terminal.folder = path.join(workspace.folder, 'admission')
    // Only npm sees the settings of whoever runs the test.
    const outside = new Scratch(workspace.folder, 'npm-')
    succeeded(await outside.start('sh', ['-c', `cd '${terminal.folder}' && npm install`], {}))
    expect(await terminal.run(`countersign verify ${reader.nameImage('api')}`, 1)).toContain(
      VERIFY_SAYS.inconclusive,
    )
    await follow("Store the registry's login")
    await follow('Verify one image')
  })

  test('the first deployment only audits', async () => {
    const { follow, cloud, cluster, nameImage } = reader
    await follow('Add the clusters')
    // The page does not ask for this edit. A busy machine is not to look like an outage.
    const config = readFileSync(path.join(workspace.folder, 'admission/countersign.yaml'), 'utf8')
    const patient = config
      .replace('mutateSeconds: 10', 'mutateSeconds: 25')
      .replace('validateSeconds: 5', 'validateSeconds: 19')
    workspace.write('admission/countersign.yaml', patient)
    await follow('Deploy the functions')
    const project = openTerraformProject(workspace, cloud.tofu, 'admission')
    expect(listDeployed(project, 'aws_kms_key')).toHaveLength(1)
    for (const { function_url } of listDeployed(project, 'aws_lambda_function_url'))
      cloud.route(function_url)
    await follow('Register the webhooks')
    expect(await tryPod(cluster, nameImage('test'))).toBe('admitted')
  })

  test('the audit names the unsigned Pod, and passes once its image is signed', async () => {
    const { follow, signLegacy, terminal } = reader
    await follow('See what would be denied', { exitCode: 1 })
    await signLegacy()
    await terminal.run('countersign audit --policies policies')
  })

  test('after the switch, only signed images are admitted', async () => {
    const { follow, cloud, cluster, nameImage } = reader
    await follow('Switch to Deny')
    await follow('Switch to Deny', { index: 1, exitCode: 1 })
    for (const name of ['api', 'legacy'])
      expect(await tryPod(cluster, nameImage(name))).toBe('admitted')
    expect(cloud.aws.listRefused()).toEqual([])
  })
})
