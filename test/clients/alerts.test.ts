import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { parse, parseAllDocuments } from 'yaml'
import { ControllerMetrics } from '#cli/commands/controller/metrics.ts'
import { formatSamples } from '#cli/common/metrics/samples.ts'
import type { ControllerRun } from '#functions/fleet/run-record.ts'
import { ALL_OPTIONS, CHART } from '#test/cluster/parts/chart.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { succeeded, Workspace } from '#test/cluster/parts/workspace.ts'
import { blocksOf, readPage } from '#test/docs/pages.ts'
import { testVariants } from '#test/runner/variants.ts'

interface Rule {
  alert: string
  labels: { severity: string }
  annotations: { summary: string; runbook: string }
}
type Group = { name: string; rules: Rule[] }

const HOUR_SECONDS = 3600
const workspace = new Workspace()
afterAll(() => workspace.close())

async function renderChart(...flags: string[]): Promise<Group[]> {
  const values = workspace.write('values.json', { ...ALL_OPTIONS, configInImage: true })
  const rendered = await workspace.run('helm', [
    ...['template', CHART, '--values', values, '--namespace=countersign', ...flags],
    ...['--api-versions', 'monitoring.coreos.com/v1/PrometheusRule'],
  ])
  return parseAllDocuments(succeeded(rendered).stdout)
    .map((each) => each.toJS())
    .flatMap((each) => (each?.kind === 'PrometheusRule' ? each.spec.groups : []))
}

const AUDIT = { pods: 1, findings: 0, unknown: 0, blocked: 0, expiring: 0 }
const SYNC = { outcome: 'unchanged', hadDrift: false, isPaused: false } as const
const HEALTHY: ControllerRun = {
  cluster: 'prod',
  sync: SYNC,
  functions: 'current',
  audit: AUDIT,
  replacements: { entries: 1, secondsLeft: 24 * HOUR_SECONDS },
  warnings: [],
  errors: [],
}

/** The values of each series for an hour, in promtool's notation. */
type Series = Record<string, string>

const REVIEWS = 'countersign_reviews_total{cluster="prod",cause="inconclusive"}'
const WORKERS = 'countersign_workers'
const EXITS = 'countersign_worker_exits_total'
const CERTIFICATE = 'countersign_tls_certificate_expiry_timestamp_seconds'
const LIST = 'countersign_replacements_expiry_timestamp_seconds{cluster="prod"}'
/** A server with one worker, as by default. It has no series for exits. */
const SERVER: Series = { [REVIEWS]: '0x60', [WORKERS]: '1x60', [CERTIFICATE]: '9000000x60' }

async function listSamples(metrics: ControllerMetrics): Promise<[string, string][]> {
  const text = await formatSamples([await metrics.read()])
  return [...text.matchAll(/^(countersign_\S+) (.+)/gm)].map(([, series, value]) => [
    series!,
    value!,
  ])
}

/** What the controller serves after these runs. The clock of promtool starts in 1970. */
async function scrape(runs: Partial<ControllerRun>[]): Promise<Series> {
  const metrics = new ControllerMetrics()
  if (runs.length > 0) metrics.add('prod', 15 * 60_000)
  for (const run of runs) metrics.count({ ...HEALTHY, ...run })
  const now = Date.now() / 1000
  return Object.fromEntries(
    (await listSamples(metrics)).map(([series, given]) => {
      const isClock = /last_success|replacements_expiry/.test(series) && given !== '0'
      const value = isClock ? Math.round(Number(given) - now) + HOUR_SECONDS : given
      return [series, `${value} `.repeat(61).trim()]
    }),
  )
}

const withAudit = (more: object) => [{ audit: { ...AUDIT, ...more } }]
const ENDING = withAudit({ exceptionExpiresAt: '1970-01-14T00:00:00Z' })
const PROD = { cluster: 'prod' }
const CRASHING: Series = {
  'countersign_controller_interval_seconds{cluster="prod"}': '900 stale _ '.repeat(21).trim(),
  'countersign_controller_last_success_timestamp_seconds{cluster="prod"}': '0 stale _ '
    .repeat(21)
    .trim(),
}

/** Adds a label to each series, as Prometheus does with the labels of a target. */
function withLabel(label: string, all: Series): Series {
  return Object.fromEntries(
    Object.entries(all).map(([series, values]) => [
      series.includes('{') ? series.replace('{', `{${label},`) : `${series}{${label}}`,
      values,
    ]),
  )
}

const toInput = (all: Series) => Object.entries(all).map(([series, values]) => ({ series, values }))

/** The letters of a history: a healthy run, one that finds faults, and one that fails. */
const RUNS: Record<string, ControllerRun> = {
  '.': HEALTHY,
  x: {
    ...HEALTHY,
    sync: { ...SYNC, hadDrift: true },
    functions: 'down',
    audit: { ...AUDIT, unknown: 1 },
  },
  '!': { cluster: 'prod', warnings: [], errors: ['no'] },
}
const FAULTS = ['CannotAudit', 'FunctionsUnhealthy', 'WebhookDrift']

/**
 * What Prometheus has of a history, with a value each minute. At `P` a new Pod takes over, at `C` the
 * container restarts, and at `L` Prometheus loses its data.
 */
async function scrapeHistory(history: string, minutes: number) {
  onTestFinished(() => void vi.useRealTimers())
  const start = () => {
    const started = new ControllerMetrics()
    started.add('prod', minutes * 60_000)
    return started
  }
  let metrics = start()
  let pod = 0
  const scrapes: Series[] = []
  for (const letter of history) {
    if (letter === 'P') pod++
    if (letter === 'P' || letter === 'C') metrics = start()
    if (letter === 'L') scrapes.fill({})
    const run = RUNS[letter]
    if (run === undefined) continue
    vi.setSystemTime(scrapes.length * minutes * 60_000)
    metrics.count(run)
    const scraped = Object.fromEntries(await listSamples(metrics))
    scrapes.push(withLabel(`namespace="countersign",pod="${pod}"`, scraped))
  }
  const toValues = (series: string) =>
    scrapes
      .map(({ [series]: value }) => (value ? `${value} ` : 'stale ').repeat(minutes))
      .join('')
      .trim()
  const all = [...new Set(scrapes.flatMap(Object.keys))].map((each) => [each, toValues(each)])
  return { all: Object.fromEntries(all), lastMinute: scrapes.length * minutes - 1 }
}

describe.skipIf(['promtool', 'helm'].some(isMissing))("the chart's alerts", () => {
  let groups: Group[]
  beforeAll(async () => {
    groups = await renderChart()
  })
  const listRules = () => groups.flatMap(({ rules }) => rules)

  /** Has promtool evaluate the rules once in so many minutes, and check what is expected. */
  async function testRules(minutes: number, expected: object): Promise<void> {
    const file = workspace.write('test.yaml', {
      rule_files: [workspace.write('rules.yaml', { groups })],
      evaluation_interval: `${minutes}m`,
      tests: [{ interval: '1m', ...expected }],
    })
    succeeded(await workspace.run('promtool', ['test', 'rules', file]))
  }

  test("are those of the manual, for the release's namespace", () => {
    const shown = ['operations', 'controller']
      .flatMap((name) => blocksOf(readPage(`docs/guides/${name}.md`)))
      .flatMap(({ text }) => (text.startsWith('groups:') ? parse(text).groups : []))
    const plain = groups.map(({ name, rules }) => ({
      name,
      rules: rules.map(({ annotations: _, ...rule }) => rule),
    }))
    const anyNamespace = JSON.stringify(plain).replaceAll(/,?namespace=\\"countersign\\"/g, '')
    expect(JSON.parse(anyNamespace.replaceAll('{}', ''))).toEqual(shown)
  })

  test('each have a severity, a summary and a step of the runbook', () => {
    const runbook = readPage('docs/guides/operations.md')
    for (const { alert, labels, annotations } of listRules()) {
      expect(labels.severity).toMatch(/^(critical|warning)$/)
      expect(annotations.summary).toMatch(/\.$/)
      expect(runbook).toContain(annotations.runbook.replace(/^Getting paged: (.*)/, '\n### $1\n'))
      expect(runbook).toContain(`\`${alert}\``)
    }
  })

  test("leave out the controller's without a controller", async () => {
    expect(await renderChart('--set=controller.enabled=false')).toEqual(groups.slice(0, 1))
  })

  test.each<[string, Partial<ControllerRun>[], Series, Record<string, object>]>([
    ['nothing in a healthy fleet', [{}], {}, {}],
    ['a server that is gone', [{}], { [WORKERS]: '1x30' }, { Down: {} }],
    ['denials without a decision', [{}], { [REVIEWS]: '0+1x60' }, { CannotVerify: PROD }],
    ['a certificate that ends', [{}], { [CERTIFICATE]: '90000x60' }, { CertificateExpires: {} }],
    ['workers that exit', [{}], { [EXITS]: '0+1x60' }, { WorkersDie: {} }],
    ['a controller that is gone', [], {}, { ControllerMissing: {} }],
    ['runs that fail', [{ errors: ['no'] }], {}, { ControllerMissing: PROD }],
    ['a controller that keeps crashing', [], CRASHING, { ControllerMissing: PROD }],
    ['a finding, and no blocked image', withAudit({ findings: 1 }), {}, { Findings: PROD }],
    [
      'a blocked image',
      withAudit({ findings: 1, blocked: 1 }),
      {},
      { Findings: PROD, BlockedImageRuns: PROD },
    ],
    ['a scan that runs out', withAudit({ expiring: 1 }), {}, { TimeRunsOut: PROD }],
    ['nothing after a new scan', [...withAudit({ expiring: 1 }), {}], {}, {}],
    ['an exception that ends', ENDING, {}, { ExceptionEnds: PROD }],
    ['nothing once it is extended', [...ENDING, {}], {}, {}],
    [
      'a list that runs out',
      [{ replacements: { entries: 1, secondsLeft: 60 } }],
      {},
      { ListRunsOut: PROD },
    ],
    [
      'a list that is no longer reported',
      [{}, {}],
      { [LIST]: '90000x10' },
      { ListNotReported: PROD },
    ],
  ])('fire for %s', async (_, runs, changed, firing) => {
    const input_series = toInput({
      ...withLabel('namespace="countersign"', { ...SERVER, ...(await scrape(runs)), ...changed }),
      // A healthy release in another namespace must hide nothing.
      ...withLabel('namespace="other"', { ...SERVER, ...(await scrape([{}])) }),
    })
    const alert_rule_test = listRules().map(({ alert, labels, annotations }) => {
      const own = firing[alert.replace('Countersign', '')]
      const summary = annotations.summary.replace('{{ $labels.cluster }}', 'prod')
      const exp_labels = { namespace: 'countersign', ...own, ...labels }
      const exp_alerts = own ? [{ exp_labels, exp_annotations: { ...annotations, summary } }] : []
      return { alertname: alert, eval_time: '62m', exp_alerts }
    })
    await testRules(1, { input_series, alert_rule_test })
  })

  testVariants<[string, number, string, string[]]>(
    [
      ['two runs with faults, twice', 60, 'xx.xx.', []],
      ['three runs with faults', 15, '.xxx', FAULTS],
      ['one run with faults', 60, '...x..', []],
      ['two runs with faults', 480, '...xx.', []],
      ['three runs with faults', 480, '...xxx', FAULTS],
      ['three runs with faults', 5, '...xxx.', FAULTS],
      ['faults from the first run on', 60, 'xxx', FAULTS],
      ['faults that no later run can look at', 60, '...x!!', FAULTS],
      ['two runs with faults after a failed one', 60, '...P!xx.', []],
      ['two runs with faults in a new Pod', 60, '....Pxx.', []],
      ['two runs with faults after a restart', 60, '....Cxx.', []],
      ['three runs with faults after a restart', 60, '....Cxxx', FAULTS],
      ['two runs with faults in a new Prometheus', 60, '....Lxx.', []],
      ['one failed run in a new Pod', 60, '....P!.', []],
      ['three failed runs in a new Pod', 60, '....P!!!', ['ControllerMissing', 'ListNotReported']],
    ],
    (_, at) => at < 2,
  )('count runs: %s, every %i minutes', async (_, minutes, history, fired) => {
    const { all, lastMinute } = await scrapeHistory(history, minutes)
    const firing = 'ALERTS{alertstate="firing",cluster="prod"}'
    const everFired = {
      expr: `group by (alertname, namespace, cluster) (max_over_time(${firing}[3d]))`,
      eval_time: `${lastMinute}m`,
      exp_samples: fired.map((name) => ({
        labels: `{alertname="Countersign${name}",namespace="countersign",cluster="prod"}`,
        value: 1,
      })),
    }
    await testRules(minutes / 5, { input_series: toInput(all), promql_expr_test: [everFired] })
  })
})
