import { getCluster } from '#cli/commands/test/requests.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { Decision, UserInfo } from '#shared/admission/types.ts'
import { createEngine } from '#shared/engine/engine.ts'
import type { Live } from '#shared/engine/host-calls/types.ts'
import { type EngineCall, getPinScope } from '#shared/engine/types.ts'
import { getName, stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { SEAL_TTL_MS } from '#shared/limits/seal.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { AUDIT_FAILED_OPEN, AUDIT_FINDINGS } from '#shared/policy/decide.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import { ANY_REACH } from '#shared/policy/types.ts'
import { secretKeyRing } from '#shared/seal/keyring.ts'
import { createKyvernoJudge } from '#shared/tools/scan/kyverno/judge.ts'
import type { ScannedObject } from '#shared/tools/scan/report.ts'
import { inNamespace } from '#test/fakes/cluster.ts'
import { callFor, patched, requestFor, START } from '#test/fakes/world.ts'
import { scanned, yamlOf } from '../scanned.ts'

/** A cluster, and what one user writes to its namespace `shop`. */
export interface Scene {
  documents: object[]
  existing?: JsonObject[]
  objects: JsonObject[]
  /** The stored versions, by name. */
  old?: JsonObject[]
  user?: UserInfo
  cluster?: { pin: string }
  load?: LoadOptions
  live: Live
}

/** By object: each policy that denies or warns, and each remark that its messages make. */
export type Verdicts = Record<string, string[]>

const NAMESPACE = 'shop'
const DEVELOPER = { username: 'dev', groups: ['system:authenticated'] }
const REMARKS = /exception \S+ expired|already failing|mirrors a static Pod|tag not found/g

const placed = (objects: JsonObject[]) =>
  objects.map((each) =>
    each.kind === 'CustomResourceDefinition' ? each : inNamespace(each, NAMESPACE),
  )
const summarize = (verdicts: string[], messages: string[]) =>
  [...new Set([...verdicts, ...(messages.join().match(REMARKS) ?? [])])].sort()

/** Sends each object to the engine's phases, in the order in which an API server calls them. */
export async function playInEngine(scene: Scene): Promise<Verdicts> {
  const file = { name: 'policies.yaml', text: yamlOf(...scene.documents) }
  const { policies, errors } = await loadPolicies([file], getLoadOptions(scene))
  if (errors.length > 0) throw new Error(JSON.stringify(errors))
  const existing = placed(scene.existing ?? [])
  const engine = createEngine({
    policies,
    live: async () => scene.live,
    context: async () => ({ cluster: () => getCluster(existing) }),
    keyRing: secretKeyRing([{ kid: 'test', secret: new Uint8Array(32).fill(7) }], nodeHash),
    outcomes: { onMissing: 'verify', lifetimeMs: SEAL_TTL_MS },
    now: () => START,
  })
  const call = (scope: EngineCall['scope']) =>
    callFor({
      scope,
      pin: getPinScope(scene.cluster ?? {}),
    })
  const verdicts: Verdicts = {}
  for (const written of scene.objects) {
    const old = scene.old?.find((each) => getName(each) === getName(written))
    let object = inNamespace(written, NAMESPACE)
    const request = () =>
      requestFor(object, {
        userInfo: scene.user ?? DEVELOPER,
        ...(old && { operation: 'UPDATE', oldObject: inNamespace(old, NAMESPACE) }),
      })
    const decisions: Decision[] = []
    for (const scope of ['mpol', 'nmpol', 'ivpol', 'nivpol'] as const) {
      const decision = await engine.mutate(request(), call(scope))
      decisions.push(decision)
      object = patched(object, decision)
    }
    const isDenied = decisions.some(({ allowed }) => !allowed)
    for (const scope of isDenied ? [] : (['ivpol', 'nivpol', 'vpol', 'nvpol'] as const))
      decisions.push(await engine.validate(request(), call(scope)))
    verdicts[getName(written)] = summarizeDecisions(decisions)
  }
  return verdicts
}

function summarizeDecisions(decisions: Decision[]): string[] {
  const denied = decisions.map(({ status }) => status?.message ?? '')
  const warned = decisions.flatMap(({ auditAnnotations }) =>
    [AUDIT_FINDINGS, AUDIT_FAILED_OPEN].map((key) => auditAnnotations[key] ?? ''),
  )
  const list = (verdict: string, texts: string[]) =>
    [...texts.join().matchAll(/Policy ([\w-]+)(?::| failed:| error:| not applied:)/g)].map(
      ([, name]) => `${verdict} ${name}`,
    )
  const failed = list('fail', denied)
  const others = list('warn', warned).filter((each) => !failed.includes(`fail${each.slice(4)}`))
  return summarize([...failed, ...others], [...denied, ...warned])
}

/** Scans the objects with all that a cluster would know, so that nothing is unknown. */
export async function playInScan(scene: Scene): Promise<Verdicts> {
  const { documents, existing = [], objects, old, user = DEVELOPER, cluster, live } = scene
  const services = { live, deadline: () => new AbortController().signal }
  const settings = {
    load: getLoadOptions(scene),
    now: START,
    cluster: cluster && { name: 'scan', ...cluster },
    services,
  }
  const used = new Set(objects.map((each) => stringAt(each, 'metadata', 'namespace') || NAMESPACE))
  const namespaces = [...used]
    .filter((name) => !existing.some((each) => getName(each) === name))
    .map((name) => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } }))
  const report = await scanned(
    yamlOf(...placed(objects)),
    [...documents, ...placed(existing), ...namespaces],
    {
      old: old && [{ name: 'old.yaml', text: yamlOf(...placed(old)) }],
      user,
      isComplete: true,
      hasControllers: false,
    },
    { now: START, kyverno: (given) => createKyvernoJudge(given, settings) },
  )
  if (report.faults.length > 0) throw new Error(JSON.stringify(report.faults))
  return Object.fromEntries(report.objects.map((each) => [each.name, summarizeFindings(each)]))
}

function summarizeFindings({ findings }: ScannedObject): string[] {
  return summarize(
    findings.map(({ verdict, policy }) => `${verdict} ${policy.replace(/.*\//, '')}`),
    findings.map(({ message }) => message),
  )
}

function getLoadOptions({ load }: Scene): LoadOptions {
  return { exceptions: ANY_REACH, ...load, defaultNamespace: NAMESPACE }
}
