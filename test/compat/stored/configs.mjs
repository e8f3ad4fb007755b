// The files of a project: its config, its policies, and what commands have left there.
import { globSync } from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { json } from '../harness/answers.mjs'
import { expectCode } from '../harness/checks.mjs'
import { readYaml } from '../harness/formats.mjs'
import { send } from '../harness/http.mjs'
import { createComparison, findChanged, findGone } from '../harness/shape.mjs'
import {
  checkout,
  locateStored,
  program,
  read,
  run,
  runMany,
  start,
  words,
  work,
} from '../harness/workspace.mjs'
import { toLoading, WIDE_EXCEPTIONS } from './projects.mjs'

const { parseConfig } = await import(pathToFileURL(path.join(checkout, 'cli/config/parse.ts')))

const FILES = {
  '0.1.0': ['live', 'follow', 'full-a', 'full-b', 'full-c'].map((name) => `0.1.0/config/${name}`),
  '0.2.0': ['0.2.0/server/countersign'],
  '0.3.0': ['fleet/countersign', 'full/countersign', 'bundle/countersign', 'bundle/published'],
  '0.4.0': words(
    'logins/countersign logins/files mutating/countersign mutating/changed mutating/following',
  ),
  '0.5.0': ['listed/countersign', 'rewriting/countersign', 'rewriting/following'],
  '0.6.0': ['exempt/countersign'],
  '0.7.0': ['0.7.0/countersign'],
  '0.8.0': ['0.8.0/countersign'],
  '0.9.0': ['0.9.0/countersign'],
  '0.10.0': ['0.10.0/countersign'],
}

const CONFIG_ROWS = Object.entries(FILES).flatMap(([release, files]) =>
  files.map((file) => [release, `${file}.yaml`]),
)

/** The reader drops these keys, which once selected a behaviour. */
const RETIRED = /\b(defaults|staleWebhooks|trialUntilDeny|validatingPolicies|mutatingPolicies)$/

/** Each plain value with its path, as `clusters.0.name`. */
function listValues(value, where = []) {
  if (typeof value !== 'object') return [[where.join('.'), value]]
  return Object.entries(value ?? {}).flatMap(([key, each]) => listValues(each, [...where, key]))
}

/** The reader changes the form of some values, so a value counts as read if the result depends on it. */
function findUnread(document) {
  const readWhole = (each) => {
    try {
      return JSON.stringify(parseConfig(each))
    } catch (thrown) {
      return thrown.message
    }
  }
  const whole = JSON.stringify(parseConfig(document))
  return listValues(document)
    .filter(([where]) => !RETIRED.test(where))
    .filter(([where, value]) => {
      const changed = structuredClone(document)
      const keys = where.split('.')
      const parent = keys.slice(0, -1).reduce((each, key) => each[key], changed)
      parent[keys.at(-1)] = toOtherValue(value)
      return readWhole(changed) === whole
    })
    .map(([where]) => `${where} has no effect`)
}

function toOtherValue(value) {
  if (typeof value === 'boolean') return !value
  if (typeof value === 'number') return value + 1
  return value === 'pods' ? 'workloads' : `${value}1`
}

/** How many policies a folder has for admission, which is what `lint` counts. */
function countPolicies(folder) {
  return globSync('**/*.{yaml,json}', { cwd: folder })
    .flatMap((file) => readYaml(read(folder, file)))
    .filter(
      ({ apiVersion, kind }) =>
        apiVersion.startsWith('policies.kyverno.io/') && kind.endsWith('Policy'),
    )
    .filter(({ spec }) => spec.evaluation?.admission?.enabled !== false).length
}

let linted

export const CONFIGS = {
  rows: CONFIG_ROWS,
  async open(_, file) {
    // One process lints them all.
    linted ??= runMany(
      CONFIG_ROWS.map(([, each]) => words(`lint --config ${toLoading(each)} -o json`)),
    )
    const answer = (await linted)[CONFIG_ROWS.findIndex(([, each]) => each === file)]
    if (answer.code !== 0) return [expectCode(answer, 0)]
    const [document] = readYaml(read(work, file))
    const folder = path.join(work, path.dirname(file), document.policies)
    return [
      ...findUnread(document),
      ...findChanged(countPolicies(folder), json(answer).policies, 'policies'),
    ]
  },
}

/** `CONFIGS` opens each of these with the edit. */
export const UNSAFE_POLICIES = {
  rows: [
    ['0.1.0', '0.1.0/config/live.yaml'],
    ['0.3.0', 'bundle/published.yaml'],
  ],
  async open(_, file) {
    const lines = [`lint --config ${file}`, `build --config ${file} --out refused`]
    return (await runMany(lines.map(words))).flatMap(({ code, out, err }, index) => [
      code === 0 && `${lines[index]} accepts it`,
      ...['clusterWide', ...WIDE_EXCEPTIONS[file]].map(
        (text) => !(out + err).includes(text) && `${lines[index]} does not name ${text}`,
      ),
    ])
  },
}

/** Users' own templates read this file, so today's build has to write all of it. */
export const REQUIREMENTS = {
  rows: [
    ['0.3.0', 'full'],
    ['0.4.0', 'logins'],
  ],
  async open(release, folder) {
    await run(`build --config ${toLoading(`${folder}/countersign.yaml`)} --out ${folder}/dist`)
    return createComparison({ varying: /^(countersign|deployment)$/ })(
      JSON.parse(read(locateStored(release, 'out/requirements.json'))),
      JSON.parse(read(work, folder, 'dist/requirements.json')),
    )
  },
}

export const TOKENS = {
  rows: [['0.1.0', '0.1.0/tokens/countersign.yaml']],
  async open(_, file) {
    const readTokens = () =>
      readYaml(read(work, file))[0].clusters.find(({ name }) => name === 'prod').tokens
    const old = readTokens()
    await run(`tokens rotate --cluster prod --config ${file}`)
    const both = readTokens()
    await run(`tokens revoke --cluster prod --yes --config ${file}`)
    return [
      ...findGone(old, both),
      ...findChanged(
        both.filter((each) => !old.includes(each)),
        readTokens(),
      ),
      !read(work, file).includes('# made by hand') && 'a comment of the config is gone',
    ]
  },
}

export const DEV_STATES = {
  rows: [['0.1.0', '0.1.0/dev-state']],
  async open(release, state) {
    const line = `dev --config ${toLoading('0.1.0/config/live.yaml')} --port 0 --state ${state}`
    // It talks TLS to this process, so it has the real clock.
    const dev = start(program, words(line), { env: { COMPAT_NOW: '' } })
    try {
      const url = await waitForUrl(dev)
      const review = JSON.parse(read(locateStored(release, 'seal/mutate-review.json')))
      const tls = {
        hostname: '127.0.0.1',
        servername: 'localhost',
        ca: read(work, state, 'ca.pem'),
      }
      const { status } = await send(url, review, tls)
      const { token } = JSON.parse(read(locateStored(release, 'dev-state/dev.json')))
      return [
        !url.includes(token) && 'its token is another one',
        status !== 200 && `status ${status}`,
      ]
    } finally {
      dev.child.kill('SIGKILL')
    }
  },
}

function waitForUrl(dev) {
  return new Promise((resolve, reject) => {
    function look() {
      const said = dev.out + dev.err
      if (said.includes('Stop with')) resolve(/https:\/\/\S+\/ivpol\/validate/.exec(said)?.[0])
    }
    for (const stream of [dev.child.stdout, dev.child.stderr]) stream.on('data', look)
    dev.ended.then(({ err }) => reject(new Error(`dev has ended: ${err}`)))
  })
}
