// `scan`, `simulate`, `migrate`, `sign` and the module, on the manifests and keys of the folder 0.2.0.
import { cpSync, mkdirSync, symlinkSync } from 'node:fs'
import path from 'node:path'
import { json, nothing } from '../harness/answers.mjs'
import { check, checkOutputs, compareRecorded } from '../harness/checks.mjs'
import { Registry } from '../harness/registry.mjs'
import { createComparison, findGone } from '../harness/shape.mjs'
import { checkout, node, read, routePorts, words, work, writeFiles } from '../harness/workspace.mjs'
import './setup.mjs'

const IN_FOLDER = { cwd: '0.2.0' }
const FOLDER = path.join(work, IN_FOLDER.cwd)
const PORT = 25120

const findMissing = createComparison({
  varying:
    /^(version|semanticVersion|time|startTimeUtc|endTimeUtc|creationTimestamp|nanos|seconds|ms|elapsedMs|cost|size|uid|guid|resourceVersion|deployment|hash|serial|pid|port|metricsPort|trace|column|endColumn|startColumn|cases|patch|countersign\.dev\/seal|.*image-policy-set)$/,
  // What the simulated API server makes of an object follows Kubernetes, and is no promise of ours.
  opaque: /^(object|oldObject|before|after)$/,
  prose: /^hints$/,
  remarks: /^(notices|assumptions|notes|warnings|toolExecutionNotifications)$/,
  // Hashes, UUIDs, and the suffixes that Kubernetes draws for names.
  drawn:
    /[0-9a-f]{32,}|[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|(?<=-)[bcdfghjklmnpqrstvwxz2-9]{5,10}\b/g,
})

const registry = new Registry()
routePorts({ [PORT]: await registry.start() })

function pushImage(name) {
  const mediaType = 'application/vnd.oci.image.manifest.v1+json'
  const config = registry.store(
    name,
    'blobs',
    JSON.stringify({ os: 'linux', architecture: 'amd64', author: name }),
    'application/vnd.oci.image.config.v1+json',
  )
  registry.store(
    name,
    'manifests',
    JSON.stringify({ schemaVersion: 2, mediaType, config, layers: [] }),
    mediaType,
    '1',
  )
  return `127.0.0.1:${PORT}/${name}:1`
}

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
const file = (name, reader) => () => reader({ out: read(FOLDER, name) })
const counts = only('exitCode', 'counts')
const verdict = only('verdict')
const scan = 'scan --no-project --kubernetes 1.34 -p policies.yaml'
const mixed = `${scan} good.yaml bad.yaml deployment.yaml tool.yaml warned.yaml waived.yaml`
const simulate = 'simulate --no-project --kubernetes 1.34 -o json -f'
const signer = '--key test.key --plain-http -o json'
const types = words('slsaprovenance1 cyclonedx spdxjson vuln openvex custom')
const predicates = JSON.parse(read(FOLDER, 'predicates.json'))
for (const type of types) writeFiles({ [`0.2.0/${type}.json`]: JSON.stringify(predicates[type]) })
cpSync(path.join(FOLDER, 'bad.yaml'), path.join(FOLDER, 'to-fix.yaml'))
const [signed, tagged, attested] = words('shop/signed shop/tagged shop/attested').map(pushImage)

/** By the file of data/out: [command line, what is kept of the answer besides its exit code]. Those of one file run in order. */
const OUTPUTS = {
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
          `${read(FOLDER, 'bad.yaml')}      securityContext:\n        allowPrivilegeEscalation: false\n`,
      ),
    ],
  ],
  simulate: [
    [`${simulate} good.yaml policies.yaml webhook.yaml --answers answers.yaml`, json],
    [`${simulate} deployment.yaml --existing policies.yaml`, json],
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
  ],
  sign: [
    [`sign ${signed} -a stage=prod ${signer}`, json],
    [`sign ${signed} -a stage=prod ${signer}`, json],
    [`sign ${tagged} --layout tag ${signer}`, json],
    ...[signed, tagged, attested].map((each) => [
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
    [`sign 127.0.0.1:${PORT}/shop/not-there:1 ${signer}`, nothing],
    [`attest ${attested} --type custom --predicate not-there.json ${signer}`, nothing],
  ],
}

const SCAN = 'scan --no-project --kubernetes 1.34 -o json'

/** These read the files that the later releases have stored. */
const RENDERED = [
  [
    `${SCAN} --render --library builtin:baseline repo`,
    (answer) => json(answer).objects.map(({ findings: _, ...object }) => object),
  ],
  [`${SCAN} -p no-host-network.yaml gitops --render`, json],
  [
    `${SCAN} -p no-host-network.yaml gaps --render --write-baseline written.json`,
    () => JSON.parse(read(work, 'written.json')),
  ],
  [`${SCAN} pod.yaml -p mutating/policies/policies.yaml`, only('counts', 'coverage')],
  ['migrate --kyverno-version 1.18 -o json old --validate --out migrated', json],
  // A later version may write other expressions, so the policies are compared by what they do.
  [
    `${SCAN} tagged-pods.yaml -p migrated/policies`,
    (answer) => json(answer).objects.map(({ name, verdict }) => `${name} ${verdict}`),
  ],
]

async function checkModule() {
  mkdirSync(path.join(FOLDER, 'node_modules'))
  symlinkSync(checkout, path.join(FOLDER, 'node_modules/countersign'), 'junction')
  cpSync(new URL('module-user.mjs', import.meta.url), path.join(FOLDER, 'module.mjs'))
  const ran = await node('module.mjs', [], IN_FOLDER)
  if (ran.code !== 0) throw new Error(ran.err)
  for (const [name, value] of Object.entries(json(ran)))
    await check(`module: ${name}`, () => compareRecorded('module', name, value, findMissing))
  await check('module: exported types', () => {
    const declared = read(checkout, JSON.parse(read(checkout, 'package.json')).exports['.'].types)
    const names = [
      ...declared.matchAll(
        /export (?:type )?\{([^}]*)\}|export (?:declare )?(?:type|interface|function|const) (\w+)/g,
      ),
    ].flatMap(([, list, one]) => one ?? list.match(/\w+(?=\s*(?:,|$))/g))
    return compareRecorded('module', 'types', names, findGone)
  })
}

export async function checkScan() {
  for (const [file, rows] of Object.entries(OUTPUTS))
    await checkOutputs(file, rows, findMissing, IN_FOLDER)
  await checkOutputs('rendered', RENDERED, findMissing)
  await checkModule()
}
