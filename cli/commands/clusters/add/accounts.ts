import { badInput } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import {
  createLoginRbac,
  getAccountName,
  LOGINS,
  type LoginWord,
} from '#cli/common/logins/login-rbac.ts'
import { nodeFetch, trustingFetch } from '#functions/adapters/network-node.ts'
import { KubeClient, KubeStatusError } from '#shared/cluster/kube-client.ts'
import type { ClusterConfig, Config } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { abortAfter } from '#shared/timeout.ts'
import { OWN_NAMESPACE } from '#shared/tools/fleet/rbac/account.ts'
import {
  applyAccount,
  describeWrite,
  listOwnObjects,
  planAccount,
  readToken,
  waitForToken,
} from '#shared/tools/fleet/rbac/apply.ts'
import type { Plan } from '../carry-out.ts'
import { findPlace } from '../credentials.ts'
import type { Inspected } from './inspect.ts'
import type { AddFlags } from './types.ts'
import { tryWildcardRole } from './verified-list.ts'

/** For trying a new token, milliseconds. */
const LOGIN_TIMEOUT_MS = 10_000

export interface AccountJob {
  io: Io
  flags: AddFlags
  found: Inspected
  policies: readonly CompiledPolicy[]
  /** Both as they will be. */
  config: Config
  cluster: ClusterConfig
}

/**
 * Adds to the plan what one login needs in the cluster. Returns the step that creates it, and that
 * saves its token where the config of that moment has the variable.
 */
export async function planLogin(
  plan: Plan,
  job: AccountJob,
  word: LoginWord,
): Promise<(config: Config) => Promise<void>> {
  const { io, flags, found, config, cluster } = job
  const { client } = found
  const login = cluster[LOGINS[word]]
  if (login?.tokenFile !== undefined)
    throw badInput(
      `${LOGINS[word]} has a tokenFile: bind the account of that token with \`countersign rbac --service-account\``,
    )
  const name = getAccountName(word)
  const stored = await listOwnObjects(client, { cluster: cluster.name, login: name })
  const forProbe = stored.find(({ kind, metadata }) => kind === 'Role' && metadata.name === name)
  const testNamespace = flags.testNamespace ?? forProbe?.metadata.namespace ?? 'default'
  const { objects, notes } = createLoginRbac(config, cluster, word, {
    policies: job.policies,
    testNamespace,
  })
  const writes = await planAccount(client, objects, stored)
  await tryWildcardRole(client, writes)
  const lines = writes.map(describeWrite)
  plan.changes.push(...lines.filter((line) => !plan.changes.includes(line)))
  plan.warnings.push(...notes)
  if (login?.eks !== undefined)
    plan.warnings.push(
      `the IAM role of ${LOGINS[word]} needs an EKS access entry with the Kubernetes group ${name}`,
    )
  if (login?.tokenEnv === undefined) return () => applyAccount(client, writes)

  const secret = { namespace: OWN_NAMESPACE, name: `${name}-token` }
  const place = await findPlace(io, { config, file: flags.config }, word, login.tokenEnv)
  const [saved, current] = await Promise.all([place.read(), readToken(client, secret)])
  const isSaved = saved !== undefined && saved === current
  if (!isSaved) plan.changes.push(`save the token of ${name} as ${place.title}`)
  return async (final) => {
    await applyAccount(client, writes)
    const token = await waitForToken(client, secret, io.signal)
    if (!isSaved && login.server === found.server) await tryToken(plan, job, token)
    const variable =
      final.clusters.find((each) => each.name === cluster.name)?.[LOGINS[word]]?.tokenEnv ?? ''
    const target = await findPlace(io, { config: final, file: flags.config }, word, variable)
    if ((await target.read()) !== token) await target.write(token)
  }
}

/** Logs in as the functions will: at the cluster's address, with nothing else of the kubeconfig. */
async function tryToken(
  plan: Plan,
  { io, found: { server, ca } }: AccountJob,
  token: string,
): Promise<void> {
  const fetch = ca === undefined ? nodeFetch : await trustingFetch(ca)
  const client = new KubeClient(
    (path, init) =>
      fetch(server + path, {
        ...init,
        headers: { ...init.headers, authorization: `Bearer ${token}` },
      }),
    abortAfter(LOGIN_TIMEOUT_MS, io.signal),
  )
  try {
    await client.send({ path: '/api' })
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError)) throw thrown
    if (
      thrown instanceof KubeStatusError
        ? thrown.code === 'CLUSTER_REFUSED'
        : thrown.status === 401 || thrown.status === 403
    )
      throw badInput(
        `${server} refuses the token of a service account (${thrown.status}): if it is a proxy such as Rancher, turn on its JWT authentication, or add the cluster by a context that reaches the API server itself`,
      )
    const warning = `the tokens could not be tried from here: ${thrown.message}`
    if (!plan.warnings.includes(warning)) plan.warnings.push(warning)
  }
}
