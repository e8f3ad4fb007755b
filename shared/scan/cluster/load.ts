import { nameOf } from '../../chain/fields.ts'
import { isImagePolicy } from '../../chain/input/objects.ts'
import type { ClusterEntry } from '../../chain/server/cluster.ts'
import { loadUsable } from '../../chain/server/load.ts'
import type { InputObject } from '../../chain/source.ts'
import type { AdmissionChain } from '../../chain/types.ts'
import { describePolicy } from '../describe.ts'
import type { ScanInput } from '../input.ts'
import type { ImageJudge, ScanPorts } from '../ports.ts'
import type { ScanRemarks } from '../remarks.ts'
import type { ScanPolicy } from '../report.ts'
import { applyPolicies, type PolicyInForce } from './bindings.ts'
import { chosenPolicies } from './choice.ts'
import { assumedDefinitions } from './definitions.ts'
import { type GivenObject, gatherCluster } from './gather.ts'
import {
  groupOf,
  isAdmissionRule,
  isCustomGroup,
  isOfKinds,
  kindOf,
  POLICY,
  WEBHOOK_KINDS,
} from './kinds.ts'
import { withoutNamesakes } from './namesakes.ts'

/** The cluster that the input of a scan describes. */
export interface ScanCluster {
  chain: AdmissionChain
  applied: readonly PolicyInForce[]
  images: ImageJudge | undefined
  exceptions: readonly InputObject[]
  /** Those that judge. */
  policies: readonly ScanPolicy[]
  /** Also those that are left out or broken. */
  knownPolicies: readonly ScanPolicy[]
  libraryPolicies: ReadonlySet<string>
}

/** Whatever cannot be used is a fault, and the cluster is made of the rest. */
export async function loadCluster(
  input: ScanInput,
  ports: ScanPorts,
  remarks: ScanRemarks,
): Promise<ScanCluster> {
  const { minor, isComplete, namespace } = input
  const given = gatherCluster(input, remarks)
  const documents = given.filter(isImagePolicy)
  const images = await imageJudgeOf(documents, ports, namespace)
  remarks.take(images ?? {})
  const knownPolicies = [...given.filter(isPolicy).map(describePolicy), ...(images?.policies ?? [])]
  const chosen = new Map(
    chosenPolicies(knownPolicies, input, remarks).map((each) => [each.name, each]),
  )
  const held = given.filter((each) =>
    isPolicy(each) ? chosen.has(nameOf(each.object)) : isHeld(each, input),
  )
  const objects = [
    ...withoutNamesakes(held, namespace, remarks),
    ...(isComplete ? [] : assumedDefinitions(held, remarks)),
  ]
  const { chain, entries, faults } = await loadUsable({ objects, minor, isComplete })
  remarks.take({ faults })
  for (const each of entries.filter(isAdmissionRule)) checkFields(each, remarks)
  for (const { locate } of given.filter(isWebhook)) {
    remarks.notice(
      'assumed',
      'these webhooks allow everything unchanged; countersign simulate calls them',
      locate?.('metadata.name'),
    )
  }
  const applied = applyPolicies({ usable: entries, given }, chain.cluster, remarks)
  const judging = new Set(
    [...applied.map(({ policy }) => policy), ...(images?.policies ?? [])].map(({ name }) => name),
  )
  const fromLibraries = given.filter(({ from }) => from === 'libraries')
  return {
    chain,
    applied,
    images,
    exceptions: documents.filter((each) => kindOf(each) === 'PolicyException'),
    policies: [...chosen.values()].filter(({ name }) => judging.has(name)),
    knownPolicies,
    libraryPolicies: new Set(fromLibraries.map(({ object }) => nameOf(object))),
  }
}

async function imageJudgeOf(
  documents: readonly InputObject[],
  { images, now }: ScanPorts,
  namespace?: string,
) {
  if (images !== undefined) return images(documents, namespace)
  if (documents.length === 0) return undefined
  const { offlineImages } = await import('../images/offline.ts')
  return offlineImages(documents, now, namespace)
}

function isPolicy(input: InputObject): boolean {
  return kindOf(input) === POLICY && isAdmissionRule(input)
}

function isWebhook(input: InputObject): boolean {
  return WEBHOOK_KINDS.includes(kindOf(input))
}

function isHeld(each: GivenObject, { skipKinds }: ScanInput): boolean {
  if (isImagePolicy(each) || isWebhook(each)) return false
  if (isAdmissionRule(each)) return true
  if (isCustomGroup(groupOf(each)) && isOfKinds(each, skipKinds)) return false
  return each.from !== 'files' || nameOf(each.object) !== ''
}

/** kubectl refuses these, and a misspelled `matchConditions` would change every verdict. */
function checkFields(input: ClusterEntry, remarks: ScanRemarks): void {
  const { object, locate, unknownFields = [] } = input
  for (const path of unknownFields) {
    remarks.fault(
      `${kindOf(input)} ${JSON.stringify(nameOf(object))}: unknown field "${path}"`,
      locate?.(path),
    )
  }
}
