import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { parse, stringify } from 'yaml'

/**
 * What a config with every feature deploys by default, a line for each resource. The Terraform
 * module and the CloudFormation templates are tested in different suites, so each is compared to it.
 */
export const PARITY_FILE = fileURLToPath(new URL('aws-parity.txt', import.meta.url))

export const CERTIFICATE = 'arn:aws:acm:eu-west-1:123456789012:certificate/a'
export const API_FLAGS = ['--endpoint', 'https://admission.test', '--certificate-arn', CERTIFICATE]

/** Sets top-level keys in a project's config, and adds clusters to it. */
export function editConfig(folder: string, keys: object, clusters: readonly object[] = []): void {
  const file = path.join(folder, 'countersign.yaml')
  const config = parse(readFileSync(file, 'utf8'))
  for (const cluster of clusters) {
    config.clusters.push({
      ...config.clusters[0],
      ...cluster,
      tokens: [`${config.clusters.length}`.repeat(64)],
    })
  }
  writeFileSync(file, stringify({ ...config, ...keys }, { aliasDuplicateObjects: false }))
}

/** Removes from the starter policy what an ImageReview does not contain. */
export function allowImageReviews(folder: string): void {
  const file = path.join(folder, 'policies/signed-images.yaml')
  const policy = parse(readFileSync(file, 'utf8'))
  const { matchConditions: _, images: __, ...spec } = policy.spec
  writeFileSync(file, stringify({ ...policy, spec }))
}

const server = 'https://api.test'
const eks = { cluster: 'a', region: 'eu-west-1' }

/** Adds every function, a policy bundle, a registry and a secret to a project of `init`. */
export function useEveryFeature(folder: string): void {
  allowImageReviews(folder)
  const keys = {
    policyBundle: {
      s3: 's3://shop-policies/bundles/prod.json',
      key: { kms: 'awskms:///alias/shop-policies' },
    },
    registries: { credentials: [{ provider: 'amazon' }] },
    secrets: { variables: { PROD_TOKEN: { secretsManager: 'countersign/prod' } } },
  }
  editConfig(folder, keys, [
    {
      name: 'prod-a',
      replacements: { validHours: 12 },
      controller: {
        server,
        tokenEnv: 'PROD_TOKEN',
        sync: true,
        replacements: true,
        intervalMinutes: 1,
      },
    },
    { name: 'prod.a', controller: { server, eks, audit: true }, imageReview: true },
  ])
}

/** Joins a resource's values into a line. */
export function formatLine(...values: readonly unknown[]): string {
  return values.filter((value) => value !== undefined && value !== null && value !== '').join(' | ')
}

/** Lists dimensions without the IDs that differ between deployments. */
export function formatDimensions(dimensions: Readonly<Record<string, string>> | null): string {
  return Object.entries(dimensions ?? {})
    .map(([name, value]) => (/^(ApiId|CertificateArn)$/.test(name) ? name : `${name}=${value}`))
    .join()
}

/** Describes the target of a ping, which must be the function's alias. */
export function formatPing(name: string | undefined, input: string, retries: number): string {
  return `${name} gets ${input} with ${retries} retries`
}

export function formatParity(lines: readonly string[]): string {
  const spelled = lines.map((line) =>
    line.replace('throttle_rate', 'throttleRate').replace('-imageReview', '-image-review'),
  )
  return `${spelled.sort().join('\n')}\n`
}
