import { parseArgs } from 'node:util'
import { CommandError } from '#cli/common/errors.ts'
import { objectsAt } from '#shared/json/fields.ts'
import { isJsonObject, type JsonObject, parseJson } from '#shared/json.ts'
import { findFlag, type Job } from '../job.ts'

/** The name of the Helm release, and so of its Deployment. */
export const RELEASE = 'countersign'

/** Where the chart is installed. */
export interface Place {
  context: string
  namespace: string
  /** The flags that select that context and namespace, for each tool. */
  kubectl: readonly string[]
  helm: readonly string[]
}

/** Finds the cluster and namespace that Helm will use, so that the Secrets go to the same. */
export async function findPlace({ io, tools, args }: Job): Promise<Place> {
  if (findFlag(args, '--kube-apiserver') !== undefined || io.env.HELM_KUBEAPISERVER) {
    throw new CommandError(
      "Helm's --kube-apiserver would put the chart and its Secrets into different clusters: use --kube-context",
    )
  }
  const text = { type: 'string' } as const
  const options = { 'kube-context': text, kubeconfig: text, namespace: { ...text, short: 'n' } }
  const { values } = parseArgs({ args: [...args], options, strict: false })
  const flags = values.kubeconfig === undefined ? [] : [`--kubeconfig=${values.kubeconfig}`]
  const context = String(
    values['kube-context'] ||
      io.env.HELM_KUBECONTEXT ||
      (await tools.read('kubectl', ['config', 'current-context', ...flags])).trim(),
  )
  const namespace = String(values.namespace ?? 'countersign')
  const common = [`--namespace=${namespace}`, ...flags]
  return {
    context,
    namespace,
    kubectl: [`--context=${context}`, ...common],
    helm: [`--kube-context=${context}`, ...common],
  }
}

/** Runs a kubectl command, and returns the objects that it prints. */
export async function readObjects(
  { tools }: Job,
  place: Place,
  args: readonly string[],
  options?: { input?: string; cleansUp?: boolean },
): Promise<JsonObject[]> {
  const text = await tools.read('kubectl', [...args, '--output=json', ...place.kubectl], options)
  const printed = text.trim() === '' ? undefined : parseJson(text)
  if (!isJsonObject(printed)) return []
  return printed.kind === 'List' ? objectsAt(printed, 'items') : [printed]
}

export function toList(items: readonly JsonObject[]): { input: string } {
  return { input: JSON.stringify({ apiVersion: 'v1', kind: 'List', items }) }
}
