import { listKeyReferences } from '#cli/common/pin-keys.ts'
import { findEcrApi } from '#functions/adapters/registry-credentials/hosts.ts'
import { listLogins } from '#shared/deployment/logins.ts'
import type { Diagnostic } from '#shared/errors.ts'
import { policyKey } from '#shared/policy/types.ts'
import { partitionOf } from '#shared/signature/keys/kms-reference.ts'
import { listAzureLogins } from '../requirements/azure.ts'
import { findFetchedKeys } from '../requirements/keys.ts'
import { listClusters, type Selection } from './selection.ts'

/** What neither Lambda nor Workers can serve. */
export function findCommonErrors(selection: Selection): Diagnostic[] {
  return [
    ...findPaths(selection),
    ...findOtherPartitions(selection),
    ...findAzureTokenFiles(selection),
    ...findClusterTokenFiles(selection),
    ...findVaultTokenFile(selection),
    ...findGoogleErrors(selection),
  ]
}

function findAzureTokenFiles({ whole }: Selection): Diagnostic[] {
  return listAzureLogins(whole)
    .filter(({ tokenFileEnv }) => tokenFileEnv !== undefined)
    .map(({ path }) => ({
      path: `${path}.tokenFileEnv`,
      message: 'only a server has a token file: use awsRole or clientSecretEnv',
    }))
}

function findClusterTokenFiles(selection: Selection): Diagnostic[] {
  return listClusters(selection).flatMap(({ cluster, path }) =>
    listLogins(cluster)
      .filter(({ login }) => login.tokenFile !== undefined)
      .map(({ name }) => ({
        path: `${path}.${name}.tokenFile`,
        message: 'only a server has a token file: use eks or tokenEnv',
      })),
  )
}

function findVaultTokenFile({ whole }: Selection): Diagnostic[] {
  const message = 'only a server has a token file: use kms.vault.aws or kms.vault.tokenEnv'
  return whole.kms.vault?.kubernetes ? [{ path: 'kms.vault.kubernetes', message }] : []
}

function findPaths(selection: Selection): Diagnostic[] {
  return listClusters(selection)
    .flatMap(({ endpoints }) => endpoints)
    .filter(({ url }) => /[^/]/.test(url.pathname))
    .map(({ url, path }) => ({
      path,
      message: `the functions answer at the root of their host, not below ${url.pathname}: remove the path`,
    }))
}

/** A function has one set of AWS credentials, and those are valid in one partition. */
function findOtherPartitions(selection: Selection): Diagnostic[] {
  const calls = listAwsCalls(selection)
  const home = selection.deployment.config.kms.region ?? calls[0]?.region ?? ''
  return calls
    .filter(({ region }) => partitionOf(region) !== partitionOf(home))
    .map(({ path, what, region }) => ({
      path,
      message: `${what} is in ${region}, where credentials for ${home} are not valid: use one in the same AWS partition`,
    }))
}

function listAwsCalls(selection: Selection): { path: string; what: string; region: string }[] {
  const { config, policies } = selection.deployment
  const { outcomes, policyBundle, kms, registries, events, secrets } = config
  const call = (path: string, what: string, region: string | undefined) =>
    region === undefined ? [] : [{ path, what, region }]
  const keys = (path: string, references: readonly string[], of = '') =>
    findFetchedKeys(references, config).flatMap(({ keyId, region }) =>
      call(path, `the key ${keyId}${of}`, region),
    )
  const { source, key } = policyBundle ?? {}
  const isInS3 = source?.kind === 's3' && source.endpoint === undefined
  return [
    ...call('outcomes.key', 'the key', 'key' in outcomes.key ? outcomes.key.key.region : undefined),
    ...policies.flatMap((each) =>
      keys('policies', listKeyReferences(each), ` of policy ${policyKey(each)}`),
    ),
    ...call(
      'kms.vault.aws.region',
      "Vault's STS",
      kms.vault?.aws && (kms.vault.aws.region ?? 'us-east-1'),
    ),
    ...keys('kms.additionalKeys', kms.additionalKeys ?? []),
    ...keys('policyBundle.key', key && 'kms' in key ? [key.kms] : []),
    ...call('policyBundle.region', 'the bucket', isInS3 ? source.region : undefined),
    ...registries.credentials.flatMap((login, index) =>
      (login.kind === 'amazon' ? (login.hosts ?? []) : []).flatMap((host) =>
        call(`registries.credentials[${index}].hosts`, host, findEcrApi(host)?.region),
      ),
    ),
    ...(events?.sinks ?? []).flatMap((sink, index) =>
      sink.kind === 'eventbridge'
        ? call(`events.sinks[${index}]`, 'the bus', sink.region ?? sink.bus.split(':')[3])
        : [],
    ),
    ...(secrets?.variables ?? []).flatMap(({ name, region }) =>
      call(`secrets.variables.${name}`, 'the secret', region),
    ),
    ...listClusters(selection).flatMap(({ cluster, path }) =>
      listLogins(cluster).flatMap(({ name, login }) =>
        call(`${path}.${name}.eks`, 'the cluster', login.eks?.region),
      ),
    ),
  ]
}

/** Lambda and Workers have neither Google's metadata server nor a credential file. */
function findGoogleErrors({ whole: { kms, registries } }: Selection): Diagnostic[] {
  const logins = [
    ...(kms.google === undefined ? [] : [{ login: kms.google, path: 'kms.google' }]),
    ...registries.credentials.flatMap((login, index) =>
      login.kind === 'google' ? [{ login, path: `registries.credentials[${index}]` }] : [],
    ),
  ]
  return logins
    .filter(({ login }) => !login.serviceAccountKeyEnv && !login.workloadIdentityProvider)
    .map(({ login, path }) => ({
      path,
      message: `only a server has ${login.metadataServer ? "Google's metadata server" : 'application default credentials'}: use workloadIdentityProvider or serviceAccountKeyEnv`,
    }))
}
