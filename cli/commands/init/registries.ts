import path from 'node:path'
import { stringify } from 'yaml'
import { packageRoot } from '#cli/common/package.ts'
import { SECRETS_FILE } from '#cli/common/variable-files.ts'
import { CONFIG_FILE, type NextStep, type RegistrySetup } from './files.ts'
import { findProvider, findRegistry, isPrivateHost, listRegistries } from './images.ts'
import { type InitOptions, isOnAws, resolveRegion } from './options.ts'

/** For each provider but Amazon: the keys of its login with their variables, and what those hold. */
const LOGINS = {
  google: {
    keys: { serviceAccountKeyEnv: 'GOOGLE_SERVICE_ACCOUNT_KEY' },
    holds: 'the JSON key of a service account that may read the images',
  },
  azure: {
    keys: {
      tenantEnv: 'ACR_TENANT_ID',
      clientIdEnv: 'ACR_CLIENT_ID',
      clientSecretEnv: 'ACR_CLIENT_SECRET',
    },
    holds: 'the login of an application that has the role AcrPull',
  },
  github: { keys: { tokenEnv: 'GHCR_TOKEN' }, holds: 'a token with the scope read:packages' },
}

const ECR_ACTIONS = 'ecr:GetAuthorizationToken, ecr:BatchGetImage and ecr:GetDownloadUrlForLayer'

const GUIDE = 'docs/reference/configuration.md#registry-credentials'

/**
 * Sets up the registries that the options name: their logins, and the rights to reach them. The
 * functions read a team's key in AWS KMS with the same AWS credentials as ECR.
 */
export function setUpRegistries(options: InitOptions, kmsKey: string | undefined): RegistrySetup {
  const withPassword = [...new Set(options.registryLogin)]
  const hosts = listRegistries(options.images).filter((host) => !withPassword.includes(host))
  const keyRights = kmsKey === undefined ? [] : [`kms:GetPublicKey on ${kmsKey}`]
  const credentials: object[] = []
  const stored: Record<string, object> = {}
  const steps: NextStep[] = []
  const saveLogin = (names: readonly string[], text: string) => {
    for (const name of isOnAws(options.target) ? names : [])
      stored[name] = { secretsManager: getSecretName(name) }
    steps.push({ text, commands: names.map((name) => formatSave(options, name)) })
  }
  for (const provider of new Set(hosts.flatMap((host) => findProvider(host) ?? []))) {
    const own = hosts.filter((host) => findProvider(host) === provider)
    if (provider === 'amazon') {
      credentials.push({ provider, hosts: own })
      steps.push(
        ...describeAmazonLogin(
          options,
          [`${ECR_ACTIONS} on ${own.join(', ')}`, ...keyRights],
          'ECR',
        ),
      )
      continue
    }
    const { keys, holds } = LOGINS[provider]
    const names = Object.values(keys)
    credentials.push({ provider, hosts: own, ...keys })
    saveLogin(
      names,
      `Save the login to ${own.join(', ')}. First set ${names.join(', ')} in your shell to ${holds}. If the images are public, delete that login from ${CONFIG_FILE} instead.`,
    )
  }
  if (keyRights.length > 0 && !hosts.some((host) => findProvider(host) === 'amazon'))
    steps.push(...describeAmazonLogin(options, keyRights, 'KMS'))
  for (const [index, host] of withPassword.entries()) {
    const suffix = index === 0 ? '' : `_${index + 1}`
    const [usernameEnv, passwordEnv] = [`REGISTRY_USERNAME${suffix}`, `REGISTRY_PASSWORD${suffix}`]
    credentials.push({ host, usernameEnv, passwordEnv })
    saveLogin(
      [usernameEnv, passwordEnv],
      `Save the login to ${host}. First export ${usernameEnv} and ${passwordEnv} in your shell, with the login of an account that may read the images.`,
    )
  }
  const allow = [...hosts, ...withPassword].filter(isPrivateHost)
  const registries = {
    ...(allow.length > 0 && { allow }),
    ...(credentials.length > 0 && { credentials }),
  }
  const sections = {
    ...(Object.keys(registries).length > 0 && { registries }),
    ...(Object.keys(stored).length > 0 && { secrets: { variables: stored } }),
  }
  const yaml = Object.keys(sections).length === 0 ? '' : stringify(sections)
  return { yaml, steps, notes: listNotes(options, hosts, allow) }
}

function getSecretName(variable: string): string {
  return `countersign/${variable}`
}

/** The command that saves a variable of the shell where the functions read it. */
function formatSave(options: InitOptions, name: string, from = name): string {
  // printf is built into the shell, so the value is in no list of processes.
  const value = `"\${${from}:?}"`
  if (isOnAws(options.target))
    return `printf %s ${value} | aws secretsmanager create-secret --region ${resolveRegion(options)} --name ${getSecretName(name)} --secret-string file:///dev/stdin`
  // sed writes NAME='value', with each single quote as '"'"'. The value can have several lines.
  const quote = `sed "s/'/'\\"'\\"'/g; 1s/^/${name}='/; \\$s/\\$/'/"`
  const append = `printf '%s\\n' ${value} | ${quote} >> ${SECRETS_FILE}`
  // Without a target, this command creates the file, which only its owner may read.
  return options.target === undefined ? `(umask 077 && ${append})` : append
}

/** On Lambda, the roles follow from the config. */
function describeAmazonLogin(
  options: InitOptions,
  grants: readonly string[],
  prefix: 'ECR' | 'KMS',
): NextStep[] {
  if (isOnAws(options.target)) return []
  const rights = grants.join(', and ')
  if (options.target !== 'cloudflare') {
    const text = `Give Countersign an AWS role with ${rights}. Without a role, add AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY to ${SECRETS_FILE}.`
    return [{ text, commands: [] }]
  }
  // Under their usual names, the commands would copy the user's own keys.
  const parts = ['ACCESS_KEY_ID', 'SECRET_ACCESS_KEY']
  return [
    {
      text: `A Worker has no IAM role, so save an AWS access key for it. First set ${parts.map((part) => `${prefix}_${part}`).join(' and ')} in your shell to the key of an IAM user that has only ${rights}.`,
      commands: parts.map((part) => formatSave(options, `AWS_${part}`, `${prefix}_${part}`)),
    },
  ]
}

function listNotes(
  { images, target, registryLogin }: InitOptions,
  hosts: readonly string[],
  privateHosts: readonly string[],
): string[] {
  const unnamed = (images ?? ['*']).filter((glob) => findRegistry(glob) === undefined)
  const anonymous = [
    ...hosts.filter((host) => findProvider(host) === undefined),
    ...unnamed.map((glob) => `the ${registryLogin ? 'other ' : ''}registries of '${glob}'`),
  ]
  // Only a project with a target has Countersign in its node_modules.
  const guide = path.posix.join(target ? 'node_modules/countersign' : packageRoot(), GUIDE)
  const inside = privateHosts.join(', ')
  const route =
    target === 'cloudflare'
      ? 'A Worker reaches only public addresses, so it needs a public mirror in registries.mirrors.'
      : `The functions need a network route to it${isOnAws(target) ? ', such as a VPC' : ''}. If it has a private CA, add that CA to registries.tls. If it has no TLS, add the host to registries.plainHttp. Both keys go into ${CONFIG_FILE}, and \`countersign verify\` shows whether you need one.`
  return [
    anonymous.length > 0 &&
      `Images are read without a login from ${anonymous.join(', ')}. For private ones, add a login to registries.credentials in ${CONFIG_FILE}, such as \`{provider: amazon, hosts: [HOST]}\` for ECR. See ${guide}.`,
    inside !== '' && `${inside} is not a public host. ${route}`,
  ].filter((note) => note !== false)
}
