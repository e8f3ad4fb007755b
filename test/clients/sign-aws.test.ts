import {
  CreateAliasCommand,
  CreateKeyCommand,
  GetPublicKeyCommand,
  type KeySpec,
  KMSClient,
} from '@aws-sdk/client-kms'
import { beforeAll, expect, test } from 'vitest'
import { toPem } from '#cli/crypto/pem.ts'
import { startKms } from '#cli/emulators/kms/server.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { fetchAt, startRelay } from '#test/built/relay.ts'
import { reroutedTo } from '#test/docs/terminal.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { SIGN_SAYS } from '#test/sentences/signatures.ts'
import { serveMoto } from './parts/moto.ts'
import {
  CLI,
  cosign,
  countersign,
  describeSigning,
  expectVerdict,
  hosts,
  LAYOUTS,
  newImage,
  passes,
  workspace,
  writeKey,
} from './parts/signing.ts'

describeSigning('signing with AWS, as moto has it', ['moto_server'], () => {
  let moto: string
  let env: Record<string, string>

  /** Also writes `ALIAS.pub`. */
  async function newKey(alias: string, spec: KeySpec = 'ECC_NIST_P256', region = 'eu-central-1') {
    const credentials = { accessKeyId: 'test', secretAccessKey: 'test' }
    const kms = new KMSClient({ region, endpoint: moto, credentials })
    const created = await kms.send(new CreateKeyCommand({ KeySpec: spec, KeyUsage: 'SIGN_VERIFY' }))
    const { KeyId: id, Arn: arn } = created.KeyMetadata!
    await kms.send(new CreateAliasCommand({ AliasName: `alias/${alias}`, TargetKeyId: id }))
    const { PublicKey } = await kms.send(new GetPublicKeyCommand({ KeyId: id }))
    workspace.write(`${alias}.pub`, toPem('PUBLIC KEY', PublicKey!))
    return { id: id!, arn: arn! }
  }

  beforeAll(async () => {
    moto = await serveMoto(workspace)
    env = { AWS_ENDPOINT_URL: moto }
  })

  testVariants(['ECC_NIST_P256', 'ECC_NIST_P384', 'ECC_NIST_P521', 'RSA_3072'] as const)(
    'cosign verifies what a key of %s signs and attests',
    async (spec) => {
      await newKey(spec, spec)
      const key = `--key awskms:///alias/${spec}`
      const predicate = `--type openvex --predicate ${workspace.write('vex.json', { version: 1 })}`
      const hash = { ECC_NIST_P384: 384, ECC_NIST_P521: 512 }[spec as string] ?? 256
      const theirs = `--key ${spec}.pub --signature-digest-algorithm sha${hash} --insecure-ignore-tlog`
      for (const layout of LAYOUTS) {
        const image = await newImage(layout === 'tag' ? 'docker-registry' : 'olareg')
        await passes(countersign(`sign ${image} ${key} --layout ${layout}`, { env }))
        await passes(countersign(`attest ${image} ${key} ${predicate} --layout ${layout}`, { env }))
        await passes(countersign(`verify ${image} --key ${spec}.pub`))
        await passes(cosign(3, `verify ${image} ${theirs}`))
        await passes(cosign(3, `verify-attestation ${image} --type openvex ${theirs}`))
      }
    },
  )

  // AWS signs digests, of a message of any size. moto does not, so the embedded KMS stands in.
  testVariants(['ECC_NIST_P256', 'RSA_2048'] as const)('a digest is signed by %s', async (spec) => {
    const kms = await startKms()
    workspace.onClose(() => kms.close())
    await kms.createKey({ spec, usage: 'SIGN_VERIFY', alias: 'alias/large' })
    const image = await newImage()
    const predicate = workspace.write('large.json', { text: 'x'.repeat(5000) })
    const what = `${image} --type openvex --key awskms:///alias/large`
    const embedded = { AWS_ENDPOINT_URL: kms.url, AWS_REGION: kms.region }
    await passes(countersign(`attest ${what} --predicate ${predicate}`, { env: embedded }))
    await passes(cosign(3, `verify-attestation ${what} --insecure-ignore-tlog`, embedded))
  })

  test('every spelling of a key signs', FULL_ONLY, async () => {
    const { id, arn } = await newKey('far', 'ECC_NIST_P256', 'us-west-2')
    const config = workspace.write('aws-config', '[profile far]\nregion = us-west-2\n')
    const ofProfile = { ...env, AWS_REGION: '', AWS_CONFIG_FILE: config, AWS_PROFILE: 'far' }
    const keys = workspace.write(
      'aws-keys',
      '[far]\naws_access_key_id = test\naws_secret_access_key = test\n',
    )
    const { host } = new URL(moto)
    for (const [key, variables] of [
      [`awskms:///${id} --region us-west-2`, env],
      [`awskms:///${arn}`, env],
      [`awskms:///${arn.replace(/key\/.*/, 'alias/far')}`, env],
      ['awskms:///alias/far', { ...env, AWS_REGION: 'us-west-2' }],
      ['awskms:///alias/far', { ...ofProfile, AWS_SHARED_CREDENTIALS_FILE: keys }],
      [`awskms://${host}/${arn} --kms-endpoint ${moto}`, env],
    ] as const) {
      const image = await newImage()
      await passes(countersign(`sign ${image} --key ${key}`, { env: variables }))
      await expectVerdict(image, 'far.pub', 'bundle')
    }
  })

  test('a key that does not exist, or has no region, is named', async () => {
    const line = `sign ${await newImage()} --key awskms:///alias/none`
    expect((await countersign(line, { env })).stderr).toContain(SIGN_SAYS.noSuchKey)
    const nowhere = await countersign(line, { env: { ...env, AWS_REGION: '' } })
    expect(nowhere).toMatchObject({ code: 2, stderr: expect.stringContaining(SIGN_SAYS.noRegion) })
  })

  test('ECR needs no docker login', async () => {
    const ecr = '123456789012.dkr.ecr.eu-central-1.amazonaws.com'
    const api = 'api.ecr.eu-central-1.amazonaws.com'
    const logins = new Set<string>()
    const tls = await createDevCertificates({ hosts: [ecr, api] })
    const relay = await startRelay(async (url, init) => {
      if (new URL(url).host === api) return fetchAt(moto)(url, init)
      const login = new Headers(init?.headers).get('authorization')
      if (login === null) {
        return new Response(null, {
          status: 401,
          headers: { 'www-authenticate': 'Basic realm="e"' },
        })
      }
      logins.add(atob(login.replace('Basic ', '')))
      return fetchAt(`http://${hosts.olareg}`)(url, init)
    }, tls)
    workspace.onClose(relay.close)
    const routed = {
      ...reroutedTo(relay.port),
      NODE_EXTRA_CA_CERTS: workspace.write('ca.pem', tls.ca),
    }
    const image = await newImage('olareg')
    writeKey('local')
    const args = [CLI, 'sign', image.replace(hosts.olareg, ecr), '--key', 'local.key']
    await passes(workspace.run(process.execPath, args, { env: routed }))
    expect([...logins]).toEqual([expect.stringMatching(/^AWS:./)])
    await expectVerdict(image, 'local.pub', 'bundle')
  })
})
