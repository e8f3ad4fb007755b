import type { Config, StoredVariable } from '#shared/deployment/config.ts'
import { formatArn, OWN, sortDistinct } from './arns.ts'
import type { Permission } from './types.ts'

const SERVICES = [
  { service: 'secretsmanager', action: 'secretsmanager:GetSecretValue', context: 'SecretARN' },
  { service: 'ssm', action: 'ssm:GetParameter', context: 'PARAMETER_ARN' },
] as const

/**
 * Allows reading those of these variables that are stored in AWS. The config does not say which key
 * encrypts them, so any key may decrypt, but only through the service and only for these secrets.
 */
export function allowSecrets({ secrets }: Config, names: readonly string[]): Permission[] {
  const read = (secrets?.variables ?? []).filter(({ name }) => names.includes(name))
  return SERVICES.flatMap(({ service, action, context }): Permission[] => {
    const own = read.filter((each) => each.service === service)
    if (own.length === 0) return []
    const resources = sortDistinct(own.map(formatResource))
    const hosts = own.map(({ region = OWN.region }) => `${service}.${region}.amazonaws.com`)
    return [
      { purpose: 'secrets', actions: [action], resources, conditions: [] },
      {
        purpose: 'secrets',
        actions: ['kms:Decrypt'],
        resources: sortDistinct(own.map(formatKeys)),
        conditions: [
          { test: 'StringEquals', variable: 'kms:ViaService', values: sortDistinct(hosts) },
          { test: 'StringLike', variable: `kms:EncryptionContext:${context}`, values: resources },
        ],
      },
    ]
  })
}

function formatResource({ service, id, region = OWN.region }: StoredVariable): string {
  if (id.startsWith('arn:')) return id
  // Secrets Manager ends an ARN with six random characters. `*` would also match longer names.
  const resource = service === 'ssm' ? `parameter/${id.replace(/^\//, '')}` : `secret:${id}-??????`
  return formatArn(service, region, OWN.account, resource)
}

/** The keys of a secret's account and region. */
function formatKeys({ id, region = OWN.region }: StoredVariable): string {
  const [, , , , account = OWN.account] = id.split(':')
  return formatArn('kms', region, account, 'key/*')
}
