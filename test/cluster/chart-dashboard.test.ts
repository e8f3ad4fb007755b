// @module-tag full

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { review, pod as reviewedPod } from '#test/fakes/review.ts'
import { call } from '#test/fakes/served.ts'
import { ALL_OPTIONS, CHART } from './parts/chart.ts'
import { pod, workload } from './parts/objects.ts'
import { closedPort, freePort } from './parts/ports.ts'
import { isMissing } from './parts/programs.ts'
import { startPrometheus } from './parts/prometheus.ts'
import { waitForRbac } from './parts/rbac.ts'
import { BUILT, startServe } from './parts/serve.ts'
import { describeCluster, images, ns, stage } from './parts/suite.ts'
import { succeeded } from './parts/workspace.ts'

interface Dashboard {
  templating: { list: { name: string; type: string; query: string; allValue?: string }[] }
  panels: { type: string; title: string; targets: { expr: string; legendFormat: string }[] }[]
}

const NAMESPACE = 'edge'

/** What each panel shows after the test's story: for each line, its legend and whether it is above 0. */
const SHOWN = {
  Admitted: { 'prod-eu': true },
  Denied: { 'prod-eu rejected': true, 'prod-eu inconclusive': true },
  'Policies that did not pass': { 'prod-eu signed fail': true, 'prod-eu signed error': true },
  Median: { 'prod-eu validate': true },
  '99th percentile': { 'prod-eu validate': true },
  'Outgoing calls': { 'prod-eu registries': true, 'prod-eu key services': false },
  'Servers that report': { servers: true },
  'No decision could be made': { 'prod-eu': true },
  'Refused callers': { 'prod-eu token': true },
  "Controller's last success": { 'prod-eu': true },
  'Faults that the controller found': { 'prod-eu functions': false, 'prod-eu drift': true },
  'Time left on the verified list': { 'prod-eu': true },
  'Workloads with findings': { 'prod-eu': true },
  'Workloads that run a blocked digest': { 'prod-eu': false },
  'Workloads whose time runs out': { 'prod-eu': false },
  'Workloads that could not be checked': { 'prod-eu': false },
}

const read = (name: string) => readFileSync(path.join(stage.workspace.folder, name), 'utf8')

async function renderChart() {
  const values = stage.workspace.write('values.json', { ...ALL_OPTIONS, configInImage: true })
  const rendered = await stage.workspace.run('helm', [
    ...['template', CHART, '--values', values, `--namespace=${NAMESPACE}`],
    ...['--api-versions', 'monitoring.coreos.com/v1/PrometheusRule'],
  ])
  const objects = parseAllDocuments(succeeded(rendered).stdout).map((each) => each.toJS())
  const { data } = objects.find(({ metadata }) => metadata.labels?.grafana_dashboard === '1')
  const dashboard: Dashboard = JSON.parse(Object.values<string>(data).join())
  const groups = objects.flatMap((each) => (each.kind === 'PrometheusRule' ? each.spec.groups : []))
  return { dashboard, groups }
}

/** Starts the server, and a controller that installs its webhooks in a cluster with one unsigned Pod. */
async function startCountersign() {
  const { workspace, project, plane, registry, tls } = stage
  await ns.create(pod(images.unsigned.pinned))
  await ns.create(workload('Deployment', images.signed.pinned))
  const [port, controllerPort] = [await freePort(), await freePort()]
  const down = `127.0.0.1:${await closedPort()}`
  const hosts = [registry.host, down]
  const { server } = JSON.parse(read('.kube/config')).clusters[0].cluster
  const login = { server, caFile: 'ca.pem', tokenEnv: 'KUBE_TOKEN', webhookTokenEnv: 'TOKEN' }
  project.write({
    policies: [stage.policy('signed', { matchImageReferences: [{ glob: '127.0.0.1:*' }] })],
    outcomes: { key: { secrets: [{ id: '1', env: 'SEAL' }] } },
    registries: { allow: hosts, plainHttp: hosts },
    cluster: {
      webhooks: { caFile: 'ca.pem', endpoint: `https://127.0.0.1:${port}` },
      replacements: {},
      controller: { ...login, sync: true, audit: true, replacements: true },
    },
  })
  const files = [
    `--tls-cert=${workspace.write('tls.crt', tls.cert)}`,
    `--tls-key=${workspace.write('tls.key', tls.key)}`,
  ]
  const config = '--config=countersign.yaml'
  const served = await startServe(
    workspace,
    [...BUILT, 'serve', config, ...files, '--workers=1'],
    port,
  )
  const rbac = succeeded(await project.run('rbac --cluster prod-eu')).stdout
  succeeded(await plane.kubectl('apply -f -', rbac))
  await waitForRbac(plane.api)
  const issued = await plane.kubectl('-n countersign-system create token countersign-controller')
  const token = read('cluster.token')
  workspace.start('env', [
    ...[`KUBE_TOKEN=${succeeded(issued).stdout.trim()}`, `TOKEN=${token}`],
    ...[...BUILT, 'controller', config, `--metrics-port=${controllerPort}`],
  ])
  const ask = (image: string, given = token) =>
    call(
      `${served.origin}/v1/prod-eu/${given}/ivpol/validate`,
      { ca: tls.ca },
      review({ object: reviewedPod(image) }),
    )
  return {
    metricsPorts: [served.metricsPort, controllerPort],
    stopServer: () => served.child.kill('SIGKILL'),
    /** Sends one request for each outcome. */
    async sendRequests() {
      await ask(images.signed.pinned)
      await ask(images.unsigned.pinned)
      await ask(images.signed.pinned.replace(registry.host, down))
      await ask(images.signed.pinned, token.split('').reverse().join(''))
    },
  }
}

describeCluster("the chart's dashboard", () => {
  test.skipIf(['helm', 'prometheus'].some(isMissing))(
    'has data in every panel, from a Prometheus that scrapes the server and the controller',
    async () => {
      const { dashboard, groups } = await renderChart()
      const plain: Dashboard = JSON.parse(readFileSync(path.join(CHART, 'dashboard.json'), 'utf8'))
      const { metricsPorts, sendRequests, stopServer } = await startCountersign()
      const targets = metricsPorts.map((port) => ({ port, labels: { namespace: NAMESPACE } }))
      const prometheus = await startPrometheus(stage.workspace, groups, targets)

      /** Puts in the variables as Grafana does: what is chosen, or else their defaults. */
      function fillIn(text: string, { templating }: Dashboard, chosen = {}): string {
        const defaults = templating.list.map(({ name, query, allValue }) => [
          name,
          allValue ?? query,
        ])
        const values = { __rate_interval: '5m', ...Object.fromEntries(defaults), ...chosen }
        return text.replaceAll(/\$(\w+)/g, (whole, name) => values[name] ?? whole)
      }

      /** The lines of each panel. A query without a number gives the line `no data`. */
      async function show(shown: Dashboard, chosen = {}) {
        const panels: Record<string, Record<string, boolean>> = {}
        for (const { title, targets } of shown.panels.filter(({ type }) => type !== 'row')) {
          const lines: Record<string, boolean> = {}
          for (const { expr, legendFormat } of targets) {
            const samples = await prometheus.query(fillIn(expr, shown, chosen))
            const numbers = samples.filter(({ value }) => value[1] !== 'NaN')
            if (numbers.length === 0) lines['no data'] = true
            for (const { metric, value } of numbers) {
              const legend = legendFormat.replaceAll(/{{(\w+)}}/g, (_, label) => `${metric[label]}`)
              lines[legend] = Number(value[1]) > 0
            }
          }
          panels[title] = lines
        }
        return panels
      }

      // A rate needs two scrapes with requests between them.
      const showAfterRequests = () => sendRequests().then(() => show(dashboard))
      await expect.poll(showAfterRequests, { interval: 2000 }).toMatchObject(SHOWN)
      for (const panels of [await show(dashboard, { cluster: 'prod-eu' }), await show(plain)]) {
        expect(panels).toMatchObject(SHOWN)
        expect(Object.keys(panels)).toEqual(Object.keys(SHOWN))
        expect(Object.entries(panels).filter(([, lines]) => 'no data' in lines)).toEqual([])
      }

      const nothing = Object.fromEntries(
        Object.keys(SHOWN).map((title) => [title, { 'no data': true }]),
      )
      const withServers = (servers: boolean) => ({ ...nothing, 'Servers that report': { servers } })
      expect(await show(dashboard, { cluster: 'other' })).toEqual(withServers(true))
      expect(await show(plain, { namespace: 'other' })).toEqual(withServers(false))

      const choices: string[][] = []
      for (const { query } of plain.templating.list.filter(({ type }) => type === 'query')) {
        const [, series = '', label] = /^label_values\((.+), (\w+)\)$/.exec(query) ?? []
        choices.push(
          await prometheus.get(`label/${label}/values`, { 'match[]': fillIn(series, plain) }),
        )
      }
      expect(choices).toEqual([[NAMESPACE], ['prod-eu']])

      const listAlerts = async () =>
        (await prometheus.query(`ALERTS{namespace="${NAMESPACE}"}`))
          .map(({ metric }) => metric.alertname)
          .sort()
      await expect.poll(listAlerts).toEqual(['CountersignCannotVerify', 'CountersignFindings'])
      stopServer()
      await expect
        .poll(listAlerts, { interval: 500 })
        .toEqual(['CountersignCannotVerify', 'CountersignDown', 'CountersignFindings'])
      expect(await show(dashboard)).toMatchObject({ 'Servers that report': { servers: false } })
      expect(JSON.stringify(await prometheus.get('rules'))).not.toContain('"health":"err"')
    },
  )
})
