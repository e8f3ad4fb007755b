import { JsonDouble, type JsonValue, parseJson, stringifyJson } from '../json.ts'
import type { PolicyIndex } from '../policy/policy-index.ts'
import type { CompiledPolicy } from '../policy/types.ts'
import { type Deployment, withIndex } from './deployment.ts'
import { packSimilarPolicies } from './packing.ts'
import { createPolicyLoader, type PackedPolicies, type PackedPolicy } from './unpacking.ts'

// A function's code holds its deployment as lines of JSON. The first has all but the policies, and
// each further line has one of those, so that a function parses only the policies that it needs.

/** An index with the position of each policy in the place of that policy. */
interface PackedIndex {
  always: readonly number[]
  groups: readonly { needsContainers: boolean; members: readonly PackedMember[] }[]
  samples: readonly number[]
}

type PackedMember = readonly [at: number, name: string, hash: string, ...repositories: string[]]

type FirstLine = Omit<Deployment, 'policies' | 'index'> &
  Pick<PackedPolicies, 'roots'> & { index?: PackedIndex }

/**
 * The text that is embedded in function bundles. Without the index of its policies, a function
 * loads them all, and indexes them at its first request.
 */
export function formatDeployment(deployment: Deployment, index?: PolicyIndex): string {
  const { policies, index: _, ...rest } = deployment
  const { policies: packed, roots } = packSimilarPolicies(policies)
  const first: FirstLine = { ...rest, roots, ...(index && { index: packIndex(index, policies) }) }
  // JSON by construction; interfaces just have no index signature.
  const lines = [first, ...packed].map((each) => stringifyJson(each as unknown as JsonValue))
  return lines.map((line) => (needsExactParser(parseJson(line)) ? line + EXACT : line)).join('\n')
}

function packIndex(index: PolicyIndex, policies: readonly CompiledPolicy[]): PackedIndex {
  const positions = new Map(policies.map((policy, at) => [policy, at]))
  const find = (policy: CompiledPolicy) => positions.get(policy) ?? -1
  return {
    always: index.always.map(find),
    groups: index.groups.map(({ needsContainers, members }) => ({
      needsContainers,
      members: members.map((each) => [
        find(each.load()),
        each.name,
        each.hash,
        ...each.repositories,
      ]),
    })),
    samples: index.samples.map(find),
  }
}

/**
 * A line ends with this unless `JSON.parse` can read it without loss. That parser is much faster
 * at a cold start than `parseJson`.
 */
const EXACT = ' '

/** Policies may hold integers beyond 2^53 and numbers such as `1.0`, which only `parseJson` keeps. */
function needsExactParser(value: JsonValue): boolean {
  if (typeof value === 'bigint' || value instanceof JsonDouble) return true
  return typeof value === 'object' && value !== null && Object.values(value).some(needsExactParser)
}

function parseLine(line: string): unknown {
  return line.endsWith(EXACT) ? parseJson(line) : JSON.parse(line)
}

/** Parses the embedded Deployment. It comes from `formatDeployment`, so only presence is checked. */
export function parseDeployment(text: string): Deployment {
  const [head = '', ...lines] = text.split('\n')
  const first = parseLine(head) as FirstLine | null
  if (!first?.config || !first.hash || !first.roots)
    throw new TypeError('the bundle holds no deployment; `countersign build` makes bundles')
  const { roots, index, ...rest } = first
  const load = createPolicyLoader((at) => parseLine(lines[at] ?? '') as PackedPolicy, roots)
  let all: CompiledPolicy[] | undefined
  const deployment = {
    ...rest,
    get policies() {
      all ??= lines.map((_, at) => load(at))
      return all
    },
  }
  return index ? withIndex(deployment, unpackIndex(index, load)) : deployment
}

function unpackIndex(index: PackedIndex, load: (at: number) => CompiledPolicy): PolicyIndex {
  return {
    always: index.always.map((at) => load(at)),
    groups: index.groups.map(({ needsContainers, members }) => ({
      needsContainers,
      members: members.map((each) => ({
        name: each[1],
        hash: each[2],
        // The repositories are the rest of the tuple.
        repositories: each.slice(3) as string[],
        load: () => load(each[0]),
      })),
    })),
    samples: index.samples.map((at) => load(at)),
  }
}
