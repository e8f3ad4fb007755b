import path from 'node:path'
import { parseArgs } from 'node:util'
import { renderChartValues } from '#cli/common/chart-values.ts'
import { CommandError } from '#cli/common/errors.ts'
import { kubernetesYaml } from '#cli/common/output/kubernetes-yaml.ts'
import { packageRoot } from '#cli/common/package.ts'
import { readTextIfThere } from '#cli/files/read.ts'
import { readYaml } from '#cli/files/yaml.ts'
import { type Deployed, findFlag, isDryRun, type Job } from './job.ts'
import { applySecrets, type Place, type Secret } from './server-secrets.ts'
import { readVariableFiles, type VariableFile } from './variables.ts'

const VALUES_FILE = 'values.yaml'
const CHART = path.join(packageRoot(), 'infra/server/chart')

interface Container {
  existingSecret?: string
  env?: { name: string }[]
}

/** The chart's values that decide which Secrets it needs. */
interface Values extends Container {
  image?: { repository?: string }
  tls?: { secretName?: string; certManager?: { enabled?: boolean } }
  controller?: Container & { enabled?: boolean }
}

/** Writes the project's Secrets, and installs or upgrades the chart. */
export async function deployServer(job: Job): Promise<Deployed> {
  const { io, tools, args, config } = job
  const project = await renderChartValues(io, 'deploy', job.configFile)
  const values: Values = (await readYaml(path.join(job.folder, VALUES_FILE))).document.toJS() ?? {}
  if (!values.image?.repository && !args.some((each) => /^(--set|--values|-f)/.test(each))) {
    throw new CommandError(
      `${VALUES_FILE} names no image, and none is published: build one, and set image.repository and image.tag (docs/guides/server.md#in-a-container). If you run \`countersign serve\` without the chart, restart it instead`,
    )
  }
  const enabled =
    values.controller?.enabled ?? config.clusters.some((each) => each.controller !== undefined)
  const place = await findPlace(job)
  io.err(`deploying to namespace ${place.namespace} in kubectl context ${place.context}\n`)
  const versions = await applySecrets(job, place, await listSecrets(job, values, enabled))
  // A Pod reads its variables once, so a new version of their Secrets has to replace it.
  const podAnnotations = { 'countersign.dev/secret-versions': versions }
  const input = project + kubernetesYaml({ controller: { enabled }, podAnnotations })
  // With --take-ownership, Helm labels the namespace that was created for the Secrets.
  const flags = ['--namespace', place.namespace, '--take-ownership', '--wait']
  const sources = ['--values', VALUES_FILE, '--values', '-']
  const release = ['upgrade', '--install', 'countersign', CHART]
  await tools.run('helm', [...release, ...flags, ...sources, ...args], { input })
  return { isDryRun: isDryRun(args) }
}

/** Finds the cluster and namespace that Helm will use, so that the Secrets go to the same. */
async function findPlace({ io, tools, args }: Job): Promise<Place> {
  if (findFlag(args, '--kube-apiserver') !== undefined || io.env.HELM_KUBEAPISERVER) {
    throw new CommandError(
      "Helm's --kube-apiserver would put the chart and its Secrets into different clusters: use --kube-context",
    )
  }
  const text = { type: 'string' } as const
  const options = { 'kube-context': text, kubeconfig: text, namespace: { ...text, short: 'n' } }
  const { values } = parseArgs({ args: [...args], options, strict: false })
  const flags = values.kubeconfig === undefined ? [] : [`--kubeconfig=${values.kubeconfig}`]
  const context =
    values['kube-context'] ||
    io.env.HELM_KUBECONTEXT ||
    (await tools.read('kubectl', ['config', 'current-context', ...flags])).trim()
  return { context: String(context), namespace: String(values.namespace ?? 'countersign'), flags }
}

async function listSecrets(job: Job, values: Values, hasController: boolean): Promise<Secret[]> {
  const { webhooks, controller } = await readVariableFiles(job)
  const secrets = [
    describeVariables(webhooks, 'countersign', values),
    ...(hasController
      ? [describeVariables(controller, 'countersign-controller', values.controller)]
      : []),
    ...(values.tls?.certManager?.enabled ? [] : [await describeCertificate(job, values)]),
  ]
  return secrets.filter(({ name }) => name !== '')
}

function describeVariables(
  { name: source, isThere, values, needed }: VariableFile,
  name: string,
  { existingSecret = name, env = [] }: Container = {},
): Secret {
  return {
    name: existingSecret,
    type: 'Opaque',
    data: values,
    isGiven: isThere,
    lacking: needed
      .filter((each) => !values[each] && !env.some((other) => other.name === each))
      .map((each) => `${each} in ${source}`),
  }
}

async function describeCertificate({ folder }: Job, { tls }: Values): Promise<Secret> {
  const data: Record<string, string> = {}
  const lacking: string[] = []
  for (const name of ['tls.crt', 'tls.key']) {
    const text = await readTextIfThere(path.join(folder, name))
    if (text === undefined) lacking.push(`the file ${name}`)
    else data[name] = text
  }
  // The certificate is in Git, and its key is not.
  const isGiven = 'tls.key' in data
  const name = tls?.secretName ?? 'countersign-tls'
  return { name, type: 'kubernetes.io/tls', data, isGiven, lacking }
}
