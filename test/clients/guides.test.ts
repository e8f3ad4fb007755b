import { generateKeyPairSync } from 'node:crypto'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { renderDefaultDeny } from '#cli/common/sample-policies/default-deny.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { utf8 } from '#shared/bytes.ts'
import { fetchAt, startRelay } from '#test/built/relay.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { blocksOf, isProjectFile, readPage } from '#test/docs/pages.ts'
import { exampleProject } from '#test/docs/project.ts'
import { openTerminal, reroutedTo } from '#test/docs/terminal.ts'
import { startClouds } from '#test/fakes/clouds.ts'
import { startEndpoints } from '#test/fakes/endpoints.ts'
import { startGoogle } from '#test/fakes/google/server.ts'
import { RUNNER_TOKEN, startIssuer } from '#test/fakes/oidc.ts'
import { startProxy } from '#test/fakes/proxy.ts'
import { signingConfigOf } from '#test/fakes/signing-services.ts'
import { startTufMirror, TufRepository } from '#test/fakes/tuf.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { LOGIN, writeHtpasswd } from './parts/locked-registries.ts'
import { serveMoto } from './parts/moto.ts'
import { serveRegistry } from './parts/registries.ts'
import { SIGSTORE_PROGRAMS, serveSigstore } from './parts/sigstore-services.ts'
import { serveVault } from './parts/vault.ts'

const PROGRAMS = ['docker-registry', 'moto_server', 'aws', 'vault', 'cosign']
const REGISTRY = 'registry.example.com'
/** Blocks that set up a cloud account or a login to Vault, or that need a cluster, a pipeline or a vendor's registry. */
const NOT_RUN =
  /^(az |gcloud |aws iam |vault (auth|write auth)|npm |image=|countersign (audit|clusters|verify ghcr))/

/** A guide, or its part under one heading of the second level. */
function readGuide(name: string, section?: string): string {
  const page = readPage(`docs/guides/${name}.md`)
  if (section === undefined) return page
  return page.split(/^## /m).find((each) => each.startsWith(`${section}\n`))!
}

function openWorkspace(): Workspace {
  const workspace = new Workspace()
  onTestFinished(() => workspace.close())
  return workspace
}

/** A project and a terminal, in which the guides' host names lead to local servers and nowhere else. */
async function startReader(workspace: Workspace, variables: object, services = {}) {
  const storage = { filesystem: { rootdirectory: path.join(workspace.folder, 'registry') } }
  const serve = async (config = {}) =>
    `http://${await serveRegistry(workspace, 'docker-registry', { config: { storage, ...config } })}`
  const url = await serve()
  const { digest } = await pushImage({ url, repository: 'shop/api' }, { text: 'api', tag: '1.4.2' })
  await pushImage({ url, repository: 'shop/legacy' }, { text: 'legacy', tag: '2.1' })
  const origins: Record<string, string> = { [REGISTRY]: url, ...services }
  const tls = await createDevCertificates({ hosts: Object.keys(origins) })
  const relay = await startRelay((target, init) => {
    const { hostname } = new URL(target)
    const headers = { ...init.headers, 'x-forwarded-host': hostname, 'x-forwarded-proto': 'https' }
    return fetchAt(origins[hostname]!)(target, { ...init, headers })
  }, tls)
  const proxy = await startProxy({ [`${REGISTRY}:443`]: relay.port })
  for (const { close } of [relay, proxy]) workspace.onClose(close)
  const ca = workspace.write('ca.pem', tls.ca)
  const project = await exampleProject(workspace.folder)
  const terminal = openTerminal(workspace, {
    ...reroutedTo(relay.port),
    HTTPS_PROXY: `http://${proxy.host}`,
    NODE_EXTRA_CA_CERTS: ca,
    SSL_CERT_FILE: ca,
    IMAGE: `${REGISTRY}/shop/api@${digest}`,
    ...variables,
  })
  return {
    /** Saves the files and runs the commands. There is one exit code for each output that is shown. */
    async follow(markdown: string, exitCodes: readonly number[]): Promise<void> {
      const blocks = blocksOf(markdown).filter(({ text }) => !NOT_RUN.test(text))
      const shown = blocks.filter(({ output }) => output !== undefined)
      expect(shown).toHaveLength(exitCodes.length)
      for (const block of blocks) {
        if (isProjectFile(block)) await project.save(block)
        if (block.language === 'sh') await terminal.paste(block, exitCodes[shown.indexOf(block)])
      }
    },

    async lockRegistry(): Promise<void> {
      const htpasswd = { realm: 'registry', path: writeHtpasswd(workspace) }
      origins[REGISTRY] = await serve({ auth: { htpasswd } })
      workspace.write('robot.key', LOGIN.password)
    },
  }
}

describe.skipIf(PROGRAMS.some(isMissing))('the guides on images print what they show', () => {
  test('with AWS KMS: signing, verifying, an exception, an SBOM and a private registry', async () => {
    const workspace = openWorkspace()
    const reader = await startReader(workspace, { AWS_ENDPOINT_URL: await serveMoto(workspace) })
    await reader.follow(readGuide('keys', 'AWS KMS'), [0, 0])
    const policy = path.join(workspace.folder, 'policies/signed-images.yaml')
    writeFileSync(policy, readFileSync(policy, 'utf8').replace('[Audit]', '[Deny]'))
    await reader.follow(readGuide('verifying'), [0, 1])
    const denying = renderDefaultDeny().replace('[Audit]', '[Deny]')
    const defaultDeny = workspace.write('policies/default-deny.yaml', denying)
    await reader.follow(readGuide('exceptions'), [1, 0, 1])
    for (const name of ['sidecar', 'probes'])
      rmSync(path.join(workspace.folder, `policies/${name}.yaml`))
    rmSync(defaultDeny)
    await reader.follow(readGuide('sbom'), [1, 0, 0])
    await reader.lockRegistry()
    await reader.follow(readGuide('private-registries'), [1, 0])
  })

  test('with a key in a file', async () => {
    const reader = await startReader(openWorkspace(), {})
    await reader.follow(readGuide('signing'), [0, 0])
  })

  test('with Azure Key Vault', FULL_ONLY, async () => {
    const workspace = openWorkspace()
    const azure = { tenant: 'shop.example', clientId: 'app', clientSecret: 's3cr3t' }
    const google = { email: '', keyId: '', publicKey: generateKeyPairSync('ed25519').publicKey }
    const aws = { accessKeyId: '', secretAccessKey: '' }
    const clouds = await startClouds({ azure, aws, google }, Date.now)
    workspace.onClose(clouds.close)
    clouds.keyVault.addVersion('release')
    const login = {
      AZURE_TENANT_ID: azure.tenant,
      AZURE_CLIENT_ID: azure.clientId,
      AZURE_CLIENT_SECRET: azure.clientSecret,
    }
    const services = { 'shop.vault.azure.net': clouds.url, 'login.microsoftonline.com': clouds.url }
    const reader = await startReader(workspace, login, services)
    await reader.follow(readGuide('keys', 'Azure'), [0])
  })

  test('with Google Cloud KMS', FULL_ONLY, async () => {
    const workspace = openWorkspace()
    const google = await startGoogle()
    workspace.onClose(google.close)
    google.kms.addVersion('release')
    const login = { CLOUDSDK_AUTH_ACCESS_TOKEN: google.logins.issue('user') }
    const reader = await startReader(workspace, login, { 'cloudkms.googleapis.com': google.url })
    await reader.follow(readGuide('keys', 'Google Cloud'), [0])
  })

  test('with Vault', FULL_ONLY, async () => {
    const workspace = openWorkspace()
    const { address, rootToken } = await serveVault(workspace)
    // cosign looks for a trusted root even when it needs none.
    const variables = { VAULT_ADDR: address, VAULT_TOKEN: rootToken, TUF_MIRROR: address }
    const reader = await startReader(workspace, variables, { 'vault.example.com': address })
    await reader.follow(readGuide('keys', 'Vault'), [0])
  })

  test.skipIf(SIGSTORE_PROGRAMS.some(isMissing))(
    'with the identity of a workflow',
    FULL_ONLY,
    async () => {
      const workspace = openWorkspace()
      const issuer = await startIssuer()
      const { fulcio, rekor, timestamps, trustedRoot } = await serveSigstore(
        workspace,
        issuer.url,
        {
          [issuer.url]: { Type: 'github-workflow' },
        },
      )
      const workflow = 'example/shop/.github/workflows/release.yaml@refs/heads/main'
      const value = issuer.token({
        ...{ repository: 'example/shop', ref: 'refs/heads/main', event_name: 'push' },
        ...{ workflow: 'release', workflow_ref: workflow, job_workflow_ref: workflow },
        ...{ sha: 'a', job_workflow_sha: 'a', workflow_sha: 'a', run_id: '1', run_attempt: '1' },
        ...{ repository_id: '1', repository_owner: 'example', repository_owner_id: '1' },
        ...{
          repository_visibility: 'public',
          runner_environment: 'github-hosted',
          email: undefined,
        },
      })
      const runner = await startEndpoints({ '/token': () => Response.json({ value }) })
      const config = signingConfigOf({ fulcio, logs: [[rekor, 2]], timestamp: timestamps })
      const root = JSON.stringify(trustedRoot)
      const repository = new TufRepository()
      repository.publish({
        'signing_config.v0.2.json': utf8(JSON.stringify(config)),
        'trusted_root.json': utf8(root),
      })
      const mirror = await startTufMirror(repository)
      for (const { close } of [issuer, runner, mirror]) workspace.onClose(close)
      const reader = await startReader(workspace, {
        ACTIONS_ID_TOKEN_REQUEST_URL: `${runner.url}/token?api-version=2.0`,
        ACTIONS_ID_TOKEN_REQUEST_TOKEN: RUNNER_TOKEN,
        TUF_MIRROR: mirror.url,
        TUF_ROOT_JSON: workspace.write('tuf-root.json', Buffer.from(repository.root).toString()),
      })
      // The local issuer and trusted root take the place of the public ones.
      const page = readGuide('keyless')
        .replaceAll('https://token.actions.githubusercontent.com', issuer.url)
        .replace(/^( +)keyless:/m, `$1trustedRoot: { value: '${root}' }\n$&`)
      await reader.follow(page, [0, 0])
    },
  )
})
