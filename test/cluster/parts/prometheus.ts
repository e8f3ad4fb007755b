import { call } from '#test/fakes/served.ts'
import { freePort } from './ports.ts'
import type { Workspace } from './workspace.ts'

export interface Sample {
  metric: Record<string, string>
  value: [time: number, value: string]
}

/** Starts a Prometheus with these rules. It scrapes local ports, and gives their series these labels. */
export async function startPrometheus(
  workspace: Workspace,
  groups: readonly object[],
  targets: readonly { port: number; labels: Record<string, string> }[],
) {
  const static_configs = targets.map(({ port, labels }) => ({
    targets: [`127.0.0.1:${port}`],
    labels,
  }))
  const config = workspace.write('prometheus.yaml', {
    global: { scrape_interval: '2s', evaluation_interval: '2s' },
    rule_files: [workspace.write('rules.yaml', { groups })],
    scrape_configs: [{ job_name: 'countersign', static_configs }],
  })
  const address = `127.0.0.1:${await freePort()}`
  // By default it listens on every interface, and Debian's build stores its data in /var/lib.
  await workspace.serve(
    'prometheus',
    [`--config.file=${config}`, `--web.listen-address=${address}`, '--storage.tsdb.path=tsdb'],
    async () => (await call(`http://${address}/-/ready`)).status === 200,
  )

  async function get(route: string, parameters: Record<string, string> = {}) {
    const url = `http://${address}/api/v1/${route}?${new URLSearchParams(parameters)}`
    const { status, text } = await call(url)
    if (status !== 200) throw new Error(`Prometheus refused ${JSON.stringify(parameters)}: ${text}`)
    return JSON.parse(text).data
  }

  return {
    get,
    query: async (query: string): Promise<Sample[]> => (await get('query', { query })).result,
  }
}
