// Prints infra/server/kubernetes.yaml, which is the chart for an image that holds its config. It needs helm.
import { execFileSync } from 'node:child_process'
import path from 'node:path'

const HEADER = `# Countersign in a management cluster, for other clusters to call. Set the image to the one that you
# built from the Containerfile, and create two Secrets: countersign-tls with the certificate, and
# countersign with the variables that the config names. The steps are in docs/guides/server.md#without-helm.
# \`npm run generate:manifests\` renders this file from the chart.
`
const VALUES = 'image.repository=registry.example.com/countersign,configInImage=true'

const chart = path.join(import.meta.dirname, '../server/chart')
const rendered = execFileSync(
  'helm',
  [
    ...['template', 'countersign', chart, '--namespace=countersign'],
    ...['--set-string=image.tag=1', `--set=${VALUES}`],
  ],
  { encoding: 'utf8' },
)
// Versions of Helm differ in their blank lines.
process.stdout.write(HEADER + rendered.replace(/^(# Source: .*)?\n/gm, '').replace(/^---\n/, ''))
