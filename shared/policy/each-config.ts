import { TEMPLATE_PATHS } from '../admission/workloads.ts'
import type { CheckedExpression, Host, HostCall } from '../cel/types.ts'
import { podSpecPath } from '../image/extract.ts'
import { stringAt } from '../json/fields.ts'
import type { JsonValue } from '../json.ts'
import { MAX_PLATFORM_NAMES, TOO_MANY_PLATFORMS } from './each-platform.ts'
import { findFieldReads } from './field-reads.ts'
import { CONFIG_CALLS } from './host-functions.ts'
import type { RequestView } from './request-view.ts'
import type { CompiledPolicy } from './types.ts'
import type { Evaluator } from './written-names.ts'

// An index has a config for each platform, and the node decides which one runs. So a rule about an
// image's config is evaluated once for each platform that the Pod's node may have.

export interface EachConfig {
  /** The fields of an object that narrow its platforms. */
  fields: readonly (readonly string[])[]
  /** Calls `run` once for each platform, and returns the result that admits least. */
  evaluate<Result extends { status: string }>(
    view: RequestView,
    createEvaluator: () => Evaluator,
    run: (evaluator: Evaluator) => Result,
  ): Result
}

/** What `getImageData` gives for one platform of an index. */
export type PlatformData = { name: string; data: JsonValue }

/** The `os` of a Pod that stands for the Pods of every system. */
export const ANY_SYSTEM = '*'

const OS = ['os', 'name']
const NODE_OS = ['nodeSelector', 'kubernetes.io/os']
const NODE_ARCHITECTURE = ['nodeSelector', 'kubernetes.io/arch']

const FIELDS = [[], ...TEMPLATE_PATHS].flatMap((template) =>
  [OS, NODE_OS, NODE_ARCHITECTURE].map((field) => [...template, 'spec', ...field]),
)

/** The results of validations and of match conditions. A failure outranks an error, since no answer could undo it. */
const STRICTEST_FIRST = ['pending', 'fail', 'error', 'matched', 'failed-open', 'pass', 'unmatched']

/** Undefined if no rule of the policy needs more than one platform. */
export function prepareEachConfig(policy: CompiledPolicy): EachConfig | undefined {
  // A mutation has one result for all nodes, and the annotation has its own choice of platforms.
  if (policy.mutations || policy.isPerPlatform) return undefined
  const { matchConditions, validations, auditAnnotations, variables } = policy
  // A rule that asks which platform an image is for would fail every index with a second one.
  const keepsOne = (each: CheckedExpression) => findConfigUse(each, variables) === 'platform'
  const rules = new Set(
    [...matchConditions, ...validations]
      .map(({ expression }) => expression)
      .filter((each) => findConfigUse(each, variables) === 'config'),
  )
  if (rules.size === 0) return undefined
  const forOne = new Set([
    ...matchConditions.map(({ expression }) => expression).filter(keepsOne),
    ...validations
      .filter(({ expression }) => keepsOne(expression))
      .flatMap(({ expression, messageExpression }) => [expression, messageExpression]),
    ...auditAnnotations.map(({ valueExpression }) => valueExpression).filter(keepsOne),
  ])
  return {
    fields: FIELDS,
    evaluate<Result extends { status: string }>(
      view: RequestView,
      createEvaluator: () => Evaluator,
      run: (evaluator: Evaluator) => Result,
    ): Result {
      const node = describeNode(view)
      const ofOne = createEvaluator()
      // A policy can take its images from anywhere, so only its calls tell which platforms there are.
      const names: string[] = []
      const results: Result[] = []
      for (let at = 0; at === 0 || at < names.length; at++) {
        const ofEach = createEvaluator()
        let hasFailed = false
        const result = run((program, options) => {
          if (forOne.has(program.checked) || !options.host) return ofOne(program, options)
          const host = answerFor(options.host, node, names, at)
          const found = ofEach(program, { ...options, host })
          hasFailed ||= rules.has(program.checked) && !(found.kind === 'value' && found.value)
          return found
        })
        const isNamed = hasFailed && result.status === 'fail' && at < names.length
        results.push(isNamed ? { ...result, platform: names[at] } : result)
      }
      const rank = ({ status }: { status: string }) => STRICTEST_FIRST.indexOf(status)
      return results.reduce((a, b) => (rank(b) < rank(a) ? b : a))
    },
  }
}

function describeNode({ request }: RequestView): HostCall['node'] {
  const path = podSpecPath(request)
  const read = (field: readonly string[]) =>
    path ? stringAt(request.object ?? request.oldObject, ...path, ...field) : ''
  return { os: read(OS) || read(NODE_OS) || 'linux', architecture: read(NODE_ARCHITECTURE) }
}

/**
 * Returns a host that answers for the platform `names[at]`, and adds the platforms that it meets to
 * `names`. An image without that platform takes part with its first one.
 */
function answerFor(host: Host, node: HostCall['node'], names: string[], at: number): Host {
  return (call) => {
    if (!CONFIG_CALLS.has(call.name)) return host(call)
    const answer = host({ ...call, node })
    if (answer.kind !== 'value' || !Array.isArray(answer.value)) return answer
    const all = answer.value as PlatformData[]
    const added = all.map(({ name }) => name).filter((name) => !names.includes(name))
    if (names.length + added.length > MAX_PLATFORM_NAMES)
      return { kind: 'error', message: TOO_MANY_PLATFORMS }
    names.push(...added)
    const own = all.find(({ name }) => name === names[at]) ?? all[0]
    return { kind: 'value', value: own?.data ?? null }
  }
}

/** The first step of the paths into an image's data. No field of a request has this name. */
const DATA = '@image'

/**
 * Whether an expression reads an image's data, and there the platform that its config names. A value
 * that cannot be followed counts as `config`, which is the stricter answer.
 */
function findConfigUse(
  { ast }: CheckedExpression,
  variables: CompiledPolicy['variables'],
): 'none' | 'config' | 'platform' {
  let isRead = false
  const reads = findFieldReads(ast, variables, ({ fn }) => {
    if (!CONFIG_CALLS.has(fn)) return undefined
    isRead = true
    return DATA
  })
  const readsPlatform = reads.some(
    ({ path: [root, part, field] }) =>
      root === DATA && part === 'config' && (field === 'architecture' || field === 'os'),
  )
  if (readsPlatform) return 'platform'
  return isRead ? 'config' : 'none'
}
