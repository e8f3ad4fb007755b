import { existsSync } from 'node:fs'
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { compare } from '#cli/commands/build/budgets.ts'
import { type BundleReport, bundleFunctions } from '#cli/common/build/functions.ts'
import { packageRoot } from '#cli/common/package.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import { deploymentOf } from '#test/contract/deploy.ts'
import { mintRoot, pemOf } from '#test/fakes/pki.ts'
import { configWith, newKey } from '#test/functions/policy-bundle/setup.ts'
import { load, policyDocument } from '#test/shared/policy/documents.ts'

/** A text of each part that few deployments need, as it stands in minified code. */
const RARE_PARTS = {
  'the KMS client': 'TrentService',
  'the ECR client': 'AmazonEC2ContainerRegistry',
  'the S3 client': 'AmazonS3',
  'the EventBridge client': 'AWSEvents',
  'the client of AWS Signer': 'com.amazonaws.signerdata',
  'the kubernetes event sink': 'PolicyViolation',
  'the signer of the AWS SDK': 'AWS4-HMAC-SHA256',
  'the client of Vault': 'x-vault-token',
  'Notary Project envelopes': 'io.cncf.notary.signingScheme',
  'transparency logs': 'inclusion promise does not verify',
  revocation: 'issuingDistributionPoint',
  attestations: 'must have only one layer',
  'policy bundles': 'vnd.countersign.policies.v1+json',
  'questions to clusters': 'requests to the cluster',
  'the parser of YAML': 'only one anchor and one tag',
}

/** The texts of the modules of a bundle, by name. */
async function modulesOf({ entry }: BundleReport): Promise<Map<string, string>> {
  const folder = path.dirname(entry)
  const names = (await readdir(folder)).filter((name) => name.endsWith('.mjs'))
  const read = async (name: string) =>
    [name, await readFile(path.join(folder, name), 'utf8')] as const
  return new Map(await Promise.all(names.map(read)))
}

/** The texts of the entry and of what it imports at once. */
function startOf(modules: ReadonlyMap<string, string>): string[] {
  const names = new Set(['index.mjs'])
  for (const name of names) {
    for (const [, next] of modules.get(name)!.matchAll(/(?:from|import)"\.\/([^"]+)"/g))
      names.add(next!)
  }
  return [...names].map((name) => modules.get(name)!)
}

describe('bundleFunctions', () => {
  let folder: string
  let plain: BundleReport[]
  let rich: BundleReport[]
  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'countersign-bundle-'))
    plain = await bundleFunctions({
      deployment: await deploymentOf([policyDocument()]),
      outDir: path.join(folder, 'plain'),
    })
    const attestors = [{ name: 'a', notary: { certs: { value: pemOf(mintRoot()) } } }]
    const { policies } = await load([policyDocument({ attestors })])
    const config = configWith({ url: 'https://policies.example.com/prod.json' }, newKey())
    rich = await bundleFunctions({
      deployment: await createDeployment(config, policies),
      outDir: path.join(folder, 'rich'),
    })
  })
  afterAll(() => rm(folder, { recursive: true }))

  describe.each(['lambda/mutate', 'lambda/validate', 'worker'])('%s', (name) => {
    const among = (reports: BundleReport[]) => reports.find((report) => report.name === name)!
    let modules: Map<string, string>
    beforeAll(async () => {
      modules = await modulesOf(among(plain))
    })

    test.each(Object.entries(RARE_PARTS))(
      'holds %s, and does not load it at the start',
      (_, part) => {
        const has = (text: string) => text.includes(part)
        expect([[...modules.values()].some(has), startOf(modules).some(has)]).toEqual([true, false])
      },
    )

    test('has the same chunks whatever its config and policies are', async () => {
      // Their names hold the hashes of their contents.
      expect([...(await modulesOf(among(rich))).keys()]).toEqual([...modules.keys()])
    })

    test('reports the bytes that were written, and is within its budget', () => {
      const { eagerBytes, aheadBytes, totalBytes, deploymentBytes, over } = compare(among(plain))
      expect(eagerBytes + aheadBytes + deploymentBytes).toBe(
        Buffer.byteLength(startOf(modules).join('')),
      )
      expect(totalBytes + deploymentBytes).toBe(Buffer.byteLength([...modules.values()].join('')))
      expect(over).toEqual([])
    })

    test('says whether its policies come from policy bundles', () => {
      expect([among(plain).forAnyPolicy, among(rich).forAnyPolicy]).toEqual([undefined, true])
    })
  })

  test('a Lambda function starts from two files, and every chunk loads beside it', async () => {
    const report = plain.find(({ name }) => name === 'lambda/validate')!
    const modules = await modulesOf(report)
    expect(startOf(modules).length).toBe(2)
    expect(modules.size).toBeGreaterThan(10)
    for (const name of modules.keys()) await import(new URL(name, pathToFileURL(report.entry)).href)
  })

  test('a Lambda function lists its own libraries for scanners, with the locked versions', async () => {
    const read = async (file: string) => JSON.parse(await readFile(file, 'utf8')).packages
    const listed = await read(path.join(folder, 'plain/lambda/validate/package-lock.json'))
    expect(await read(path.join(packageRoot(), 'package-lock.json'))).toMatchObject(listed)
    expect(listed).toHaveProperty(['node_modules/@aws-sdk/client-kms', 'version'])
    expect(listed).not.toHaveProperty(['node_modules/@codemirror/view'])
  })

  test('has a function for image reviews where a cluster asks for them, and where none does that is gone', async () => {
    const bundled = async (cluster: object) => {
      const deployment = await deploymentOf([policyDocument()], {}, cluster)
      return bundleFunctions({ deployment, outDir: folder, names: ['lambda/image-review'] })
    }
    const [report] = await bundled({ imageReview: true })
    expect(compare(report!).over).toEqual([])
    expect(existsSync(report!.entry)).toBe(true)
    expect(await bundled({})).toEqual([])
    expect(existsSync(report!.entry)).toBe(false)
  })
})
