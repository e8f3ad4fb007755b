// What users keep for `test`, `scan`, `simulate` and the playground.
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { inflateSync } from 'node:zlib'
import { json } from '../harness/answers.mjs'
import { expectCode } from '../harness/checks.mjs'
import { createComparison, findChanged } from '../harness/shape.mjs'
import {
  checkout,
  countersign,
  locateStored,
  read,
  run,
  words,
  work,
} from '../harness/workspace.mjs'
import { FIRST } from './projects.mjs'

const SCAN = 'scan --no-project --kubernetes 1.34 -o json'

const findMissing = createComparison()

export const LAYOUTS = {
  rows: [['0.1.0', 'tests']],
  async open(release, folder) {
    const line = `test ${folder} --offline --pin --plain-http 127.0.0.1:28000 -o json`
    const { tests } = json(
      await run(line, { cwd: release, env: { ...FIRST.env, COMPAT_PORTS: '' } }),
    )
    const results = tests.flatMap(({ rows }) =>
      rows.map(({ resource, got }) => `${resource} ${got}`),
    )
    return findChanged(['Pod/shop/good pass', 'Pod/shop/bad fail', 'Pod/shop/legacy pass'], results)
  },
}

export const ANSWERS = {
  rows: [['0.2.0', 'answers.yaml']],
  async open(release, file) {
    const line = `simulate --no-project --kubernetes 1.34 -o json -f good.yaml webhook.yaml --answers ${file}`
    const [request] = json(await run(line, { cwd: release })).requests
    const wanted = {
      warnings: ['injected'],
      auditAnnotations: { 'inject.example.com/by': 'mesh' },
      object: { metadata: { labels: { mesh: 'on' } } },
      steps: [{ name: 'inject.example.com', ms: 2000 }],
    }
    return findMissing(wanted, request)
  },
}

export const LINKS = {
  rows: [['0.2.0', 'out/playground-link.txt']],
  async open(release, file) {
    const { readLink } = await import(
      pathToFileURL(path.join(checkout, 'cli/pages/playground/link.ts'))
    )
    const link = read(locateStored(release, file)).trim()
    const state = JSON.parse(inflateSync(Buffer.from(link.split('#v1.')[1], 'base64url')))
    return findChanged({ state }, await readLink(link))
  },
}

/** Each entry has to waive one finding, so that the scan passes. */
export const BASELINES = {
  rows: [
    [
      '0.2.0',
      'baseline.json',
      '-p policies.yaml bad.yaml deployment.yaml warned.yaml --fail-on-warn',
      '0.2.0',
    ],
    ['0.3.0', 'baseline.json', '--library builtin:baseline --render repo/staging'],
    [
      '0.4.0',
      'releases-baseline.json',
      '-p no-host-network.yaml --render gitops --exclude gitops/later.yaml',
    ],
    [
      '0.5.0',
      'gaps-baseline.json',
      '-p no-host-network.yaml --render gaps --exclude gaps/later.yaml',
    ],
  ],
  async open(_, file, flags, cwd = '') {
    const answer = await countersign(words(`${SCAN} ${flags} --baseline ${file}`), { cwd })
    const { files } = JSON.parse(read(work, cwd, file))
    const listEntries = (byFile = {}) => Object.values(byFile).flatMap(Object.values).flat()
    const { objects, notices } = json(answer)
    const waived = objects
      .flatMap(({ findings }) => findings)
      .filter(({ waiver }) => waiver?.by === 'baseline')
    const toCheck = ({ policy, check, verdict }) => ({ policy, check, verdict })
    return [
      expectCode(answer, 0),
      ...findMissing(listEntries(files).map(toCheck), waived.map(toCheck)),
      ...notices
        .filter(({ type }) => /^(stale-waiver|not-in-baseline)$/.test(type))
        .map(({ message }) => message),
    ]
  },
}

export const COMMENTS = {
  rows: [
    ['0.2.0', 'waived.yaml', { by: 'comment', reason: 'The agent needs it', until: '2999-01-01' }],
    ['0.2.0', 'expired.yaml', undefined],
  ],
  async open(release, file, wanted) {
    const answer = await countersign(words(`${SCAN} -p policies.yaml ${file}`), { cwd: release })
    const [{ waiver }] = json(answer).objects[0].findings
    const { place: _, ...found } = waiver ?? {}
    return [expectCode(answer, wanted ? 0 : 1), ...findChanged(wanted ?? {}, found)]
  },
}

/** Nothing answers at the charts' host, so they can only come from the cache. One of the five was never fetched. */
export const CHART_CACHES = {
  rows: [['0.4.0', 'remote']],
  async open(_, folder) {
    const answer = await countersign(words(`${SCAN} -p no-host-network.yaml ${folder} --render`))
    const { counts, coverage } = json(answer)
    return findChanged([4, 1], [counts.fail, coverage.notJudged])
  },
}
