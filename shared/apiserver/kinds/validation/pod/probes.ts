import type { ObjectField } from '../field.ts'
import { checkPort, checkUnion, type MemberChecks, patternRule } from '../values.ts'

export const PROBES = ['livenessProbe', 'readinessProbe', 'startupProbe']
const COUNTS = [
  'initialDelaySeconds',
  'timeoutSeconds',
  'periodSeconds',
  'successThreshold',
  'failureThreshold',
]

const headerNameErrors = patternRule(
  '[-A-Za-z0-9]+',
  "a valid HTTP header must consist of alphanumeric characters or '-'",
  'X-Header-Name',
)

const HANDLERS: MemberChecks = {
  exec: (action) => action.requireAll('command'),
  httpGet: (action) => {
    checkPort(action.at('port'))
    action.at('scheme').oneOf('HTTP', 'HTTPS')
    const headers = action.at('httpHeaders')
    for (const name of headers.column('name')) headers.satisfies(headerNameErrors, name)
  },
  tcpSocket: (action) => checkPort(action.at('port')),
  grpc: (action) => checkPort(action.at('port')),
}

/** The lifecycle hooks and probes of a container that keeps running. */
export function checkProbes(container: ObjectField, graceSeconds: number): void {
  const sleep = (action: ObjectField) => {
    const { number } = action.at('seconds')
    if (number >= 0 && number <= graceSeconds) return
    action.invalid(
      `must be non-negative and less than terminationGracePeriodSeconds (${graceSeconds})`,
      number,
    )
  }
  for (const name of ['postStart', 'preStop']) {
    const hook = container.at('lifecycle').at(name)
    if (hook.isSet) checkUnion(hook, { ...HANDLERS, sleep }, 'handler')
  }
  for (const name of PROBES)
    if (container.has(name)) checkProbe(container.at(name), name === 'readinessProbe')
}

function checkProbe(probe: ObjectField, isReadiness: boolean): void {
  checkUnion(probe, HANDLERS, 'handler')
  for (const name of COUNTS) probe.at(name).nonNegative()
  const grace = probe.at('terminationGracePeriodSeconds')
  if (grace.number <= 0) grace.ifSet?.invalid('must be greater than 0')
  if (isReadiness) grace.ifSet?.invalid('must not be set for readinessProbes')
  else if (probe.at('successThreshold').number !== 1)
    probe.at('successThreshold').invalid('must be 1')
}
