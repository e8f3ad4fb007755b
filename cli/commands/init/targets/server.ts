import { isIP } from 'node:net'
import { CONTROLLER_FILE, SECRETS_FILE } from '#cli/common/variable-files.ts'
import { unbracket } from '#shared/ip.ts'
import { CONFIG_FILE, type Project } from '../files.ts'
import { COUNTERSIGN, DEPLOY } from '../package-json.ts'
import { createSecretsFile } from '../templates.ts'
import type { TargetSetup } from './types.ts'

export const CERTIFICATE = 'tls.crt'
const KEY = 'tls.key'
/** The server listens here if the endpoint is on port 443, which needs privileges. */
const DEFAULT_PORT = '8443'

const PACKAGE = 'node_modules/countersign'
const VALUES_FILE = 'values.yaml'

/** Sets up `countersign serve` at the endpoint. The chart, unit and Containerfile stay in the package. */
export async function setUpServer({ endpoint }: Project): Promise<TargetSetup> {
  const { hostname, port } = new URL(endpoint)
  const host = unbracket(hostname)
  const name = `${isIP(host) === 0 ? 'DNS' : 'IP'}:${host}`
  // No other machine can call such an endpoint, so none needs to reach the server.
  const bind = /^(127\.[\d.]+|::1)$/.test(host) ? ` --listen ${host}` : ''
  const serve = `(set -a && . ./${SECRETS_FILE} && exec ${COUNTERSIGN} serve --config ${CONFIG_FILE} --tls-cert ${CERTIFICATE} --tls-key ${KEY} --port ${port || DEFAULT_PORT}${bind})`
  const forward = port === '' ? `, with port 443 forwarded to ${DEFAULT_PORT}` : ''
  return {
    tools: [],
    files: [createSecretsFile(), { name: VALUES_FILE, text: renderValues(port || '443') }],
    ignored: [],
    preparation: [
      {
        text: `Create a self-signed certificate for ${host}, valid for a year. To use your own instead, save it as ${CERTIFICATE} and ${KEY}, and name its CA in webhooks.caFile of ${CONFIG_FILE}.`,
        commands: [
          `openssl req -x509 -newkey rsa:3072 -nodes -days 365 -subj /CN=countersign -addext subjectAltName=${name} -keyout ${KEY} -out ${CERTIFICATE}`,
        ],
      },
    ],
    steps: [
      {
        text: `Start the server on ${host}${forward}, and continue in a second terminal. Once a policy denies, Pods are blocked while the server is down. So for production, name an image in ${VALUES_FILE} and run \`${DEPLOY}\` instead, which installs the Helm chart, or use the systemd unit. See ${PACKAGE}/docs/guides/server.md.`,
        commands: [serve],
      },
    ],
    redeploy: [
      `# With Helm: ${DEPLOY}. Otherwise stop the server, and start it again as below.`,
      '# A restarted server gets traffic without a check, so always run the audit before and status after.',
      serve,
    ],
    upgrade: {
      text: `With Helm, the server runs the image that ${VALUES_FILE} names, so a new version in package.json does not upgrade it. Build an image of the new version, push it, and name its tag in ${VALUES_FILE}. Under systemd, install the new packed file on each machine. See ${PACKAGE}/docs/guides/server.md#upgrade-the-server.`,
      commands: [
        `podman build -f ${PACKAGE}/infra/server/Containerfile -t REPOSITORY:TAG .`,
        'podman push REPOSITORY:TAG',
      ],
    },
    controller: {
      text: `A cluster that you add with \`--with controller\` is synced and audited by a process of its own. The Helm chart runs it. Otherwise copy any logins to registries, keys and \`clusters[].api\` from ${SECRETS_FILE} to ${CONTROLLER_FILE}, and start it beside the server. Restart it whenever you restart the server.`,
      commands: [
        `(set -a && . ./${CONTROLLER_FILE} && exec ${COUNTERSIGN} controller --config ${CONFIG_FILE})`,
      ],
    },
  }
}

function renderValues(port: string): string {
  return `# Values for the Helm chart. ${PACKAGE}/infra/server/chart/values.yaml lists them all.
# Name the image below. \`${DEPLOY}\` then installs the chart and its Secrets in the current kubectl
# context, or with \`-- --kube-context NAME\` in another.
image:
  # An image of the version that package.json pins. See ${PACKAGE}/docs/guides/server.md#in-a-container.
  repository: ""
  tag: ""
service:
  # The port of the endpoint. Point its host at this Service's load balancer.
  port: ${port}
`
}
