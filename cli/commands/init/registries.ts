import { stringify } from 'yaml'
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

const GUIDE = 'node_modules/countersign/docs/reference/configuration.md#registry-credentials'

/** Sets up the registries that the globs name: their providers, and the rights to reach them. */
export function setUpRegistries(options: InitOptions): RegistrySetup {
  const hosts = listRegistries(options.images)
  const credentials: object[] = []
  const stored: Record<string, object> = {}
  const steps: NextStep[] = []
  for (const provider of new Set(hosts.flatMap((host) => findProvider(host) ?? []))) {
    const own = hosts.filter((host) => findProvider(host) === provider)
    if (provider === 'amazon') {
      credentials.push({ provider, hosts: own })
      steps.push(...describeAmazonLogin(options, own))
      continue
    }
    const { keys, holds } = LOGINS[provider]
    const names = Object.values(keys)
    credentials.push({ provider, hosts: own, ...keys })
    for (const name of isOnAws(options.target) ? names : [])
      stored[name] = { secretsManager: getSecretName(name) }
    steps.push({
      text: `Save the login to ${own.join(', ')}. First set ${names.join(', ')} in your shell to ${holds}. If the images are public, delete that login from ${CONFIG_FILE} instead.`,
      commands: names.map((name) => formatSave(options, name)),
    })
  }
  const allow = hosts.filter(isPrivateHost)
  const registries = {
    ...(allow.length > 0 && { allow }),
    ...(credentials.length > 0 && { credentials }),
  }
  const sections = {
    ...(Object.keys(registries).length > 0 && { registries }),
    ...(Object.keys(stored).length > 0 && { secrets: { variables: stored } }),
  }
  const yaml = Object.keys(sections).length === 0 ? '' : stringify(sections)
  return { yaml, steps, notes: listNotes(options, hosts) }
}

function getSecretName(variable: string): string {
  return `countersign/${variable}`
}

/** The command that saves a variable of the shell where the functions read it. */
function formatSave(options: InitOptions, name: string, from = name): string {
  // printf is built into the shell, so the value is in no list of processes.
  const value = `"\${${from}:?}"`
  return isOnAws(options.target)
    ? `printf %s ${value} | aws secretsmanager create-secret --region ${resolveRegion(options)} --name ${getSecretName(name)} --secret-string file:///dev/stdin`
    : `printf "${name}='%s'\\n" ${value} >> ${SECRETS_FILE}`
}

/** On Lambda, the roles follow from the config. */
function describeAmazonLogin(options: InitOptions, hosts: readonly string[]): NextStep[] {
  if (isOnAws(options.target)) return []
  const rights = `ecr:GetAuthorizationToken, ecr:BatchGetImage and ecr:GetDownloadUrlForLayer on ${hosts.join(', ')}`
  if (options.target !== 'cloudflare') {
    const text = `Give Countersign an AWS role with ${rights}. Without a role, add AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY to ${SECRETS_FILE}.`
    return [{ text, commands: [] }]
  }
  // Under their usual names, the commands would copy the user's own keys.
  const parts = ['ACCESS_KEY_ID', 'SECRET_ACCESS_KEY']
  return [
    {
      text: `A Worker has no IAM role, so save a key for it. First set ${parts.map((part) => `ECR_${part}`).join(' and ')} in your shell to the key of a user that has only ${rights}.`,
      commands: parts.map((part) => formatSave(options, `AWS_${part}`, `ECR_${part}`)),
    },
  ]
}

function listNotes({ images, target }: InitOptions, hosts: readonly string[]): string[] {
  const unnamed = (images ?? ['*']).filter((glob) => findRegistry(glob) === undefined)
  const anonymous = [
    ...hosts.filter((host) => findProvider(host) === undefined),
    ...unnamed.map((glob) => `the registries of '${glob}'`),
  ]
  const inside = hosts.filter(isPrivateHost).join(', ')
  const route =
    target === 'cloudflare'
      ? 'A Worker reaches only public addresses, so it needs a public mirror in registries.mirrors.'
      : `The functions need a route to it${isOnAws(target) ? ', such as a VPC' : ''}, and a private CA goes into registries.tls. Without TLS, the host goes into registries.plainHttp.`
  return [
    anonymous.length > 0 &&
      `Images are read without a login from ${anonymous.join(', ')}. For private ones, add a login to registries.credentials in ${CONFIG_FILE}, such as \`{provider: amazon, hosts: [HOST]}\` for ECR. See ${GUIDE}.`,
    inside !== '' && `${inside} is not a public host. ${route}`,
  ].filter((note) => note !== false)
}
