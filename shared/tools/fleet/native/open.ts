import { toAdmissionError } from '../../../errors.ts'
import { getName } from '../../../json/fields.ts'
import { DIGEST_MAP } from '../../apiserver/digest-map.ts'
import { parseMinor } from '../../webhook/version.ts'
import type { UnreadPolicies } from '../audit/report.ts'
import type { ObjectSource } from '../audit/resources.ts'
import { readVersion } from '../recognize.ts'
import type { NativeModel } from './model.ts'
import { readParams } from './params.ts'
import { MUTATING_KIND, type NativeKind, type NativePolicy, readPolicies } from './read.ts'

/** The admission policies that a cluster's API server enforces by itself. */
export interface NativePolicies {
  /** Undefined if no policy that was read can refuse or change a new Pod or Job. */
  model?: NativeModel
  unread: readonly UnreadPolicies[]
  /**
   * The policy of the digest map, if it has a binding. It is not in `model`: while the functions
   * answer it pins nothing, and a model without them would let an old digest hide a moved tag.
   */
  mapPolicy?: NativePolicy | undefined
  /** The cluster serves the API that the digest map needs. */
  servesMutating?: boolean
}

/** Reads the policies of these kinds and their parameters. `stated` is the version of a dump. */
export async function openNativePolicies(
  source: ObjectSource,
  kinds: readonly NativeKind[],
  stated: string | undefined,
): Promise<NativePolicies> {
  const { policies: all, ...read } = await readPolicies(source, kinds)
  const mapPolicy = all.find(
    ({ kind, object }) => kind === MUTATING_KIND && getName(object) === DIGEST_MAP,
  )
  const policies = all.filter((each) => each !== mapPolicy)
  const known = { ...read, mapPolicy }
  if (policies.length === 0) return known
  try {
    const version = source.client ? (await readVersion(source.client)).kubernetes : stated
    const params = await readParams(source, policies)
    // Only a cluster that has such policies pays for loading the model of the API server.
    const { loadModel } = await import('./model.ts')
    return { ...known, model: await loadModel(policies, params, parseMinor(version)) }
  } catch (thrown) {
    const { message } = toAdmissionError(thrown, 'loading them')
    const failed = new Set(policies.map(({ kind }) => kind))
    return { ...known, unread: [...read.unread, ...[...failed].map((kind) => ({ kind, message }))] }
  }
}
