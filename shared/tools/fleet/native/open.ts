import { toAdmissionError } from '../../../errors.ts'
import { parseMinor } from '../../webhook/version.ts'
import type { UnreadPolicies } from '../audit/report.ts'
import type { ObjectSource } from '../audit/resources.ts'
import { readVersion } from '../recognize.ts'
import type { NativeModel } from './model.ts'
import { readParams } from './params.ts'
import { type NativeKind, readPolicies } from './read.ts'

/** The admission policies that a cluster's API server enforces by itself. */
export interface NativePolicies {
  /** Undefined if no policy that was read can refuse or change a new Pod or Job. */
  model?: NativeModel
  unread: readonly UnreadPolicies[]
}

/** Reads the policies of these kinds and their parameters. `stated` is the version of a dump. */
export async function openNativePolicies(
  source: ObjectSource,
  kinds: readonly NativeKind[],
  stated: string | undefined,
): Promise<NativePolicies> {
  const { policies, unread } = await readPolicies(source, kinds)
  if (policies.length === 0) return { unread }
  try {
    const version = source.client ? (await readVersion(source.client)).kubernetes : stated
    const params = await readParams(source, policies)
    // Only a cluster that has such policies pays for loading the model of the API server.
    const { loadModel } = await import('./model.ts')
    return { model: await loadModel(policies, params, parseMinor(version)), unread }
  } catch (thrown) {
    const { message } = toAdmissionError(thrown, 'loading them')
    const failed = new Set(policies.map(({ kind }) => kind))
    return { unread: [...unread, ...[...failed].map((kind) => ({ kind, message }))] }
  }
}
