import { beforeAll, expect } from 'vitest'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { countersign } from '#test/cli/harness.ts'
import { runningPod, storedNamespace } from '#test/fakes/running.ts'
import { testVariants } from '#test/runner/variants.ts'
import { SIGNATURE_SAYS } from '#test/sentences/signatures.ts'
import { keyAttestor, policyDocument } from '#test/shared/policy/documents.ts'
import { cosign, describeSigning, hosts, newImage, passes, workspace } from './parts/signing.ts'
import { type RealVault, serveVault } from './parts/vault.ts'

describeSigning('rotating a key in Vault', ['vault'], () => {
  const env = { VAULT_ADDR: '', VAULT_TOKEN: '' }
  let vault: RealVault
  const post = (path: string, body: object = {}) => vault.call(path, body)

  beforeAll(async () => {
    vault = await serveVault(workspace)
    Object.assign(env, { VAULT_ADDR: vault.address, VAULT_TOKEN: vault.rootToken })
  })

  /** Audits Pods with these images, and has Vault confirm every signature. */
  async function audit(key: string, images: readonly string[], allVersions: boolean) {
    const expression =
      'images.containers.all(image, verifyImageSignatures(image, [attestors.ci]) > 0)'
    const annotations = allVersions ? { 'countersign.dev/all-key-versions': 'ci' } : {}
    workspace.write('policies/signed.json', {
      ...policyDocument({
        attestors: [keyAttestor('ci', { kms: key })],
        validations: [{ expression }],
      }),
      metadata: { name: 'signed', annotations },
    })
    const config = workspace.write('countersign.yaml', {
      policies: 'policies',
      endpoint: 'https://admission.shop.test',
      outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
      kms: { verifyRemotely: true, vault: { address: env.VAULT_ADDR, tokenEnv: 'VAULT_TOKEN' } },
      registries: { plainHttp: Object.values(hosts) },
      clusters: [{ name: 'prod', tokens: ['a'.repeat(64)] }],
    })
    const pods = images.map((image, at) => runningPod(`web-${at}`, [[image, image]]))
    const items = [storedNamespace('shop'), ...pods]
    const dump = workspace.write('dump.json', { apiVersion: 'v1', kind: 'List', items })
    const { out, err } = await countersign(
      ['audit', '--config', config, '-f', dump, '-o', 'json'],
      { env },
    )
    expect(out, err).not.toBe('')
    const { attestors, clusters }: AuditReport = JSON.parse(out)
    const findings = clusters.flatMap(({ workloads }) => workloads.flatMap((each) => each.findings))
    return {
      versions: Object.fromEntries(
        (attestors[0]?.versions ?? []).map((each) => [each.version, each.images]),
      ),
      findings: findings.map(({ type, pods, reasons }) => `${type} ${pods}: ${reasons[0]?.reason}`),
    }
  }

  testVariants(['ecdsa-p256', 'rsa-2048'])('what cosign signed with a key of %s', async (type) => {
    const key = `hashivault://${type}`
    const [old, both, recent] = [await newImage(), await newImage(), await newImage()]
    const images = [old, both, recent]
    await post(`transit/keys/${type}`, { type })
    await passes(cosign(2, `sign --yes --tlog-upload=false --key ${key} ${old} ${both}`, env))
    await post(`transit/keys/${type}/rotate`)
    const offline = '--yes --use-signing-config=false --tlog-upload=false'
    await passes(cosign(3, `sign ${offline} --key ${key} ${both} ${recent}`, env))

    expect(await audit(key, images, false)).toEqual({
      versions: { 2: 2 },
      findings: [expect.stringMatching(`^fail web-0: .+ ${SIGNATURE_SAYS.olderVersion(1)}`)],
    })
    expect(await audit(key, images, true)).toEqual({ versions: { 1: 1, 2: 2 }, findings: [] })
    await post(`transit/keys/${type}/config`, { min_decryption_version: 2 })
    expect(await audit(key, images, true)).toEqual({
      versions: { 2: 2 },
      findings: [expect.stringMatching(`^fail web-0: .+ ${SIGNATURE_SAYS.noEnabledVersion}`)],
    })
  })
})
