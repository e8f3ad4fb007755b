#!/usr/bin/env node
// Checks what release 0.2.0 added: `node compat.mjs CHECKOUT`. See docs/development/testing.md.
import { cpSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs'
import https from 'node:https'
import path from 'node:path'
import {
  check,
  checkOutputs,
  compareRecorded,
  finish,
  getRecorded,
  placeholders,
  shorten,
} from '../harness/checks.mjs'
import { checkFlags } from '../harness/flags.mjs'
import { scrapeMetrics, send, takePort } from '../harness/http.mjs'
import { Registry } from '../harness/registry.mjs'
import { createComparison, findGone } from '../harness/shape.mjs'
import { checkAction, checkConfigKeys } from '../harness/templates.mjs'
import {
  checkout,
  copyToWork,
  data,
  env,
  isRecording,
  node,
  parseLog,
  program,
  read,
  routePorts,
  start,
  waitForEvent,
  words,
  work,
} from '../harness/workspace.mjs'

const missing = createComparison({
  varying:
    /^(version|semanticVersion|time|startTimeUtc|endTimeUtc|creationTimestamp|nanos|seconds|ms|elapsedMs|cost|size|uid|guid|resourceVersion|deployment|hash|serial|pid|port|metricsPort|trace|column|endColumn|startColumn|cases|patch|countersign\.dev\/seal|.*image-policy-set)$/,
  // What the simulated API server makes of an object follows Kubernetes, and is no promise of ours.
  opaque: /^(object|oldObject|before|after)$/,
  remarks: /^(notices|assumptions|notes|warnings|toolExecutionNotifications)$/,
  // Hashes, UUIDs, and the suffixes that Kubernetes draws for names.
  drawn:
    /[0-9a-f]{32,}|[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|(?<=-)[bcdfghjklmnpqrstvwxz2-9]{5,10}\b/g,
})
const lacks = (file, name, value, compare = missing) => compareRecorded(file, name, value, compare)

copyToWork(path.join(data, 'in'))
env.SEAL_SECRET = Buffer.alloc(32, 7).toString('base64')

// The registry also serves the stored policy bundle, and takes events.
const server = new Registry({ '/policies.json': read(work, 'server/bundle.json'), '/events': '' })
const port = await server.start()
routePorts({ [port]: port })
const registry = `127.0.0.1:${port}`
placeholders.REGISTRY = registry
writeFileSync(
  path.join(work, 'server/countersign.yaml'),
  read(work, 'server/countersign.yaml').replaceAll('REGISTRY', registry),
)

function image(name) {
  const mediaType = 'application/vnd.oci.image.manifest.v1+json'
  const config = server.store(
    name,
    'blobs',
    JSON.stringify({ os: 'linux', architecture: 'amd64', author: name }),
    'application/vnd.oci.image.config.v1+json',
  )
  server.store(
    name,
    'manifests',
    JSON.stringify({ schemaVersion: 2, mediaType, config, layers: [] }),
    mediaType,
    '1',
  )
  return `${registry}/${name}:1`
}

// --- Exit codes and outputs ----------------------------------------------------------------------------------------------------------------

const json = ({ out }) => JSON.parse(out)
const only =
  (...names) =>
  (answer) =>
    Object.fromEntries(names.map((name) => [name, json(answer)[name]]))
const says =
  (text) =>
  ({ out }) =>
    out.includes(text)
const found =
  (pattern) =>
  ({ out }) => [...new Set(out.match(pattern))]
const nothing = () => null
const file = (name, reader) => () => reader({ out: read(work, name) })
const counts = only('exitCode', 'counts')
const verdict = only('verdict')
const scan = 'scan --no-project --kubernetes 1.34 -p policies.yaml'
const mixed = `${scan} good.yaml bad.yaml deployment.yaml tool.yaml warned.yaml waived.yaml`
const simulate = 'simulate --no-project --kubernetes 1.34 -o json -f'
const signer = '--key test.key --plain-http -o json'
const types = words('slsaprovenance1 cyclonedx spdxjson vuln openvex custom')
for (const type of types)
  writeFileSync(
    path.join(work, `${type}.json`),
    JSON.stringify(JSON.parse(read(work, 'predicates.json'))[type]),
  )
cpSync(path.join(work, 'bad.yaml'), path.join(work, 'to-fix.yaml'))
const [signed, tagged, unsigned, attested] = [
  'shop/signed',
  'shop/tagged',
  'shop/unsigned',
  'shop/attested',
].map(image)
const podOf = (image) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'web', namespace: 'shop' },
  spec: { containers: [{ name: 'web', image }] },
})
for (const [name, each] of Object.entries({ signed, unsigned }))
  writeFileSync(path.join(work, `${name}.json`), JSON.stringify(podOf(each)))

/** By the file of data/out: [command line, what is kept of the answer besides its exit code]. Those of one file run in order. */
const outputs = {
  scan: [
    [`${mixed} -o json`, json],
    [`${mixed} -o sarif`, json],
    [`${mixed} -o junit`, found(/(?<=<)\w+|\w+(?==")/g)],
    [`${mixed} -o github`, found(/^::\w+|(?<=[ ,])(?:file|line|col|title)=/gm)],
    [
      `${mixed} -o policyreport`,
      found(/^(?:apiVersion|kind): .*|result: \w+|(?<=^[ -]*)\w+(?=:)/gm),
    ],
    [`${mixed} -o markdown`, says('no-escalation')],
    [`${mixed} -o html=scan.html -o text`, file('scan.html', says('no-escalation'))],
    [`${mixed} -o json --output-file scan.json`, file('scan.json', counts)],
    [`${scan} bad.yaml -q`, found(/^bad\.yaml:\d+:\d+: fail:/gm)],
    [`${scan} good.yaml -o json`, only('exitCode', 'summary')],
    [`${scan} good.yaml --strict -o json`, only('exitCode', 'notices')],
    [`${scan} warned.yaml -o json`, counts],
    [`${scan} warned.yaml --fail-on-warn -o json`, counts],
    [`${scan} broken.yaml -o json`, only('exitCode', 'summary', 'faults')],
    [`${scan} not-there.yaml`, nothing],
    [
      `${scan} bad.yaml good.yaml --exclude bad.yaml --skip has-team --only no-escalation -o json`,
      only('exitCode'),
    ],
    [`${scan} bad.yaml warned.yaml --skip-kind Pod -o json`, counts],
    [`${scan} deployment.yaml --no-controllers -o json`, only('exitCode', 'summary')],
    ['scan --no-project bad.yaml --library policies.yaml -o json', counts],
    ['scan --no-project good.yaml -p by-user.yaml -o json', only('exitCode', 'summary', 'objects')],
    ...words('CREATE UPDATE DELETE').map((name) => [
      `scan --no-project good.yaml -p by-user.yaml --user alice --group developers --operation ${name}${name === 'CREATE' ? '' : ' --old good.yaml'} -o json`,
      counts,
    ]),
    [`${scan} waived.yaml -o json`, only('exitCode', 'objects')],
    [
      `${scan} expired.yaml -o json`,
      (answer) => [
        counts(answer),
        json(answer).notices.some(({ type }) => type === 'stale-waiver'),
      ],
    ],
    [`${scan} bad.yaml -p exception.yaml -o json`, only('exitCode', 'objects')],
    [
      `${scan} bad.yaml deployment.yaml warned.yaml --baseline baseline.json --fail-on-warn -o json`,
      only('exitCode', 'objects'),
    ],
    [`${scan} bad.yaml expired.yaml --baseline baseline.json -o json`, counts],
    [
      `${scan} bad.yaml deployment.yaml warned.yaml --write-baseline written.json`,
      file('written.json', json),
    ],
    [`${scan} bad.yaml --fix --dry-run`, says('+        allowPrivilegeEscalation: false')],
    [
      `${scan} to-fix.yaml --fix`,
      file(
        'to-fix.yaml',
        ({ out }) =>
          out ===
          `${read(work, 'bad.yaml')}      securityContext:\n        allowPrivilegeEscalation: false\n`,
      ),
    ],
  ],
  simulate: [
    [`${simulate} good.yaml policies.yaml webhook.yaml --answers answers.yaml`, json],
    [`${simulate} deployment.yaml --with policies.yaml`, json],
    [`${simulate} good.yaml webhook.yaml --offline`, verdict],
    [`${simulate} broken.yaml`, nothing],
    ...words('allow deny deny:no timeout down garbage delay:3s http:503').map((answer) => [
      `${simulate} good.yaml webhook.yaml --answer *=${answer}`,
      verdict,
    ]),
    ...words('CREATE UPDATE DELETE').map((name) => [
      `${simulate} good.yaml --operation ${name}${name === 'CREATE' ? '' : ' --old good.yaml'}`,
      verdict,
    ]),
    [
      `${simulate} good.yaml --operation CONNECT --subresource exec --body {"command":["sh"]}`,
      verdict,
    ],
    [
      `${simulate} good.yaml --patch {"metadata":{"labels":{"a":"b"}}} --patch-type merge --dry-run`,
      verdict,
    ],
    [
      `${simulate} good.yaml webhook.yaml --answer *=deny --record recorded.yaml --html trace.html`,
      file('trace.html', says('inject.example.com')),
    ],
    [`${simulate} good.yaml webhook.yaml --answers recorded.yaml`, verdict],
  ],
  migrate: [
    ['migrate migrate/kyverno.yaml --kyverno-version 1.18 --out from-kyverno -o json', json],
    ['lint from-kyverno/policies', nothing],
    ['test from-kyverno/tests --offline', nothing],
    ...words('deny warn allow').map((action) => [
      `migrate migrate/controller.yaml --unmatched ${action} --dry-run -o json`,
      json,
    ]),
    ['migrate migrate/connaisseur.yaml --connaisseur-version 3.3 --dry-run -o json', json],
    [
      'migrate migrate/no-counterpart.yaml --unmatched allow --dry-run -o json',
      (answer) => [json(answer), json(answer).notes.some(({ level }) => level === 'omitted')],
    ],
    ['migrate good.yaml --dry-run', nothing],
    ...words('aws cloudflare server').map((target) => [
      `init new-${target} --target ${target} --endpoint https://admission.example.com${target === 'aws' ? ' --certificate-arn arn:aws:acm:eu-central-1:111122223333:certificate/12345678-1234-1234-1234-123456789012' : ''} -o json`,
      (answer) => Object.keys(json(answer)),
    ]),
    ...words('bash zsh fish').map((shell) => [`completion ${shell}`, says('countersign')]),
    ['lint --config server/countersign.yaml', nothing],
    [
      'serve --config server/countersign.yaml --host 127.0.0.1 --workers auto --tls-cert not-there.crt --tls-key test.key',
      ({ err }) => err.includes('not-there.crt'),
    ],
  ],
  sign: [
    [`sign ${signed} -a stage=prod ${signer}`, json],
    [`sign ${signed} -a stage=prod ${signer}`, json],
    [`sign ${tagged} --layout tag ${signer}`, json],
    ...[signed, tagged, unsigned].map((each) => [
      `verify ${each} --key test.pub --plain-http`,
      nothing,
    ]),
    [
      `attest ${attested} --layout tag --type https://example.com/review/v1 --predicate custom.json ${signer}`,
      json,
    ],
    ...types.map((type) => [
      `attest ${attested} --type ${type} --predicate ${type}.json ${signer}`,
      json,
    ]),
    [`sign ${registry}/shop/not-there:1 ${signer}`, nothing],
    [`attest ${attested} --type custom --predicate not-there.json ${signer}`, nothing],
    ...words('signed unsigned').map((name) => [
      `scan ${name}.json --images --config server/countersign.yaml -o json`,
      counts,
    ]),
  ],
}
const compareOutputs = (group) => checkOutputs(group, outputs[group], missing)

// --- The module ------------------------------------------------------------------------------------------------------------------------------

async function module() {
  mkdirSync(path.join(work, 'node_modules'))
  symlinkSync(checkout, path.join(work, 'node_modules/countersign'), 'junction')
  cpSync(path.join(data, '../module.mjs'), path.join(work, 'module.mjs'))
  const ran = await node('module.mjs')
  if (ran.code !== 0) return check('module', () => [shorten(ran.err)])
  const got = json(ran)
  for (const name of Object.keys(isRecording ? got : getRecorded('module')))
    await check(`module: ${name}`, () => lacks('module', name, got[name]))
  await check('module: exported types', () => {
    const declared = read(checkout, JSON.parse(read(checkout, 'package.json')).exports['.'].types)
    const names = [
      ...declared.matchAll(
        /export (?:type )?\{([^}]*)\}|export (?:declare )?(?:type|interface|function|const) (\w+)/g,
      ),
    ].flatMap(([, list, one]) => one ?? list.match(/\w+(?=\s*(?:,|$))/g))
    return lacks('files', 'types', names, findGone)
  })
}

// --- The server: routes, answers, log, metrics -----------------------------------------------------------------------------------------------

async function serve() {
  const line = `serve --config server/countersign.yaml --host 127.0.0.1 --port ${takePort()} --metrics-port ${takePort()} --tls-cert server/tls.crt --tls-key test.key --workers 2 --shutdown-delay 0`
  const running = start(program, words(line))
  const listening = await waitForEvent(running, 'listening').catch((thrown) => thrown)
  if (listening instanceof Error) return check('serve starts', () => [shorten(listening.message)])
  // One connection, and so one worker.
  const agent = new https.Agent({
    keepAlive: true,
    maxSockets: 1,
    ca: read(work, 'server/tls.crt'),
    servername: 'localhost',
  })
  const call = (route, body) => send(`https://127.0.0.1:${listening.port}${route}`, body, { agent })
  const token = '0123456789abcdef0123456789abcdef01234567'
  const review = (each) => ({
    kind: 'AdmissionReview',
    apiVersion: 'admission.k8s.io/v1',
    request: {
      uid: 'one',
      kind: { group: '', version: 'v1', kind: 'Pod' },
      resource: { group: '', version: 'v1', resource: 'pods' },
      name: 'web',
      namespace: 'shop',
      operation: 'CREATE',
      userInfo: { username: 'alice' },
      object: podOf(each),
    },
  })
  const imageReview = (each) => ({
    kind: 'ImageReview',
    apiVersion: 'imagepolicy.k8s.io/v1alpha1',
    spec: { namespace: 'shop', containers: [{ image: each }] },
  })
  const routes = [
    ...words('/livez /readyz /no-such-route').map((route) => [route]),
    ...words('ivpol/mutate ivpol/validate ivpol/validate/signed nivpol/mutate nivpol/validate').map(
      (route) => [`/v1/prod/TOKEN/${route}`, review(signed), 'signed'],
    ),
    ['/v1/prod/TOKEN/ivpol/validate', review(unsigned), 'unsigned'],
    ['/v1/prod/TOKEN/image-review', imageReview(tagged), 'signed'],
    ['/v1/prod/TOKEN/image-review', imageReview(unsigned), 'unsigned'],
    [`/v1/prod/${'0'.repeat(40)}/ivpol/validate`, review(signed), 'wrong token'],
  ]
  for (const [route, body, about] of routes) {
    const name = about ? `${route}, ${about}` : route
    await check(`serve: ${name}`, async () => {
      const { status, text } = await call(`${route.replace('TOKEN', token)}?timeout=30s`, body)
      return lacks('serve', name, {
        status,
        ...(body &&
          status === 200 && {
            body: JSON.parse(text, (key, value) => (key === 'patch' ? 'base64' : value)),
          }),
      })
    })
  }
  await check('serve: metrics', async () => {
    // A busy worker's figures come with a later scrape.
    for (let tries = 5; ; tries--) {
      const wrong = lacks('serve', 'metrics', await scrapeMetrics(listening.metricsPort), findGone)
      if (wrong.length === 0 || tries === 0) return wrong
    }
  })
  agent.destroy()
  running.child.kill('SIGTERM')
  await check('serve: its end on SIGTERM, and its log', async () => {
    const { code, out } = await running.ended
    const events = Object.fromEntries(
      words('listening stopping stopped').map((name) => [
        name,
        parseLog(out).find(({ event }) => event === name),
      ]),
    )
    return lacks('serve', 'end', {
      code,
      events: JSON.parse(JSON.stringify(events, (key, value) => (/port$/i.test(key) ? 0 : value))),
    })
  })
}

// --- Files that users' configurations name ---------------------------------------------------------------------------------------------------

async function files() {
  await checkConfigKeys()
  await checkAction()
  await check('hooks of pre-commit', () =>
    lacks(
      'files',
      'hooks',
      read(checkout, '.pre-commit-hooks.yaml').match(/(?<=^[ -]*id: )\S+/gm) ?? [],
      findGone,
    ),
  )
  await check('files of the server', () =>
    lacks('files', 'server', readdirSync(path.join(checkout, 'infra/server')), findGone),
  )
}

// The server's checks need the images that `sign` signs.
await Promise.all([
  compareOutputs('sign').then(serve),
  checkFlags().then(module).then(files),
  compareOutputs('scan')
    .then(() => compareOutputs('simulate'))
    .then(() => compareOutputs('migrate')),
])
finish()
