import type { UserInfo } from '../../../../admission/types.ts'
import { stringAt, withMetadata } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import type { CompiledPolicy } from '../../../../policy/types.ts'
import { type ConditionTest, compileConditionTest } from '../../../apiserver/expressions/compile.ts'
import type { Cause } from '../obstacles.ts'
import { formatPasses, IS_OWNED } from './condition.ts'
import { findMaxItems, formatFits } from './items.ts'
import type { PassingList } from './plan.ts'
import { OWNED_WORKLOADS } from './requests.ts'

/** Why the API server does not admit a creation by itself, although the list has its entry. */
export type NotPassing =
  | { kind: 'not-owned' }
  /** It has more containers, volumes and other items than the condition evaluates. */
  | { kind: 'too-large'; maxItems: number }
  /** Only the functions can evaluate the policy. */
  | { kind: 'obstacle'; policy: CompiledPolicy; cause: Cause }
  /** The policy fails or ends in an error, and no exception certainly skips it. */
  | { kind: 'not-passed'; policy: CompiledPolicy }

/**
 * Lists why the creation of this Pod, ReplicaSet or Job at that time would go to the functions.
 * Empty if the condition skips the webhook.
 */
export type PassingTest = (object: JsonObject, user: UserInfo, time: number) => NotPassing[]

/** The clusters of one plan have the same members, and so share a test. */
const known = new WeakMap<PassingList['members'], PassingTest>()

/** Evaluates the parts of a list's condition as the API server does. Selectors are not applied. */
export function createPassingTest({ members }: PassingList): PassingTest {
  const test = known.get(members) ?? compileTest(members)
  known.set(members, test)
  return test
}

function compileTest(members: PassingList['members']): PassingTest {
  const copies = members.map(({ copy }) => copy)
  const [isOwned, fits] = [compilePart(IS_OWNED), compilePart(formatFits(copies))]
  const maxItems = findMaxItems(copies)
  const tests = members.map((each) => ({ ...each, passes: compilePart(formatPasses([each.copy])) }))
  return (object, user, time) => {
    const activation = toActivation(object, user, time)
    if (!isOwned(activation)) return [{ kind: 'not-owned' }]
    if (!fits(activation)) return [{ kind: 'too-large', maxItems }]
    return tests
      .filter(({ passes }) => !passes(activation))
      .map(({ source: { base: policy }, cause }) =>
        cause ? { kind: 'obstacle', policy, cause } : { kind: 'not-passed', policy },
      )
  }
}

function compilePart(source: string): ConditionTest {
  const test = compileConditionTest(source)
  if (!test) throw new TypeError('a part of a generated condition does not compile')
  return test
}

/**
 * Builds the CEL variables for a creation. It adds a name and a `creationTimestamp`, as the API
 * server does before it calls a validating webhook.
 */
function toActivation(written: JsonObject, userInfo: UserInfo, time: number) {
  const metadata = (key: string) => stringAt(written, 'metadata', key)
  const name = metadata('name') || `${metadata('generateName')}x7k2p`
  const creationTimestamp = new Date(time).toISOString().replace(/\.\d+/, '')
  const kindName = stringAt(written, 'kind')
  const plural = `${kindName.toLowerCase()}s`
  const group = OWNED_WORKLOADS.find(({ resource }) => resource === plural)?.group ?? ''
  const kind = { group, version: 'v1', kind: kindName }
  const resource = { group, version: 'v1', resource: plural }
  return {
    object: withMetadata(written, { name, creationTimestamp }),
    oldObject: null,
    request: {
      kind,
      resource,
      requestKind: kind,
      requestResource: resource,
      name,
      namespace: metadata('namespace'),
      operation: 'CREATE',
      userInfo,
      dryRun: false,
    },
  }
}
