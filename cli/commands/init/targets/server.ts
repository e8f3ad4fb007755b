import { isIP } from 'node:net'
import { CONFIG_FILE, type Project } from '../files.ts'
import { SECRETS_FILE, secretsFile, templatesIn } from './templates.ts'
import type { TargetParts } from './types.ts'

const [CERTIFICATE, KEY] = ['tls.crt', 'tls.key']
/** For an endpoint on 443, which only a privileged process may listen on. */
const USUAL_PORT = '8443'

/** `countersign serve` at the given endpoint, and the three usual ways to keep it running. */
export async function server({ endpoint }: Project): Promise<TargetParts> {
  const { hostname, port } = new URL(endpoint)
  const host = hostname.replace(/^\[|\]$/g, '')
  const name = `${isIP(host) === 0 ? 'DNS' : 'IP'}:${host}`
  const serve = `(set -a && . ./${SECRETS_FILE} && exec countersign serve --config ${CONFIG_FILE} --tls-cert ${CERTIFICATE} --tls-key ${KEY} --port ${port || USUAL_PORT})`
  const forward = port === '' ? `, with port 443 forwarded to ${USUAL_PORT}` : ''
  return {
    files: [secretsFile(), ...(await templatesIn('infra/server'))],
    ignored: [`/${KEY}`, '/countersign-*.tgz'],
    steps: [
      {
        text: `Make a certificate for ${host} that lasts a year. If you have one, save it under these names, and give its CA to --ca-bundle below.`,
        commands: [
          `openssl req -x509 -newkey rsa:3072 -nodes -days 365 -subj /CN=countersign -addext subjectAltName=${name} -keyout ${KEY} -out ${CERTIFICATE}`,
        ],
      },
      {
        text: `Start the server on ${host}${forward}, and go on in a second terminal. To keep it running, use the systemd unit, the Containerfile or the manifests in infra/server.`,
        commands: [serve],
      },
    ],
    again: ['countersign lint', '# Stop the server, then:', serve],
    connect: ` --ca-bundle ${CERTIFICATE}`,
  }
}
