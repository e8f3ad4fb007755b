import type { LoginResult } from '../../../../admission/dry-run/logins.ts'
import type { ClusterApi, ClusterConfig, Config } from '../../../../deployment/config.ts'
import { listLogins, PERIODIC_TOKEN_ADVICE } from '../../../../deployment/logins.ts'
import { DEPLOY, fail, note, type Problem, unknown } from '../problems.ts'

// This file turns the result of trying a login into a problem, for status, doctor and the
// controller.

export interface ExaminedLogin {
  name: string
  /** It is absent if the login was not tried. */
  result?: LoginResult | undefined
  problem: Problem | undefined
}

interface LoginSubject {
  config: Config
  cluster: ClusterConfig
  /** Epoch milliseconds. */
  now: number
}

const SEE_LOG = "look for login-failed in the functions' log"

/** Lists the names of the logins that the functions use for this cluster. */
export function listFunctionLogins({ kms }: Config, cluster: ClusterConfig): string[] {
  return [
    ...listLogins(cluster, 'validate').map(({ name }) => name),
    ...(kms.vault ? ['vault'] : []),
  ]
}

/**
 * Describes each login of the functions by the worst result that any function has reported for it.
 */
export function examineFunctionLogins(
  results: readonly LoginResult[],
  subject: LoginSubject,
): ExaminedLogin[] {
  const rank = ({ state, ends }: LoginResult) =>
    state === 'ok' ? Number(!!ends) : state === 'unreachable' ? 2 : 3
  return listFunctionLogins(subject.config, subject.cluster).map((name) => {
    const [result] = results.filter((each) => each.name === name).sort((a, b) => rank(b) - rank(a))
    const problem = result
      ? findLoginProblem(result, subject)
      : unknown('login-not-tried', `the functions did not try the login ${name}`, DEPLOY)
    return { name, result, problem }
  })
}

export function findLoginProblem(
  { name, state, ends }: LoginResult,
  { config, cluster, now }: LoginSubject,
): Problem | undefined {
  const login = listLogins(cluster).find((each) => each.name === name)?.login
  const server = login?.server ?? config.kms.vault?.address
  const advice = login ? adviseOnCluster(name, login, cluster) : adviseOnVault(config)
  const time = `${ends?.slice(0, 16)}Z`
  switch (state) {
    case 'ok':
      return ends === undefined
        ? undefined
        : note('login-ends', `the token of the login ${name} expires at ${time}`, advice.credential)
    case 'refused': {
      const why =
        ends !== undefined && Date.parse(ends) <= now ? `, whose token expired at ${time}` : ''
      return fail('login-fails', `${server} refuses the login ${name}${why}`, advice.credential)
    }
    case 'forbidden':
      return fail(
        'login-fails',
        `the login ${name} is accepted, but lacks the RBAC permissions that it needs`,
        advice.rights,
      )
    case 'no-credential':
      return fail('login-fails', `the functions have no credential for the login ${name}`, SEE_LOG)
    case 'unreachable':
      return unknown(
        'login-not-tried',
        `the functions got no answer from ${server} for the login ${name}`,
        SEE_LOG,
      )
  }
}

interface Advice {
  credential: string
  rights?: string
}

function adviseOnCluster(
  name: string,
  { eks, tokenFile }: ClusterApi,
  cluster: ClusterConfig,
): Advice {
  const word = name === 'pullSecrets' ? 'pull-secrets' : name
  const add = `run \`countersign clusters add ${cluster.name} --with ${word}\``
  if (eks !== undefined) {
    const entry = `give its IAM role an EKS access entry with the Kubernetes group countersign-${word}`
    return { credential: entry, rights: `${entry}, and ${add}` }
  }
  if (tokenFile === undefined)
    return {
      credential: `${add}, which saves a token that does not expire, and deploy`,
      rights: `${add}, and deploy`,
    }
  const rbac = `countersign rbac --cluster ${cluster.name}${name === 'controller' ? '' : ` --for ${word}`}`
  return {
    credential: `put a current token of this cluster into ${tokenFile}`,
    rights: `apply what \`${rbac} --service-account NAMESPACE/NAME\` prints for the token's account`,
  }
}

function adviseOnVault({ kms }: Config): Advice {
  return { credential: kms.vault?.tokenEnv === undefined ? SEE_LOG : PERIODIC_TOKEN_ADVICE }
}
