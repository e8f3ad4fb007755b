#!/usr/bin/env node
// Does a later Countersign still do what version 8e7b51a8 promised? `node compat.mjs CHECKOUT`, with `dist` built in it. Node 20, no packages.
// A line for each thing that no longer works, and `N passed, N failed` at the end; exit 1 when something failed. See docs/development/testing.md.
import { execFile, spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import http from 'node:http'
import https from 'node:https'
import os from 'node:os'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { missing, narrower } from './shape.mjs'

const here = path.dirname(fileURLToPath(import.meta.url))
const args = process.argv.slice(2)
const isRecording = args.includes('--record')
const checkout = path.resolve(args.find((arg) => !arg.startsWith('--')) ?? '.')
const program = path.join(checkout, 'dist/cli/countersign.mjs')
if (!existsSync(program)) {
  console.error(`${program} is not there: give a checkout with dist built`)
  process.exit(2)
}
const read = (...parts) => readFileSync(path.join(...parts), 'utf8')
const data = path.join(here, 'data')
const scratch = mkdtempSync(path.join(os.tmpdir(), 'countersign-compat-'))
const work = path.join(scratch, 'work')
cpSync(path.join(data, 'in'), work, { recursive: true })
// The search for a config ends here.
mkdirSync(path.join(work, '.git'))
const children = new Set()
process.on('exit', () => {
  for (const child of children) child.kill('SIGKILL')
  rmSync(scratch, { recursive: true, force: true })
})
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130))
/** Any free port, unless COMPAT_PORT names the first of three. */
const portAt = (offset) => (process.env.COMPAT_PORT ? Number(process.env.COMPAT_PORT) + offset : 0)

// --- All that the product talks to: a registry in memory, which also serves the stored policy bundle and takes events ----------------------

const digestOf = (bytes) => `sha256:${createHash('sha256').update(bytes).digest('hex')}`
const INDEX = 'application/vnd.oci.image.index.v1+json'
const stored = new Map()
function store(repository, kind, bytes, type, tag) {
  const entry = { repository, kind, bytes: Buffer.from(bytes), type, digest: digestOf(bytes) }
  for (const name of [entry.digest, tag]) stored.set(`${repository}/${kind}/${name}`, entry)
  return { mediaType: type, digest: entry.digest, size: entry.bytes.length }
}
const uploads = new Map()
const server = http.createServer(async (request, response) => {
  const body = Buffer.concat(await request.toArray().catch(() => []))
  const { pathname, searchParams } = new URL(request.url, 'http://here')
  const answer = (status, headers = {}, bytes = '') =>
    response
      .writeHead(status, { 'content-length': Buffer.byteLength(bytes), ...headers })
      .end(bytes)
  if (pathname === '/policies.json') return answer(200, {}, read(work, 'server/bundle.json'))
  if (pathname === '/events') return answer(200)
  const [, repository, kind, name] =
    /^\/v2\/(.+?)\/(manifests|blobs|referrers)\/(.*)$/.exec(pathname) ?? []
  if (repository === undefined) return answer(pathname === '/v2/' ? 200 : 404)
  if (kind === 'referrers') {
    const manifests = [...new Set(stored.values())].flatMap((each) => {
      const { subject, artifactType, annotations } =
        each.kind === 'manifests' && each.repository === repository ? JSON.parse(each.bytes) : {}
      return subject?.digest === name
        ? {
            mediaType: each.type,
            digest: each.digest,
            size: each.bytes.length,
            artifactType,
            annotations,
          }
        : []
    })
    return answer(
      200,
      { 'content-type': INDEX },
      JSON.stringify({ schemaVersion: 2, mediaType: INDEX, manifests }),
    )
  }
  if (name.startsWith('uploads/')) {
    const id = name.slice(8) || String(uploads.size)
    uploads.set(id, Buffer.concat([uploads.get(id) ?? Buffer.alloc(0), body]))
    if (!searchParams.has('digest'))
      return answer(202, { location: `/v2/${repository}/blobs/uploads/${id}` })
    return answer(201, {
      'docker-content-digest': store(repository, kind, uploads.get(id), 'application/octet-stream')
        .digest,
    })
  }
  if (request.method === 'PUT') {
    const { digest } = store(repository, kind, body, request.headers['content-type'], name)
    const { subject } = JSON.parse(body)
    return answer(201, {
      'docker-content-digest': digest,
      ...(subject && { 'oci-subject': subject.digest }),
    })
  }
  const found = stored.get(`${repository}/${kind}/${name}`)
  return found
    ? answer(
        200,
        { 'content-type': found.type, 'docker-content-digest': found.digest },
        found.bytes,
      )
    : answer(404, {}, '{"errors":[{"code":"MANIFEST_UNKNOWN"}]}')
})
await new Promise((resolve) => server.listen(portAt(0), '127.0.0.1', resolve))
const registry = `127.0.0.1:${server.address().port}`
function image(name) {
  const mediaType = 'application/vnd.oci.image.manifest.v1+json'
  const config = store(
    name,
    'blobs',
    JSON.stringify({ os: 'linux', architecture: 'amd64', author: name }),
    'application/vnd.oci.image.config.v1+json',
  )
  store(
    name,
    'manifests',
    JSON.stringify({ schemaVersion: 2, mediaType, config, layers: [] }),
    mediaType,
    '1',
  )
  return `${registry}/${name}:1`
}
writeFileSync(
  path.join(work, 'server/countersign.yaml'),
  read(work, 'server/countersign.yaml').replaceAll('REGISTRY', registry),
)

// --- Running it, and comparing -------------------------------------------------------------------------------------------------------------

const env = {
  PATH: process.env.PATH,
  HOME: scratch,
  NO_COLOR: '1',
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_ACCESS_KEY_ID: 'test',
  AWS_SECRET_ACCESS_KEY: 'test',
  SEAL_SECRET: Buffer.alloc(32, 7).toString('base64'),
}
function node(file, parameters = []) {
  return new Promise((resolve) => {
    const child = execFile(
      process.execPath,
      [file, ...parameters],
      { cwd: work, env, maxBuffer: 1 << 26, timeout: 300_000 },
      (error, out, err) => {
        children.delete(child)
        resolve({ code: error === null ? 0 : (error.code ?? error.signal), out, err })
      },
    )
    children.add(child)
    child.stdin.end()
  })
}
let batches = 0
/** The answers of runs that share a process. Those after its early end are missing. */
async function many(runs) {
  const [list, answers] = ['runs', 'answers'].map((name) =>
    path.join(scratch, `${name}-${batches++}`),
  )
  writeFileSync(list, JSON.stringify(runs))
  writeFileSync(answers, '')
  await node(path.join(here, 'many.mjs'), [program, list, answers])
  return read(answers)
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line))
}
const words = (line) => line.split(' ')
const brief = (text) => String(text).trim().replaceAll(/\s+/g, ' ').slice(0, 240)

let passed = 0
let failed = 0
/** `run` returns lines that say what is wrong. */
async function check(name, run) {
  const wrong = (
    await Promise.resolve()
      .then(run)
      .catch((thrown) => [brief(thrown?.message ?? thrown)])
  ).filter(Boolean)
  if (wrong.length === 0) return void passed++
  failed++
  console.log(
    `FAILED ${name}: ${wrong.slice(0, 3).join('; ')}${wrong.length > 3 ? `; and ${wrong.length - 3} more` : ''}`,
  )
}
const records = new Map()
/** What was recorded in a file of data/out. */
function recorded(file) {
  if (!records.has(file))
    records.set(file, isRecording ? {} : JSON.parse(read(data, 'out', `${file}.json`)))
  return records.get(file)
}
/** What `value` lacks of the recorded one. */
function lacks(file, name, value, compare = missing) {
  const now = JSON.parse(
    JSON.stringify(value ?? null)
      .replaceAll(registry, 'REGISTRY')
      .replaceAll(work, 'WORK'),
  )
  if (isRecording) recorded(file)[name] = now
  return compare(recorded(file)[name], now)
}

// --- Commands, flags and their values: each is parsed, up to one that nobody knows ---------------------------------------------------------

/** Flags that work, although `--help` does not list them. */
const UNLISTED = {
  simulate: '  --dry-run <mode>  (choices: "server", "none")',
  report:
    '  -f, --format <format>  (choices: "policyreport", "openreports", "sarif", "junit", "csv", "text", "json", "html")',
  verify: '  --annotations <key=value...>  as --annotation',
}
/** Reads `--help`, for recording only. */
async function commandsAt(level) {
  const answers = await many(
    level.flatMap((command) => [
      [...command, '--help'],
      [...command, ...PROBE],
    ]),
  )
  const all = level.map((command, at) =>
    described(command, answers[2 * at].out, answers[2 * at + 1].err),
  )
  const below = all.flatMap((each) => each.below)
  return {
    ...Object.fromEntries(all.flatMap(({ name, found }) => (name ? [[name, found]] : []))),
    ...(below.length > 0 && (await commandsAt(below))),
  }
}
function described(command, out, refusal) {
  const required = /required option '(?:-\w, )?(--[\w-]+)/.exec(refusal)
  // Only the first that is missing is named.
  const found = {
    base: [
      ...command,
      ...(required ? [`${required[1]}=1`] : []),
      ...(command[0] === 'attest' ? ['--type=custom'] : []),
    ],
    flags: [],
  }
  for (const [, names, value, text] of `${out}\n${UNLISTED[command.join(' ')] ?? ''}`.matchAll(
    /^ {2}(-[\w-]+(?:, -[\w-]+)?)(?: ([<[]\S+))? {2,}(.*(?:\n {6,}.*)*)/gm,
  )) {
    const choices = /\(choices:((?:\s+"[^"]*",?)+)/.exec(text)?.[1].match(/[^\s",]+/g)
    const sample = /namespace\/name/.test(value)
      ? 'a/b'
      : /key=value|name=answer/.test(value)
        ? 'a=allow'
        : /duration|time/.test(value)
          ? '10s'
          : /connaisseur/.test(names)
            ? '3.3'
            : /kyverno/.test(names)
              ? '1.18'
              : /version/.test(value)
                ? '1.34'
                : '1'
    for (const name of names
      .split(', ')
      .filter((each) => !/^(-h|--help|-V|--version)$/.test(each))) {
      if (value === undefined || value.startsWith('[')) found.flags.push(name)
      if (value !== undefined)
        for (const each of choices ?? [sample])
          found.flags.push(name.startsWith('--') ? `${name}=${each}` : `${name} ${each}`)
    }
  }
  const below =
    /^Commands:\n((?: {2}.*\n)+)/m.exec(out)?.[1].match(/(?<=^ {2})(?!help)[\w-]+/gm) ?? []
  return { name: command.join(' '), found, below: below.map((name) => [...command, name]) }
}
/** Two, so that a switch that has begun to take a value shows, and still starts nothing. */
const PROBE = ['--compat-unknown', '--compat-second']
async function flags() {
  if (isRecording) Object.assign(recorded('commands'), await commandsAt([[]]))
  const runs = Object.entries(recorded('commands')).flatMap(([command, { base, flags }]) =>
    ['', ...flags].map((flag) => ({
      command,
      flag,
      parameters: [...base, ...(flag ? words(flag) : []), ...PROBE],
    })),
  )
  const answers = await many(runs.map(({ parameters }) => parameters))
  const isParsed = (answer) =>
    answer?.code === 2 && answer.err.includes(PROBE[0]) && !/unknown command/.test(answer.err)
  for (const command of Object.keys(recorded('commands'))) {
    await check(`flags of ${command}`, async () => {
      const wrong = []
      for (const [index, run] of runs.entries()) {
        if (run.command !== command || isParsed(answers[index]) || wrong.length > 3) continue
        const alone = await node(program, run.parameters)
        if (!isParsed(alone)) wrong.push(`${run.flag || command}: ${brief(alone.err || alone.out)}`)
      }
      return wrong
    })
  }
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
async function compareOutputs(group) {
  const runs = outputs[group]
  const answers = await many(runs.map(([line]) => words(line)))
  for (const [index, [line, keep]] of runs.entries()) {
    const name = `${index + 1}. ${line.replaceAll(registry, 'REGISTRY')}`
    const judge = (answer) => {
      const was = recorded(group)[name]?.code ?? answer.code
      if (answer.code !== was)
        return [`exit code ${answer.code}, was ${was}: ${brief(answer.err || answer.out)}`]
      return lacks(group, name, { code: answer.code, kept: keep(answer) })
    }
    await check(`${group} ${name}`, async () => {
      const wrong = await Promise.resolve(answers[index])
        .then(judge)
        .catch(() => ['no usable answer'])
      // Sharing a process is no promise, so what fails there gets one of its own.
      return wrong.length === 0 ? [] : judge(await node(program, words(line)))
    })
  }
}

// --- The module ------------------------------------------------------------------------------------------------------------------------------

async function module() {
  mkdirSync(path.join(work, 'node_modules'))
  symlinkSync(checkout, path.join(work, 'node_modules/countersign'), 'junction')
  cpSync(path.join(here, 'module.mjs'), path.join(work, 'module.mjs'))
  const ran = await node('module.mjs')
  if (ran.code !== 0) return check('module', () => [brief(ran.err)])
  const got = json(ran)
  for (const name of Object.keys(isRecording ? got : recorded('module')))
    await check(`module: ${name}`, () => lacks('module', name, got[name]))
  await check('module: exported types', () => {
    const declared = read(checkout, JSON.parse(read(checkout, 'package.json')).exports['.'].types)
    const names = [
      ...declared.matchAll(
        /export (?:type )?\{([^}]*)\}|export (?:declare )?(?:type|interface|function|const) (\w+)/g,
      ),
    ].flatMap(([, list, one]) => one ?? list.match(/\w+(?=\s*(?:,|$))/g))
    return lacks('files', 'types', names, gone)
  })
}

// --- The server: routes, answers, log, metrics -----------------------------------------------------------------------------------------------

async function serve() {
  const line = `serve --config server/countersign.yaml --host 127.0.0.1 --port ${portAt(1)} --metrics-port ${portAt(2)} --tls-cert server/tls.crt --tls-key test.key --workers 2 --shutdown-delay 0`
  const child = spawn(process.execPath, [program, ...words(line)], {
    cwd: work,
    env,
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  children.add(child)
  const late = setTimeout(() => child.kill('SIGKILL'), 300_000)
  const ended = new Promise((resolve) =>
    child.once('close', (code, signal) => resolve(code ?? signal)),
  ).finally(() => clearTimeout(late))
  let [out, err] = ['', '']
  const log = () =>
    out
      .split('\n')
      .slice(0, -1)
      .map((each) => JSON.parse(each))
  child.stderr.on('data', (text) => (err += text))
  await Promise.race([
    ended,
    new Promise((resolve) =>
      child.stdout.on('data', (text) => {
        out += text
        if (/"listening".*\n/.test(out)) resolve()
      }),
    ),
  ])
  const listening = log().find(({ event }) => event === 'listening')
  if (listening === undefined)
    return check('serve starts', () => [brief(err) || 'it logs no event "listening"'])
  // One connection, and so one worker.
  const agent = new https.Agent({
    keepAlive: true,
    maxSockets: 1,
    ca: read(work, 'server/tls.crt'),
    servername: 'localhost',
  })
  const call = (url, body) =>
    new Promise((resolve, reject) => {
      const options = {
        method: body ? 'POST' : 'GET',
        headers: { 'content-type': 'application/json' },
      }
      const request = url.startsWith('/')
        ? https.request(`https://127.0.0.1:${listening.port}${url}`, { ...options, agent })
        : http.request(url, { agent: false })
      request.on('error', reject).on('response', async (response) =>
        resolve({
          status: response.statusCode,
          text: Buffer.concat(await response.toArray()).toString(),
        }),
      )
      request.end(body && JSON.stringify(body))
    })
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
      const { text } = await call(`http://127.0.0.1:${listening.metricsPort}/metrics`)
      const names = [...text.matchAll(/^# TYPE (\w+) (\w+)/gm)].map(
        ([, name, type]) => `${name} ${type}`,
      )
      for (const [, name, labels] of text.matchAll(/^(\w+)\{(.*)\}/gm))
        for (const [, label, value] of labels.matchAll(/(\w+)="([^"]*)"/g))
          names.push(
            /^(le|version|deployment)$/.test(label)
              ? `${name}{${label}}`
              : `${name}{${label}=${value}}`,
          )
      const wrong = lacks('serve', 'metrics', [...new Set(names)].sort(), gone)
      if (wrong.length === 0 || tries === 0) return wrong
    }
  })
  agent.destroy()
  child.kill('SIGTERM')
  await check('serve: its end on SIGTERM, and its log', async () => {
    const code = await ended
    const events = Object.fromEntries(
      words('listening stopping stopped').map((name) => [
        name,
        log().find(({ event }) => event === name),
      ]),
    )
    return lacks('serve', 'end', {
      code,
      events: JSON.parse(JSON.stringify(events, (key, value) => (/port$/i.test(key) ? 0 : value))),
    })
  })
}

// --- Files that users' configurations name ---------------------------------------------------------------------------------------------------

function gone(before, now) {
  return before.filter((name) => !now.includes(name)).map((name) => `${name} is not there any more`)
}
async function files() {
  await check('every key of the config', () => {
    const withoutTexts = (key, value) =>
      /^(description|title|markdownDescription)$/.test(key) && typeof value === 'string'
        ? undefined
        : value
    return lacks(
      'schema',
      'schema',
      JSON.parse(read(checkout, 'infra/countersign.schema.json'), withoutTexts),
      narrower,
    )
  })
  await check('inputs and outputs of the GitHub Action', () => {
    const action = read(checkout, 'infra/github-action/action.yml')
    const entries = (section) => [
      ...(new RegExp(`^${section}:\\n((?: .*\\n|\\n)*)`, 'm').exec(action)?.[1] ?? '').matchAll(
        /^ {2}([\w-]+):\n((?: {4}.*\n)*)/gm,
      ),
    ]
    const inputs = entries('inputs').map(
      ([, name, body]) =>
        `input ${name}, by default ${/^ {4}default: (.*)/m.exec(body)?.[1].replaceAll(/["']/g, '') || 'empty'}`,
    )
    return [
      ...lacks(
        'files',
        'action',
        [...inputs, ...entries('outputs').map(([, name]) => `output ${name}`)],
        gone,
      ),
      ...entries('inputs').flatMap(([, name, body]) => [
        /required: true/.test(body) && `input ${name} is required`,
        !action.includes(`inputs.${name}`) && `input ${name} is not used`,
      ]),
    ]
  })
  await check('hooks of pre-commit', () =>
    lacks(
      'files',
      'hooks',
      read(checkout, '.pre-commit-hooks.yaml').match(/(?<=^[ -]*id: )\S+/gm) ?? [],
      gone,
    ),
  )
  await check('files of the server', () =>
    lacks('files', 'server', readdirSync(path.join(checkout, 'infra/server')), gone),
  )
}

// The server's checks need the images that `sign` signs.
await Promise.all([
  compareOutputs('sign').then(serve),
  flags().then(module).then(files),
  compareOutputs('scan')
    .then(() => compareOutputs('simulate'))
    .then(() => compareOutputs('migrate')),
])
if (isRecording) {
  for (const [name, all] of records)
    writeFileSync(
      path.join(data, 'out', `${name}.json`),
      `{\n${Object.entries(all)
        .map(([key, value]) => `${JSON.stringify(key)}: ${JSON.stringify(value)}`)
        .join(',\n')}\n}\n`,
    )
}
console.log(`${passed} passed, ${failed} failed`)
process.exit(failed > 0 ? 1 : 0)
