import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { type DeploymentFiles, loadDeployment } from '#cli/common/deployment.ts'
import { AdmissionError } from '#shared/errors.ts'
import { TOKEN } from '#test/contract/deploy.ts'
import { hashOf } from '#test/fakes/review.ts'
import type { Files } from '../history.ts'
import {
  hasCentral,
  isReviewable,
  isUnlisted,
  listClusterWide,
  selectReviewed,
  selectsByTag,
} from '../in-force.ts'
import { CACHE, ORIGIN } from '../names.ts'
import { CENTRAL, listPolicies } from '../rules.ts'
import { writeDocuments } from './documents.ts'
import { BUNDLE_KEY } from './images.ts'

/** Where the cluster and the functions find each other. */
export interface Addresses {
  endpoint: string
  /** The PEM certificate of the endpoint's CA, if it is a private one. */
  ca?: string | undefined
}

/** The functions' read-only login goes to this address, which the history's network answers. */
export const API_SERVER = 'https://api.example.com'

/** So does the address of the policy bundle. */
export const BUNDLE_URL = 'https://policies.example.com/prod.json'

function writeExceptions(files: Files) {
  const { exceptionsFrom } = files.config
  const entries = listClusterWide(files)
  if (!exceptionsFrom && entries.length === 0 && !hasCentral(files)) return undefined
  return {
    central: hasCentral(files) ? CENTRAL : undefined,
    namespaces: exceptionsFrom && [exceptionsFrom],
    clusterWide: entries.length > 0 ? entries : undefined,
  }
}

/** True if an exception applies in every namespace although the config does not allow that. */
function hasUnlistedException(files: Files): boolean {
  const { exceptionsFrom = 'shop' } = files.config
  if (exceptionsFrom !== 'shop') return false
  const ofCluster = listPolicies(files).filter(({ inShop }) => inShop !== 'namespaced')
  return files.documents.some(
    (each) =>
      each.kind === 'exception' &&
      isUnlisted(each, files) &&
      ofCluster.some(({ name }) => each.policies.includes(name)),
  )
}

/** True if the files ask reviews only for policies that they can decide. */
function fitsReviews(files: Files): boolean {
  const { reviews, vendors } = files.config
  const policies = listPolicies(selectReviewed(files))
  return (
    (Array.isArray(reviews) ? reviews.length === policies.length : !vendors) &&
    policies.every((each) => each.isForReviews && isReviewable(each, files))
  )
}

/** No request is sent for files that do not load, so no rule would notice a wrong refusal. */
function checkLoad(files: Files, loaded: DeploymentFiles | Error): void {
  const hasUnlisted = hasUnlistedException(files)
  if (!(loaded instanceof Error)) {
    if (hasUnlisted) throw new Error('an exception loads that the config has to list')
    if (selectsByTag(files)) throw new Error('a policy loads that selects by a tag or a digest')
    return
  }
  if (!hasUnlisted && loaded.message.includes('clusterWide')) throw loaded
  if (fitsReviews(files) && loaded.message.includes('ImageReview')) throw loaded
}

export function writeConfig(files: Files, { endpoint, ca }: Addresses) {
  const { config } = files
  const { list, timeoutSeconds: seconds, excludes, reviews } = config
  const others = { key: 'kubernetes.io/metadata.name', operator: 'NotIn', values: [excludes] }
  const cluster = {
    name: 'prod',
    tokens: [hashOf(TOKEN)],
    kubernetes: '1.36',
    mode: config.mode,
    timeouts: seconds && { mutateSeconds: seconds, validateSeconds: seconds },
    replacements: list && { validHours: config.validHours, tags: list === 'tags' || undefined },
    api: config.hasApiLogin && { server: API_SERVER, tokenEnv: 'READ' },
    imageReview: reviews === 'all' || (reviews && { policies: reviews }),
    // Without `forceIgnore`, a sync asks what is meant if all applied webhooks fail open and the new ones do not.
    webhooks: {
      forceIgnore: false,
      namespaceSelector: excludes && { matchExpressions: [others] },
      objectSelector: config.selectsApps && {
        matchExpressions: [{ key: 'app', operator: 'Exists' }],
      },
      caFile: ca && 'ca.pem',
    },
  }
  const copy = { prefix: CACHE.slice(0, -1), origin: ORIGIN.slice(0, -1) }
  const key = config.sealsWithKms
    ? { kms: 'awskms:///alias/seal' }
    : { secrets: [{ id: 'a', env: 'SEAL' }] }
  return {
    policies: 'policies',
    pin: config.pin ?? 'pods',
    deployCheck: 'stop',
    endpoint,
    outcomes: { key, onMissing: config.onMissing },
    kms: { region: 'eu-central-1' },
    registries: config.hasCopies && { copies: [copy] },
    revocation: config.skipsRevocation && { mode: 'skip' },
    exceptions: writeExceptions(files),
    policyBundle: config.hasBundle && { url: BUNDLE_URL, key: { file: 'policies.pub' } },
    clusters: [cluster],
  }
}

/** A project's folder, which holds one version of the files at a time. */
export class Project {
  readonly folder = mkdtempSync(path.join(tmpdir(), 'countersign-history-'))
  readonly configFile = path.join(this.folder, 'countersign.yaml')
  readonly #addresses: Addresses
  /** Both plays of a history, and the shrinking of one, have many of the same files. */
  readonly #loaded = new Map<string, DeploymentFiles | Error>()

  constructor(addresses: Addresses) {
    this.#addresses = addresses
    mkdirSync(path.join(this.folder, 'policies'))
    writeFileSync(path.join(this.folder, 'policies.pub'), BUNDLE_KEY.pem)
    if (addresses.ca) writeFileSync(path.join(this.folder, 'ca.pem'), addresses.ca)
  }

  write(files: Files, start: number): void {
    writeFileSync(this.configFile, JSON.stringify(writeConfig(files, this.#addresses)))
    const documents = writeDocuments(files, start).map((each) => JSON.stringify(each))
    writeFileSync(path.join(this.folder, 'policies/all.yaml'), documents.join('\n---\n'))
  }

  /** Loads the files as every command does. Gives the error if the product refuses them. */
  async load(files: Files, start: number): Promise<DeploymentFiles | Error> {
    const key = JSON.stringify([files, start])
    if (this.#loaded.size > 20) this.#loaded.clear()
    if (!this.#loaded.has(key)) {
      this.write(files, start)
      const loading = loadDeployment(this.configFile, () => undefined)
      this.#loaded.set(key, await loading.catch(keepRefusal))
    }
    const loaded = this.#loaded.get(key)!
    checkLoad(files, loaded)
    return loaded
  }

  remove(): void {
    rmSync(this.folder, { recursive: true })
  }
}

function keepRefusal(thrown: unknown): Error {
  if (!(thrown instanceof AdmissionError)) throw thrown
  return new Error(thrown.errors.map(({ message }) => message).join('; ') || thrown.message)
}
