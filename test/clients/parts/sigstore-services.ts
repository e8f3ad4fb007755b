import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { computeDigest, exportSpki, generatePair } from '#cli/emulators/sigstore/keys.ts'
import { concat, toBase64, utf8 } from '#shared/bytes.ts'
import { freePort } from '#test/cluster/parts/ports.ts'
import { SEARCH_PATH } from '#test/cluster/parts/programs.ts'
import type { Workspace } from '#test/cluster/parts/workspace.ts'
import { startEndpoints } from '#test/fakes/endpoints.ts'
import type { SigningRun } from '#test/fakes/signers.ts'

export const SIGSTORE_PROGRAMS = ['fulcio', 'rekor-server-posix', 'openssl']

/** Fulcio's settings by the URL of an issuer. */
type FulcioIssuers = Record<string, object>

const validFor = { start: '2020-01-01T00:00:00Z' }
const answers = (url: string) => async () => (await fetch(url)).ok

function authorityOf(pems: readonly string[]) {
  const certificates = pems.map((pem) => ({ rawBytes: toBase64(new X509Certificate(pem).raw) }))
  return { certChain: { certificates }, validFor }
}

/** Sigstore's own Fulcio, without a certificate log, its Rekor v2, a timestamp authority, and their trusted root. */
export async function serveSigstore(
  workspace: Workspace,
  issuer: string,
  more: FulcioIssuers = {},
) {
  const [fulcio, rekor, timestamps] = await Promise.all([
    serveFulcio(workspace, { [issuer]: { Type: 'email' }, ...more }),
    serveRekor(workspace),
    serveTimestamps(workspace),
  ])
  const trustedRoot = {
    mediaType: 'application/vnd.dev.sigstore.trustedroot+json;version=0.1',
    tlogs: [rekor.log],
    certificateAuthorities: [
      authorityOf([await (await fetch(`${fulcio}/api/v1/rootCert`)).text()]),
    ],
    timestampAuthorities: [timestamps.authority],
  }
  return { fulcio, rekor: rekor.url, timestamps: timestamps.url, trustedRoot }
}

/** The claims that Fulcio needs in the token of a run of GitHub Actions. */
export function toRunClaims(run: SigningRun): object {
  const {
    repository = 'acme/shop',
    file = 'release',
    ref = 'refs/tags/v1.0.0',
    trigger = 'push',
    ownerId = '1',
  } = run
  const workflow = `${repository}/.github/workflows/${file}.yml@${ref}`
  return {
    ...{ repository, ref, event_name: trigger, workflow: file, workflow_ref: workflow },
    ...{ job_workflow_ref: run.reusable ?? workflow, runner_environment: 'github-hosted' },
    ...{ sha: 'a', job_workflow_sha: 'a', workflow_sha: 'a', run_id: '1', run_attempt: '1' },
    ...{
      repository_id: '1',
      repository_owner: repository.split('/')[0],
      repository_owner_id: ownerId,
    },
    repository_visibility: 'public',
    email: undefined,
  }
}

async function serveFulcio(workspace: Workspace, issuers: FulcioIssuers): Promise<string> {
  const port = await freePort()
  const url = `http://127.0.0.1:${port}`
  const config = workspace.write('fulcio.json', {
    OIDCIssuers: Object.fromEntries(
      Object.entries(issuers).map(([url, more]) => [
        url,
        { IssuerURL: url, ClientID: 'sigstore', ...more },
      ]),
    ),
  })
  const flags = [
    ...['--ca=ephemeralca', '--ct-log-url=', `--config-path=${config}`],
    ...['--host=127.0.0.1', `--port=${port}`, `--metrics-port=${await freePort()}`],
    ...['--grpc-host=127.0.0.1', `--grpc-port=${await freePort()}`],
    // By default Fulcio asks no issuer on loopback, where the tests' own is.
    '--oidc-allowed-cidrs=127.0.0.1/32',
    `--legacy-unix-domain-socket=${path.join(workspace.folder, 'fulcio.sock')}`,
  ]
  await workspace.serve('fulcio', ['serve', ...flags], answers(`${url}/api/v1/rootCert`))
  return url
}

async function serveRekor(workspace: Workspace) {
  const port = await freePort()
  const url = `http://127.0.0.1:${port}`
  const name = 'rekor.example.com'
  const pair = generatePair('Ed25519')
  const pem = `${pair.privateKey.export({ type: 'pkcs8', format: 'pem' })}`
  const flags = [
    ...[`--hostname=${name}`, `--signer-filepath=${workspace.write('rekor.pem', pem)}`],
    ...[`--storage-dir=${path.join(workspace.folder, 'rekor')}`, '--checkpoint-interval=1s'],
    ...[`--http-port=${port}`, `--grpc-port=${await freePort()}`],
    `--http-metrics-port=${await freePort()}`,
  ]
  await workspace.serve('rekor-server-posix', ['serve', ...flags], answers(`${url}/healthz`))
  const spki = exportSpki(pair)
  // The key id of a signed note: https://c2sp.org/signed-note
  const id = computeDigest(concat(utf8(`${name}\n\x01`), spki.subarray(-32)))
  const log = {
    baseUrl: `https://${name}`,
    hashAlgorithm: 'SHA2_256',
    publicKey: { rawBytes: toBase64(spki), keyDetails: 'PKIX_ED25519', validFor },
    logId: { keyId: toBase64(id) },
  }
  return { url, log }
}

/** OpenSSL answers the requests. Sigstore's own server takes a fixed port, so only one can run. */
async function serveTimestamps(workspace: Workspace) {
  const env = { PATH: SEARCH_PATH }
  const openssl = (line: string) =>
    execFileSync('openssl', line.split(' '), { cwd: workspace.folder, env, stdio: 'pipe' })
  workspace.write('tsa.cnf', TSA_CONFIG)
  const request = 'req -x509 -config tsa.cnf -newkey rsa:2048 -noenc -days 2'
  openssl(`${request} -subj /CN=root -extensions root -keyout tsa-root.key -out tsa-root.pem`)
  openssl(
    `${request} -subj /CN=tsa -extensions leaf -keyout tsa.key -out tsa.pem -CA tsa-root.pem -CAkey tsa-root.key`,
  )
  const server = await startEndpoints({
    '/stamp': ({ body }) => {
      writeFileSync(path.join(workspace.folder, 'query.tsq'), body)
      const reply = openssl('ts -reply -config tsa.cnf -section tsa -queryfile query.tsq')
      return new Response(new Uint8Array(reply))
    },
  })
  workspace.onClose(server.close)
  const pems = ['tsa.pem', 'tsa-root.pem'].map((name) =>
    readFileSync(path.join(workspace.folder, name), 'utf8'),
  )
  return { url: `${server.url}/stamp`, authority: authorityOf(pems) }
}

const TSA_CONFIG = `[root]
basicConstraints = critical, CA:true
keyUsage = critical, keyCertSign
[leaf]
keyUsage = critical, digitalSignature
extendedKeyUsage = critical, timeStamping
[tsa]
serial = tsa.serial
signer_cert = tsa.pem
signer_key = tsa.key
signer_digest = sha256
digests = sha256
default_policy = 1.2.3.4
ess_cert_id_alg = sha256
`
