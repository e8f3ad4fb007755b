import { randomUUID } from 'node:crypto'
import { parseAllDocuments } from 'yaml'
import { readPatch } from '#cli/commands/build/first-answer.ts'
import type { HttpEvent } from '#functions/runtimes/lambda/handler.ts'
import { podRequest } from '#shared/admission/image-review.ts'
import { applyPatch } from '#shared/admission/patch.ts'
import type { Phase } from '#shared/admission/response.ts'
import type { JsonObject } from '#shared/json.ts'
import { OWNER } from '../peers/pods.ts'
import { type CpuTimes, invokeCold, type LambdaFunction } from './instance.ts'

/** The function of each phase, and the path of its webhook's URL. */
export type Webhooks = Record<Phase, LambdaFunction & { path: string }>

const NAMESPACE = 'shop'

/** Finds the path that a phase is called at, in the output of `countersign webhooks`. Throws unless there is just one. */
export function findPath(configurations: string, phase: Phase): string {
  const paths = parseAllDocuments(configurations)
    .flatMap((document) => document.toJS().webhooks ?? [])
    .map(({ clientConfig }) => new URL(clientConfig.url).pathname)
    .filter((path) => path.includes(`/ivpol/${phase}/`))
  if (paths.length !== 1) throw new Error(`There are ${paths.length} ${phase} webhooks, not one`)
  return paths[0]!
}

/** Sends a ReplicaSet's Pod to a new instance of each function. Throws unless it is pinned and admitted. */
export async function admitCold(
  { mutate, validate }: Webhooks,
  image: string,
): Promise<Record<Phase, CpuTimes>> {
  const pod = createPod(image)
  const mutated = await invokeCold(mutate, createEvent(mutate.path, pod))
  const sealed = applyPatch(pod, readPatch(mutated.result))
  const validated = await invokeCold(validate, createEvent(validate.path, sealed))
  const { response } = JSON.parse(validated.result.body)
  if (!response?.allowed || response.warnings)
    throw new Error(`The Pod was not admitted: ${validated.result.body}`)
  return { mutate: mutated.cpu, validate: validated.cpu }
}

/** Creates a Pod of the usual size, with what the API server adds before it calls a webhook. */
export function createPod(image: string): JsonObject {
  const names = Array.from({ length: 10 }, (_, at) => `SETTING_${at}`)
  const fields = names.map((name) => [
    `k:{"name":"${name}"}`,
    { '.': {}, 'f:name': {}, 'f:value': {} },
  ])
  const token = 'kube-api-access'
  const container = {
    name: 'app',
    image,
    imagePullPolicy: 'IfNotPresent',
    env: names.map((name) => ({ name, value: 'on' })),
    resources: { requests: { cpu: '100m', memory: '128Mi' }, limits: { memory: '256Mi' } },
    volumeMounts: [{ name: token, mountPath: '/var/run/secrets/kubernetes.io/serviceaccount' }],
  }
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      generateName: 'app-',
      namespace: NAMESPACE,
      labels: { app: 'app', 'pod-template-hash': '1' },
      ownerReferences: [OWNER],
      managedFields: [{ manager: 'kube-controller-manager', fieldsV1: Object.fromEntries(fields) }],
    },
    spec: {
      containers: [container],
      volumes: [
        { name: token, projected: { sources: [{ serviceAccountToken: { path: 'token' } }] } },
      ],
      tolerations: ['not-ready', 'unreachable'].map((taint) => ({
        key: `node.kubernetes.io/${taint}`,
        operator: 'Exists',
        effect: 'NoExecute',
        tolerationSeconds: 300,
      })),
    },
  }
}

export function createEvent(path: string, object: JsonObject): HttpEvent {
  const request = podRequest({ images: [], annotations: {}, namespace: NAMESPACE }, randomUUID())
  return {
    version: '2.0',
    rawPath: path,
    rawQueryString: 'timeout=10s',
    headers: { 'content-type': 'application/json' },
    requestContext: { http: { method: 'POST', sourceIp: '127.0.0.1' } },
    body: JSON.stringify({
      apiVersion: 'admission.k8s.io/v1',
      kind: 'AdmissionReview',
      request: { ...request, object },
    }),
  }
}
