import { isIP } from 'node:net'
import { CONFIG_FILE, type Project } from '../files.ts'
import { COUNTERSIGN } from '../package-json.ts'
import { createSecretsFile, SECRETS_FILE } from '../templates.ts'
import type { TargetSetup } from './types.ts'

export const CERTIFICATE = 'tls.crt'
const KEY = 'tls.key'
/** The server listens here if the endpoint is on port 443, which needs privileges. */
const DEFAULT_PORT = '8443'

const PACKAGE = 'node_modules/countersign'
const VALUES_FILE = 'values.yaml'

/** With --take-ownership, Helm labels the namespace that was created for the Secrets. */
const HELM_UPGRADE = `countersign chart-values | helm upgrade --install countersign ./${PACKAGE}/infra/server/chart --namespace countersign --take-ownership --wait --values ${VALUES_FILE} --values -`

/** Sets up `countersign serve` at the endpoint. The chart, unit and Containerfile stay in the package. */
export async function setUpServer({ endpoint }: Project): Promise<TargetSetup> {
  const { hostname, port } = new URL(endpoint)
  const host = hostname.replace(/^\[|\]$/g, '')
  const name = `${isIP(host) === 0 ? 'DNS' : 'IP'}:${host}`
  const serve = `(set -a && . ./${SECRETS_FILE} && exec ${COUNTERSIGN} serve --config ${CONFIG_FILE} --tls-cert ${CERTIFICATE} --tls-key ${KEY} --port ${port || DEFAULT_PORT})`
  const forward = port === '' ? `, with port 443 forwarded to ${DEFAULT_PORT}` : ''
  return {
    tools: [],
    scripts: { deploy: HELM_UPGRADE },
    files: [createSecretsFile(), { name: VALUES_FILE, text: renderValues(port || '443') }],
    ignored: [],
    steps: [
      {
        text: `Create a self-signed certificate for ${host}, valid for a year. To use your own instead, save it as ${CERTIFICATE} and ${KEY}, and name its CA in webhooks.caFile of ${CONFIG_FILE}.`,
        commands: [
          `openssl req -x509 -newkey rsa:3072 -nodes -days 365 -subj /CN=countersign -addext subjectAltName=${name} -keyout ${KEY} -out ${CERTIFICATE}`,
        ],
      },
      {
        text: `Start the server on ${host}${forward}, and continue in a second terminal. To keep it running, use the Helm chart (${VALUES_FILE} has the steps), the systemd unit or the Containerfile in ${PACKAGE}/infra/server. See ${PACKAGE}/docs/guides/server.md.`,
        commands: [serve],
      },
    ],
    redeploy: [
      'npm run lint',
      '# With Helm: npm run deploy. Otherwise stop the server, then:',
      serve,
    ],
  }
}

function renderValues(port: string): string {
  return `# Values for the Helm chart. ${PACKAGE}/infra/server/chart/values.yaml lists them all.
# Name the image below, then run these commands in the cluster that is to host Countersign:
#
#   kubectl create namespace countersign
#   kubectl -n countersign create secret tls countersign-tls --cert ${CERTIFICATE} --key ${KEY}
#   kubectl -n countersign create secret generic countersign --from-env-file ${SECRETS_FILE}
#   npm run deploy
image:
  # An image of the version that package.json pins. See ${PACKAGE}/docs/guides/server.md#in-a-container.
  repository: ""
  tag: ""
service:
  # The port of the endpoint. Point its host at this Service's load balancer.
  port: ${port}
`
}
