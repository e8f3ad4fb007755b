import { fixedRandom } from '#shared/tools/apiserver/generated.ts'
import { deployment, pod } from './objects.ts'
import { about, policy, validatingPolicy } from './scanned.ts'

const each = (check: string) => `variables.containers.all(c, ${check})`
const setting = (name: string, value: boolean) =>
  each(
    `has(c.securityContext) && has(c.securityContext.${name}) && c.securityContext.${name} == ${value}`,
  )

const CHECKS = [
  setting('readOnlyRootFilesystem', true),
  setting('allowPrivilegeEscalation', false),
  setting('runAsNonRoot', true),
  '!has(variables.pod.hostNetwork) || variables.pod.hostNetwork == false',
  '!variables.pod.?hostPID.orValue(false)',
  '!has(variables.pod.volumes) || variables.pod.volumes.all(v, !has(v.hostPath))',
  each("c.image.startsWith('registry.test/')"),
  each("c.image.matches(':[0-9]+$') || c.imagePullPolicy == 'Always'"),
  each('!has(c.ports) || c.ports.all(p, !has(p.hostPort))'),
  each("quantity(c.resources.limits.memory).isLessThan(quantity('2Gi'))"),
  each('has(c.resources.requests)'),
  each("!has(c.env) || !c.env.exists(e, e.name.lowerAscii().contains('password') && has(e.value))"),
]

const variables = [
  { name: 'pod', expression: "object.kind == 'Pod' ? object.spec : object.spec.template.spec" },
  {
    name: 'containers',
    expression: 'variables.pod.containers + variables.pod.?initContainers.orValue([])',
  },
]

/** Hardening rules for workloads. Beyond a dozen, their checks repeat. */
export function fleetPolicies(count = CHECKS.length) {
  return Array.from({ length: count }, (_, index) =>
    policy(`rule-${index}`, CHECKS[index % CHECKS.length] ?? '', {
      ...about(['pods', 'deployments']),
      variables,
    }),
  )
}

/**
 * The same rules for Pods, which autogen extends to Deployments. Kyverno's CLI fills in no
 * defaults, so the rules that read one are left out.
 */
export function fleetValidatingPolicies(count: number) {
  const checks = CHECKS.filter((check) => !/imagePullPolicy|requests|hostPort/.test(check))
  return Array.from({ length: count }, (_, index) =>
    validatingPolicy(`rule-${index}`, checks[index % checks.length] ?? '', {
      variables: [{ name: 'pod', expression: 'object.spec' }, ...variables.slice(1)],
    }),
  )
}

/** Pods and Deployments that each break some of those rules. The same count gives the same objects. */
export function fleetManifests(count: number) {
  const random = fixedRandom()
  const oneOf = <Value>(...values: Value[]) => values[Math.floor(random() * values.length)]
  const mostly = (value: boolean) => oneOf(value, value, value, value, !value, undefined)
  return Array.from({ length: count }, (_, index) => {
    const name = `app-${index}`
    const spec = {
      hostNetwork: mostly(false),
      hostPID: mostly(false),
      volumes: oneOf<object[]>(
        [],
        [{ name: 'tmp' }],
        [{ name: 'logs', hostPath: { path: '/var/log' } }],
      ),
    }
    const container = {
      image: `${oneOf('registry.test', 'registry.test', 'other.test')}/${name}${oneOf(':1', ':edge', '')}`,
      ports: oneOf([], [{ containerPort: 8080 }]),
      env: [{ name: oneOf('MODE', 'REGION', 'DB_PASSWORD'), value: name }],
      resources: oneOf({}, { limits: { memory: oneOf('0.5Gi', '1024Mi', '4G') } }),
      securityContext: {
        readOnlyRootFilesystem: mostly(true),
        allowPrivilegeEscalation: mostly(false),
        runAsNonRoot: mostly(true),
      },
    }
    return { ...(index % 2 === 0 ? pod : deployment)(spec, container), metadata: { name } }
  })
}
