import type { Problem } from '#shared/tools/fleet/inspect/problems.ts'
import {
  type ClusterStatus,
  type Enforcement,
  getStatus,
} from '#shared/tools/fleet/status/report.ts'

export function cluster(enforcement: Enforcement, ...problems: Problem[]): ClusterStatus {
  return {
    name: 'prod',
    status: getStatus(problems),
    enforcement,
    webhooks: 'current',
    dryRun: 'answered',
    functions: [],
    files: { policySet: 'a', mode: 'enforce', deny: [], audit: [] },
    breakGlass: [],
    exceptions: [],
    certificates: [],
    logins: [],
    checks: [],
    problems,
  }
}
