// What `clusters` and `tokens` print, and what they leave in a project and in its cluster.
import { createHash } from 'node:crypto'
import { statSync } from 'node:fs'
import path from 'node:path'
import { check, compareRecorded } from '../harness/checks.mjs'
import { readYaml } from '../harness/formats.mjs'
import { listNamespaces } from '../harness/objects.mjs'
import { startCluster } from '../harness/setup.mjs'
import { createComparison } from '../harness/shape.mjs'
import { countersign, parseIfJson, read, words, work } from '../harness/workspace.mjs'
import { listFiles } from './setup.mjs'

const findMissing = createComparison({
  varying: /^token$/,
  remarks: /^(changes|warnings)$/,
  // Tokens and their hashes are random, and the cluster listens on any free port.
  drawn: /[0-9a-f]{64}|(?<=_)[0-9a-f]{12}|(?<=localhost:)\d+|(?<=\/v1\/prod\/)[^/]+/g,
})

const CONFIG = '--config added/countersign.yaml -o json'
const LIVE = `${CONFIG} --kubeconfig added.kubeconfig`

/** Each step needs the ones before it. */
const STEPS = {
  'init saves a token': 'init added --local-key --endpoint https://admission.shop.test -o json',
  'add only plans under --dry-run': `clusters add --all --dry-run ${LIVE}`,
  'add changes nothing without --yes': `clusters add --all ${LIVE}`,
  'add creates the entry and the logins': `clusters add prod --with controller,events,api --yes ${LIVE}`,
  'rotate saves both tokens': `tokens rotate --cluster prod ${CONFIG}`,
  'remove takes everything out': `clusters remove prod --yes ${LIVE}`,
}

export async function checkClusters() {
  const cluster = await startCluster('added', listNamespaces())
  const namespaces = cluster.objects
  // The controller manager fills a token Secret.
  cluster.on('write', (object) => {
    if (object.kind === 'Secret') object.data = { token: btoa(object.metadata.name) }
  })
  for (const [name, line] of Object.entries(STEPS)) {
    const { code, out } = await countersign(words(line))
    await check(`clusters: ${name}`, () => {
      const objects = cluster.objects
        .filter((each) => !namespaces.includes(each))
        .map(({ kind, metadata: { namespace = '', name } }) => `${kind} ${namespace}/${name}`)
      const state = {
        code,
        printed: parseIfJson(out),
        objects,
        hasObjects: objects.length > 0,
        ...readProject(),
      }
      return compareRecorded('clusters', name, state, findMissing)
    })
  }
}

/** A list may grow, so what has to be gone is also told by a number or a joined text. */
function readProject() {
  const [{ clusters, events }] = readYaml(read(work, 'added/countersign.yaml'))
  const files = listFiles('added')
  const readTrimmed = (file) => read(work, 'added', file).trim()
  const getMode = (file) => (statSync(path.join(work, 'added', file)).mode & 0o777).toString(8)
  const hash = (file) => createHash('sha256').update(readTrimmed(file)).digest('hex')
  const tokens = files
    .filter((file) => /^tokens\/.*\.token$/.test(file))
    .map((file) => ({ file, mode: getMode(file), place: clusters[0].tokens.indexOf(hash(file)) }))
  const variables = files
    .filter((file) => file.endsWith('.env'))
    .map((file) => ({
      file,
      mode: getMode(file),
      lines: readTrimmed(file).split('\n').sort().join(),
    }))
  return {
    clusters,
    events,
    files,
    tokens,
    variables,
    counts: { clusters: clusters.length, tokens: tokens.length },
  }
}
