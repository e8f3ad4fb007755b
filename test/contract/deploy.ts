import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import type { BundleName } from '#cli/common/build/compiled.ts'
import { bundleFunctions } from '#cli/common/build/functions.ts'
import { parseConfig } from '#cli/config/parse.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import { ANY_REACH } from '#shared/policy/types.ts'
import { hashOf } from '#test/fakes/review.ts'
import { load } from '#test/shared/policy/documents.ts'

export const TOKEN = 'tokentokentokentokentokentoken22'
/** What the functions find in their environment. The local KMS takes any credentials. */
export const ENV = {
  SEAL: Buffer.alloc(32, 7).toString('base64'),
  AWS_ACCESS_KEY_ID: 'AKIDEXAMPLE',
  AWS_SECRET_ACCESS_KEY: 'example',
  VAULT_TOKEN: 'hvs.example',
}

/** The validation of a policy whose attestor is `a`. */
export const MUST_BE_SIGNED = {
  expression: 'images.containers.all(image, verifyImageSignatures(image, [attestors.a]) > 0)',
  message: 'not signed',
}

/** What a runtime serves. */
export interface Served {
  deployment: Deployment
  /** `index.mjs` by bundle name. */
  bundles: Readonly<Record<BundleName, string>>
  /** Variables that the functions get besides `ENV`. */
  env?: Readonly<Record<string, string>>
  close(): Promise<void>
}

/**
 * A deployment of documents that must load without an error, in a config of one cluster with these
 * members. Its exceptions load as if `exceptions.clusterWide` listed them, unless `options` says otherwise.
 */
export async function deploymentOf(
  documents: readonly object[],
  members: object = {},
  cluster: object = {},
  options?: LoadOptions,
): Promise<Deployment> {
  const { policies, errors } = await load(documents, { exceptions: ANY_REACH, ...options })
  if (errors.length > 0) throw new TypeError(JSON.stringify(errors))
  const config = parseConfig({
    policies: 'policies',
    endpoint: 'https://admission.example.com',
    outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
    clusters: [{ name: 'prod', tokens: [hashOf(TOKEN)], ...cluster }],
    ...members,
  })
  return createDeployment(config, policies)
}

/** A deployment with its bundles, which are there until it is closed. */
export async function serve(
  deployment: Deployment,
  names?: readonly BundleName[],
): Promise<Served> {
  const outDir = await mkdtemp(path.join(tmpdir(), 'countersign-contract-'))
  const reports = await bundleFunctions({ deployment, outDir, ...(names && { names }) })
  // A test uses only those that it has asked for.
  const bundles = Object.fromEntries(
    reports.map(({ name, entry }) => [name, entry]),
  ) as Served['bundles']
  return { deployment, bundles, close: () => rm(outDir, { recursive: true }) }
}
