import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { closeServer, listenLocally, readRequestBody } from '#cli/http/loopback.ts'
import { tryParseJson } from '#shared/json/try-parse.ts'
import { isRecord } from '#shared/json.ts'
import { type KmsRequestBody, OPERATIONS } from './operations.ts'
import { type KeyRequest, KeyStore, KmsError, type LocalKey } from './store.ts'

/** An injected failure, for one operation or for all. */
export type InjectedKmsFailure = { operation?: string } & (
  | { kind: 'throttle'; times: number }
  | { kind: 'error'; type: string; times: number }
  | { kind: 'slow'; ms: number }
  | { kind: 'down' }
)

export interface KmsEmulatorOptions {
  region?: string
  account?: string
  /** 0 picks a free one. */
  port?: number
}

/** A local KMS: real key material behind the real wire format (AWS JSON 1.1), for the demo and the tests. */
export interface KmsEmulator {
  /** `http://127.0.0.1:<port>`; must be listed in the config's `kms.endpoints`. */
  readonly url: string
  readonly region: string
  /** Requests so far, by operation. */
  readonly calls: Readonly<Record<string, number>>
  /** Creates a key directly, in the emulator's account unless another is given. */
  createKey(request: KeyRequest & { alias?: string; account?: string }): Promise<LocalKey>
  /** The replica in this region of a multi-region key of another emulator. */
  replicate(primary: LocalKey): LocalKey
  /** Injects a failure, or removes it with undefined. */
  fail(failure: InjectedKmsFailure | undefined): void
  close(): Promise<void>
}

export async function startKms(options: KmsEmulatorOptions = {}): Promise<KmsEmulator> {
  const { region = 'eu-central-1', account = '111122223333', port = 0 } = options
  const store = new KeyStore(region, account)
  const state: State = { store, calls: {}, failure: undefined }
  const server = createServer((request, response) => void handle(request, response, state))
  return {
    url: `http://127.0.0.1:${await listenLocally(server, port)}`,
    region,
    get calls() {
      return { ...state.calls }
    },
    async createKey({ alias, account: owner = account, ...request }) {
      const keys = owner === account ? store : store.other(owner)
      const key = await keys.create(request)
      if (alias !== undefined) keys.createAlias(alias, key.id)
      return key
    },
    replicate: (primary) => store.replicate(primary),
    fail(failure) {
      state.failure = failure && { ...failure }
    },
    close: () => closeServer(server),
  }
}

interface State {
  store: KeyStore
  calls: Record<string, number>
  failure: InjectedKmsFailure | undefined
}

async function handle(
  request: IncomingMessage,
  response: ServerResponse,
  state: State,
): Promise<void> {
  try {
    const body = (await readRequestBody(request)).toString('utf8')
    const operation = parseOperation(request)
    state.calls[operation] = (state.calls[operation] ?? 0) + 1
    if (await applyFailure(operation, state)) {
      response.destroy()
      return
    }
    checkAuthorization(request, state.store.region)
    sendJson(response, 200, await run(operation, body, state.store))
  } catch (thrown) {
    const error =
      thrown instanceof KmsError ? thrown : new KmsError('KMSInternalException', String(thrown))
    sendJson(response, error.status, { __type: error.type, message: error.message })
  }
}

function parseOperation({ method, headers }: IncomingMessage): string {
  const target = headers['x-amz-target']
  const [, operation] = /^TrentService\.([A-Za-z]+)$/.exec(String(target)) ?? []
  if (method !== 'POST' || operation === undefined) {
    throw new KmsError(
      'UnknownOperationException',
      'expected POST with X-Amz-Target: TrentService.*',
    )
  }
  return operation
}

async function run(operation: string, body: string, store: KeyStore): Promise<object> {
  const implementation = Object.hasOwn(OPERATIONS, operation) ? OPERATIONS[operation] : undefined
  if (implementation === undefined) {
    throw new KmsError('UnknownOperationException', `${operation} is not emulated`)
  }
  return implementation(store, parseInput(body))
}

function parseInput(body: string): KmsRequestBody {
  const input: unknown = tryParseJson(body === '' ? '{}' : body)
  if (input === undefined) throw new KmsError('SerializationException', 'the body is not JSON')
  if (!isRecord(input)) {
    throw new KmsError('SerializationException', 'the body is not a JSON object')
  }
  return input as KmsRequestBody
}

/** Applies the injected failure: throws, delays, or returns true to drop the connection. */
async function applyFailure(operation: string, state: State): Promise<boolean> {
  const { failure } = state
  if (failure === undefined || (failure.operation ?? operation) !== operation) return false
  switch (failure.kind) {
    case 'down':
      return true
    case 'slow':
      await new Promise((resolve) => setTimeout(resolve, failure.ms).unref())
      return false
    case 'throttle':
      if (failure.times-- > 0) {
        throw new KmsError(
          'ThrottlingException',
          'You have exceeded the rate at which you may call KMS.',
        )
      }
      return false
    case 'error':
      if (failure.times-- > 0) throw new KmsError(failure.type, 'an injected failure')
      return false
  }
}

const AUTHORIZATION =
  /^AWS4-HMAC-SHA256 Credential=[A-Za-z0-9]{3,128}\/\d{8}\/([a-z0-9-]+)\/kms\/aws4_request, ?SignedHeaders=[a-z0-9;-]+, ?Signature=[0-9a-f]{64}$/

/** Checks only the format and region of the SigV4 header, so unsigned calls fail as on AWS. */
function checkAuthorization({ headers }: IncomingMessage, region: string): void {
  const { authorization } = headers
  if (authorization === undefined) {
    throw new KmsError('MissingAuthenticationTokenException', 'Missing Authentication Token')
  }
  const scope = AUTHORIZATION.exec(authorization)?.[1]
  if (scope === undefined || headers['x-amz-date'] === undefined) {
    throw new KmsError('IncompleteSignatureException', 'Authorization is not AWS4-HMAC-SHA256')
  }
  if (scope !== region) {
    throw new KmsError('InvalidSignatureException', `Credential should be scoped to ${region}.`)
  }
}

function sendJson(response: ServerResponse, status: number, body: object): void {
  response.writeHead(status, { 'content-type': 'application/x-amz-json-1.1' })
  response.end(JSON.stringify(body))
}
