import { spawn } from 'node:child_process'
import { text } from 'node:stream/consumers'
import * as z from 'zod'
import { parseSecretJson } from '#cli/common/logins/credential-helpers.ts'
import { readTextIfThere } from '#cli/files/read.ts'
import {
  type Access,
  type Context,
  type ExecConfig,
  readContext,
  refuse,
  runKubectl,
} from './context.ts'

export interface Credential {
  authorization?: string | undefined
  cert?: string | undefined
  key?: string | undefined
  /** Milliseconds since the epoch. */
  expiresAt?: number | undefined
}

interface Login {
  get(): Promise<Credential>
  /** Forgets a credential that the server has refused. False if no other one can be had. */
  discard(refused: Credential): boolean
}

/** How long the content of a token file is used, milliseconds: as long as kubectl does. */
const TOKEN_FILE_MS = 60_000

/** The credentials of a context's user. Concurrent requests share one run of a plugin. */
export function createLogin(context: Context, access: Access): Login {
  const { exec, tokenFile, 'auth-provider': provider } = context.user
  let current: Credential | undefined
  let pending: Promise<Credential> | undefined
  return {
    async get() {
      if (current && Date.now() < (current.expiresAt ?? Number.POSITIVE_INFINITY)) return current
      pending ??= logIn(context, access).finally(() => {
        pending = undefined
      })
      current = await pending
      return current
    },
    discard(refused) {
      if (current === refused) current = undefined
      return Boolean(exec ?? tokenFile ?? provider)
    },
  }
}

async function logIn(context: Context, access: Access): Promise<Credential> {
  const { user } = context
  const tls = { cert: user['client-certificate-data'], key: user['client-key-data'] }
  if (user.tokenFile) {
    const token = (await readTextIfThere(user.tokenFile))?.trim() || user.token
    if (!token) throw refuse(access, `its tokenFile ${user.tokenFile} is missing or empty`)
    return { ...tls, authorization: `Bearer ${token}`, expiresAt: Date.now() + TOKEN_FILE_MS }
  }
  if (user.token) return { ...tls, authorization: `Bearer ${user.token}` }
  if (user.username) {
    const pair = Buffer.from(`${user.username}:${user.password ?? ''}`)
    return { ...tls, authorization: `Basic ${pair.toString('base64')}` }
  }
  if (user['auth-provider']) {
    // Any request makes kubectl refresh an OIDC token and write it back to the kubeconfig.
    await runKubectl(access, 'get --raw=/version')
    const token = (await readContext(access)).user['auth-provider']?.config?.['id-token']
    return { ...tls, authorization: token && `Bearer ${token}` }
  }
  return user.exec && !tls.cert ? runPlugin(user.exec, context, access) : tls
}

const EXEC_CREDENTIAL = z.object({
  kind: z.literal('ExecCredential'),
  apiVersion: z.string(),
  status: z.object({
    token: z.string().optional(),
    clientCertificateData: z.string().optional(),
    clientKeyData: z.string().optional(),
    expirationTimestamp: z.string().nullish(),
  }),
})

/** Follows https://kubernetes.io/docs/reference/config-api/client-authentication.v1/. */
async function runPlugin(exec: ExecConfig, context: Context, access: Access): Promise<Credential> {
  const { io } = access
  const failed = (why: string) => refuse(access, `the credential plugin ${exec.command} ${why}`)
  const interactive = exec.interactiveMode !== 'Never' && io.isInputTerminal === true
  if (exec.interactiveMode === 'Always' && !interactive) throw failed('needs a terminal')
  const spec = { interactive, ...(exec.provideClusterInfo && { cluster: describe(context) }) }
  const { apiVersion } = exec
  const env = {
    ...io.env,
    ...Object.fromEntries((exec.env ?? []).map(({ name, value }) => [name, value])),
    KUBERNETES_EXEC_INFO: JSON.stringify({ kind: 'ExecCredential', apiVersion, spec }),
  }
  const options = { env, signal: io.signal }
  const child = interactive
    ? spawn(exec.command, exec.args ?? [], { ...options, stdio: ['inherit', 'pipe', 'inherit'] })
    : spawn(exec.command, exec.args ?? [], { ...options, stdio: ['ignore', 'pipe', 'pipe'] })
  // A plugin tells its user there where to log in, or why it failed.
  child.stderr?.setEncoding('utf8').on('data', io.err)
  const ended = new Promise((resolve) => {
    child.on('error', (error: NodeJS.ErrnoException) => resolve(error.code))
    child.on('close', (code, signal) => resolve(code ?? signal))
  })
  const output = text(child.stdout).catch(() => '')
  const code = await ended
  if (io.signal.aborted) {
    // A plugin's own children outlive it and hold its pipes, which would keep this process waiting.
    for (const pipe of [child.stdout, child.stderr]) pipe?.destroy()
    child.unref()
  }
  if (code === 'ENOENT') throw failed(`was not found; ${exec.installHint?.trim() || 'install it'}`)
  if (code !== 0) throw failed(`failed (${code})`)
  const answer = EXEC_CREDENTIAL.safeParse(parseSecretJson(await output)).data
  if (answer?.apiVersion !== apiVersion) throw failed(`printed no ExecCredential of ${apiVersion}`)
  const { token, clientCertificateData: cert, clientKeyData: key } = answer.status
  if (!token && !(cert && key)) throw failed('returned neither a token nor a certificate and key')
  const expiry = answer.status.expirationTimestamp
  const expiresAt = expiry ? Date.parse(expiry) : undefined
  return { authorization: token && `Bearer ${token}`, cert, key, expiresAt }
}

/** The cluster as a plugin with `provideClusterInfo` gets it. */
function describe({ cluster: { extensions, ...cluster } }: Context): object {
  const ca = cluster['certificate-authority-data']
  return {
    ...cluster,
    'certificate-authority-data': ca && Buffer.from(ca).toString('base64'),
    config: extensions?.find(({ name }) => name === 'client.authentication.k8s.io/exec')?.extension,
  }
}
