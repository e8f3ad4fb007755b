import type { Config } from '../../../../deployment/config.ts'
import { PLAIN_HTTP_ADVICE } from '../../../../http/address.ts'
import { parseReference } from '../../../../image/reference.ts'
import { type CompiledPolicy, getDraft } from '../../../../policy/types.ts'
import type { DeployedCluster } from '../wanted.ts'
import type { Evidence } from './findings.ts'
import { getRegistry } from './sampled-pod.ts'

// This file says what to do about a failed check. It decides by the fields of the check's result.

const ECR_HOST = /^(\d{12})\.dkr[.-]ecr(?:-fips)?\.([a-z0-9-]+)\./

/** The right that the functions need on a key, by the scheme of the key's reference. */
const KEY_RIGHTS: Readonly<Record<string, string>> = {
  awskms:
    "allow the functions' roles kms:GetPublicKey on the key, also in its key policy if the key is in another account",
  hashivault: "give the functions' Vault policy the read capability on the transit key",
  openbao: "give the functions' OpenBao policy the read capability on the transit key",
  azurekms: "give the functions' identity the role Key Vault Crypto User on it",
  gcpkms:
    "give the functions' service account the roles cloudkms.viewer and cloudkms.verifier on it",
}

export function adviseOnError(
  result: Evidence,
  policy: CompiledPolicy,
  subject: DeployedCluster,
): string {
  const { code, host = 'the host' } = result
  switch (code) {
    case undefined:
      return `correct the policy in ${policy.source}, and deploy`
    case 'REGISTRY_UNAUTHORIZED':
    case 'REGISTRY_NOT_FOUND':
      return adviseOnLogin(result, policy, subject)
    case 'REGISTRY_FORBIDDEN_ADDRESS':
      return result.host === undefined
        ? 'correct registries.mirrors or registries.allow as the message says, and deploy'
        : `if you trust that host, add ${host} to registries.allow, and deploy`
    case 'REGISTRY_REFUSED':
      return `replace the image, or ask the administrator of ${host} to unblock it`
    case 'SIGNATURE_UNSUPPORTED':
      return `run \`countersign audit --cluster ${subject.cluster.name}\`, which lists the images to sign again`
    case 'REGISTRY_THROTTLED':
      return `give the functions a login for ${host} in registries.credentials, or a mirror`
    case 'REGISTRY_UNREACHABLE':
    case 'DEADLINE_EXCEEDED':
      return `check that ${host} is up, that the functions have a route to it, and that they trust its certificate (registries.tls); ${PLAIN_HTTP_ADVICE}`
    case 'KMS_REFUSED':
    case 'KMS_REFERENCE_INVALID':
    case 'KEY_INVALID':
      return adviseOnKey(result, policy)
    case 'KMS_UNAVAILABLE':
      return 'check that the functions have credentials for the key service, and a route to it'
    case 'CONFIG_INVALID':
    case 'SECRET_UNAVAILABLE':
      return 'give the functions the variable or setting that the message names, and deploy'
    case 'SIGNATURE_LOG_UNKNOWN':
      return 'run `countersign trust`, and deploy'
    case 'REVOCATION_UNKNOWN':
      return 'check that the functions have a route to the service that the message names, and that revocation.allow lists it if it is private'
    case 'CLUSTER_REFUSED':
      return `run \`countersign clusters add ${subject.cluster.name} --with api\`, and deploy`
    default:
      return `run \`countersign doctor --cluster ${subject.cluster.name}\``
  }
}

function adviseOnKey({ attestor }: Evidence, policy: CompiledPolicy): string {
  const [reference = ''] = policy.attestors
    .map(getDraft)
    .filter(({ name }) => name === (attestor ?? name))
    .flatMap((each) => (each.kind === 'cosign-key' && 'kms' in each.key ? each.key.kms : []))
  const rights = KEY_RIGHTS[reference.split(':')[0] ?? ''] ?? 'let the functions read it'
  return `check that ${reference || 'the key'} exists and is enabled, and ${rights}`
}

function adviseOnLogin(
  { host = '', answer: { pod } }: Evidence,
  policy: CompiledPolicy,
  { deployment: { config }, cluster }: DeployedCluster,
): string {
  const [, account, region] = ECR_HOST.exec(host) ?? []
  const hasAmazon = config.registries.credentials.some(({ kind }) => kind === 'amazon')
  if (account !== undefined && hasAmazon) {
    const image = pod.images.find((each) => getRegistry(each) === host)
    const repository = image ? parseReference(image).repository : 'REPOSITORY'
    const statement = formatEcrStatement(config)
    return `if the functions are not in account ${account}, add this statement to the repository policy of ${repository} in ${region}, with the ARNs of their roles: ${statement}; the roles' own policies must allow the same`
  }
  if (policy.credentials !== undefined)
    return `correct the login for ${host} that the policy's credentials name, and deploy`
  const own = `give the functions a login that may pull from ${host}: correct its password, or add it to registries.credentials, and deploy`
  return cluster.pullSecrets?.namespaces.includes(pod.namespace.name)
    ? `correct the Pod's imagePullSecrets, or ${own}`
    : own
}

/** The controller reads the same images, and its audit lists tags. A role's own policy narrows this. */
function formatEcrStatement({ clusters }: Config): string {
  const roles = ['MUTATE_ROLE_ARN', 'VALIDATE_ROLE_ARN']
  const actions = ['ecr:BatchGetImage', 'ecr:GetDownloadUrlForLayer']
  const hasController = clusters.some(({ controller }) => controller !== undefined)
  return JSON.stringify({
    Effect: 'Allow',
    Principal: { AWS: hasController ? [...roles, 'CONTROLLER_ROLE_ARN'] : roles },
    Action: hasController ? [...actions, 'ecr:ListImages'] : actions,
  })
}

export function adviseOnSeal({ cause }: Evidence, { outcomes: { key } }: Config): string {
  if (cause === 'outage')
    return `${key.kind === 'kms' ? 'KMS' : 'the service that stores it'} did not answer, so try again. If that lasts, check that the functions have a route to that service`
  return key.kind === 'kms'
    ? `check that the KMS key ${key.key.keyId} is enabled, and allow the functions' roles kms:GenerateMac on it`
    : `give the functions ${key.secrets.map(({ env }) => env).join(' and ')}, with at least 32 bytes in base64`
}

export function adviseOnSecret({ name, cause }: Evidence, { secrets }: Config): string {
  const { service, id = 'its secret' } = secrets?.variables.find((each) => each.name === name) ?? {}
  const action = service === 'ssm' ? 'ssm:GetParameter' : 'secretsmanager:GetSecretValue'
  if (cause === 'denied')
    return `allow the functions' roles ${action} on ${id}, and kms:Decrypt if it is encrypted with your own KMS key`
  return cause === 'invalid'
    ? `store a valid value in ${id}`
    : `check that the functions have a route to the service that holds ${id}`
}
