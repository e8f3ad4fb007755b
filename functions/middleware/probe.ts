import type { ClusterConfig, Config } from '#functions/deployment/config.ts'
import { hashSettings } from '#functions/deployment/settings-hash.ts'
import { formatProbeAnswer } from '#shared/admission/probe.ts'
import { formatProbeReport, type ProbeReport } from '#shared/admission/probe-report.ts'
import type { HashPort } from '#shared/ports.ts'
import manifest from '../../package.json' with { type: 'json' }
import type { Bindings } from './http.ts'

/** Gives the warnings for the dry-run Pod. `problem` is what kept the policies from running. */
export type AnswerProbe = (problem: string | undefined) => string[]

/** Prepares the answer to the dry-run Pod. Older commands compare the first warning exactly. */
export function prepareProbeAnswer(
  path: string,
  {
    phase,
    policySet,
    cluster,
    config,
  }: Pick<ProbeReport, 'phase' | 'policySet'> & { cluster: ClusterConfig; config: Config },
  bindings: Bindings,
  hash: HashPort,
): AnswerProbe {
  const answer = formatProbeAnswer(path, hash)
  const report = formatProbeReport(path, hash, {
    phase,
    version: manifest.version,
    policySet,
    source: getSource(bindings),
    sequence: bindings.sequence,
    cluster: cluster.name,
    mode: cluster.mode ?? 'enforce',
    config: hashSettings(config, cluster, hash),
    expires:
      bindings.expiresAt === undefined ? undefined : new Date(bindings.expiresAt).toISOString(),
  })
  return (problem) => [problem ? `${answer}: ${problem}` : answer, report]
}

function getSource({ refused, isFallback, sequence }: Bindings): string {
  if (refused !== undefined) return 'none'
  if (isFallback) return 'fallback'
  return sequence === undefined ? 'build' : 'bundle'
}
