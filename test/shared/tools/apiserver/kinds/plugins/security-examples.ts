import type { JsonObject } from '#shared/json.ts'
import {
  container,
  deployment,
  type Examples,
  manifest,
  merge,
  pod,
  strategic,
} from '../../examples.ts'

/** Namespace labels, written without their prefix. */
export function modes(short: Record<string, string>): JsonObject {
  return Object.fromEntries(
    Object.entries(short).map(([mode, value]) => [`pod-security.kubernetes.io/${mode}`, value]),
  )
}

const BASELINE = modes({ enforce: 'baseline' })
const RESTRICTED = modes({ enforce: 'restricted' })
const HOST = { hostPID: true }
const HOST_TEXT = 'PodSecurity "baseline:latest": host namespaces (hostPID=true)'
const UNCONFINED = { type: 'Unconfined' }
const secured = (securityContext: JsonObject) => ({ securityContext })
const sysctls = (...names: string[]) => ({ sysctls: names.map((name) => ({ name, value: '1' })) })

/** A Pod that meets the restricted level but for these fields. */
function hardened(spec: JsonObject = {}, context: JsonObject = {}): JsonObject {
  return pod(
    { ...secured({ runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } }), ...spec },
    secured({
      allowPrivilegeEscalation: false,
      capabilities: { drop: ['ALL'], add: ['NET_BIND_SERVICE'] },
      ...context,
    }),
  )
}

const RECKLESS = {
  ...secured({
    privileged: true,
    runAsUser: 0,
    capabilities: { add: ['SYS_TIME', 'KILL', 'NET_RAW'] },
    appArmorProfile: UNCONFINED,
    seccompProfile: UNCONFINED,
    seLinuxOptions: { type: 'container_engine_t', role: 'r' },
  }),
  lifecycle: { preStop: { httpGet: { host: 'a.test', port: 1 } } },
}

/** Pods that between them break every check whose rules depend on the version. */
export const OFFENDERS = [
  pod(),
  pod({ os: { name: 'windows' } }, secured({ runAsNonRoot: false })),
  pod({
    ...HOST,
    ...secured({
      runAsUser: 0,
      seLinuxOptions: { type: 'spc_t', user: 'u' },
      ...sysctls(
        'net.ipv4.tcp_rmem',
        'net.ipv4.tcp_wmem',
        'net.ipv4.tcp_fin_timeout',
        'net.ipv4.ip_local_reserved_ports',
        'net.ipv4.ping_group_range',
        'net.ipv4.ip_unprivileged_port_start',
      ),
    }),
    containers: [
      container('b', RECKLESS),
      container('a', { ...RECKLESS, ports: [{ containerPort: 1, hostPort: 1 }] }),
    ],
    volumes: [{ name: 'v', hostPath: { path: '/' } }],
  }),
  ...[
    'seccomp.security.alpha.kubernetes.io/pod',
    'container.seccomp.security.alpha.kubernetes.io/app',
    'container.apparmor.security.beta.kubernetes.io/app',
  ].map((key) => pod({}, {}, { annotations: { [key]: 'unconfined' } })),
]

export const SECURITY_EXAMPLES: Examples = {
  'the baseline level': [
    { name: 'admits a plain Pod', object: pod() },
    {
      name: 'needs AppArmor',
      object: pod(secured({ appArmorProfile: UNCONFINED })),
      refusal:
        'violates PodSecurity "baseline:latest": forbidden AppArmor profile (pod must not set AppArmor profile type to "Unconfined")',
    },
    {
      name: 'limits capabilities',
      object: pod({}, secured({ capabilities: { add: ['SYS_TIME', 'KILL', 'NET_RAW'] } })),
      refusal:
        'violates PodSecurity "baseline:latest": non-default capabilities (container "app" must not include "NET_RAW", "SYS_TIME" in securityContext.capabilities.add)',
    },
    {
      name: 'forbids host namespaces and ports',
      object: pod(
        { hostNetwork: true, hostIPC: true },
        { ports: [{ containerPort: 80 }, { containerPort: 443 }] },
      ),
      refusal:
        'violates PodSecurity "baseline:latest": host namespaces (hostNetwork=true, hostIPC=true), hostPort (container "app" uses hostPorts 443, 80)',
    },
    {
      name: 'forbids host paths',
      object: pod({ volumes: [{ name: 'v', hostPath: { path: '/' } }] }),
      refusal: 'violates PodSecurity "baseline:latest": hostPath volumes (volume "v")',
    },
    {
      name: 'forbids probing other hosts',
      object: pod(
        {},
        { startupProbe: { tcpSocket: { host: 'b.test', port: 1 } }, lifecycle: RECKLESS.lifecycle },
      ),
      refusal:
        'violates PodSecurity "baseline:latest": probe or lifecycle host (container "app" uses probe or lifecycle hosts "a.test", "b.test")',
    },
    {
      name: 'forbids privileged containers',
      object: pod(
        { initContainers: [container('init', secured({ privileged: true }))] },
        secured({ privileged: true }),
      ),
      refusal:
        'violates PodSecurity "baseline:latest": privileged (containers "init", "app" must not set securityContext.privileged=true)',
    },
    {
      name: 'keeps /proc masked',
      object: pod({ hostUsers: false }, secured({ procMount: 'Unmasked' })),
      refusal:
        'violates PodSecurity "baseline:latest": procMount (container "app" must not set securityContext.procMount to "Unmasked")',
    },
    {
      name: 'limits SELinux options',
      object: pod(
        secured({ seLinuxOptions: { type: 'spc_t', role: 'r' } }),
        secured({ seLinuxOptions: { user: 'u' } }),
      ),
      refusal:
        'violates PodSecurity "baseline:latest": seLinuxOptions (pod and container "app" set forbidden securityContext.seLinuxOptions: type "spc_t"; user may not be set; role may not be set)',
    },
    {
      name: 'forbids turning seccomp off',
      object: pod({}, secured({ seccompProfile: UNCONFINED })),
      refusal:
        'violates PodSecurity "baseline:latest": seccompProfile (container "app" must not set securityContext.seccompProfile.type to "Unconfined")',
    },
    {
      name: 'limits sysctls',
      object: pod(secured(sysctls('net.core.somaxconn', 'net.ipv4.tcp_rmem', 'kernel.sem'))),
      refusal:
        'violates PodSecurity "baseline:latest": forbidden sysctls (net.core.somaxconn, kernel.sem)',
    },
    {
      name: 'forbids host processes',
      object: pod({ hostNetwork: true, ...secured({ windowsOptions: { hostProcess: true } }) }),
      refusal:
        'violates PodSecurity "baseline:latest": host namespaces (hostNetwork=true), hostProcess (pod must not set securityContext.windowsOptions.hostProcess=true)',
    },
  ].map((example) => ({ ...example, labels: BASELINE })),
  'the restricted level': [
    { name: 'admits a hardened Pod', object: hardened() },
    {
      name: 'asks four things of a plain Pod',
      object: pod(),
      refusal:
        'violates PodSecurity "restricted:latest": allowPrivilegeEscalation != false (container "app" must set securityContext.allowPrivilegeEscalation=false), unrestricted capabilities (container "app" must set securityContext.capabilities.drop=["ALL"]), runAsNonRoot != true (pod or container "app" must set securityContext.runAsNonRoot=true), seccompProfile (pod or container "app" must set securityContext.seccompProfile.type to "RuntimeDefault" or "Localhost")',
    },
    {
      name: 'asks one thing of a Windows Pod',
      object: pod({ os: { name: 'windows' } }),
      refusal:
        'violates PodSecurity "restricted:latest": runAsNonRoot != true (pod or container "app" must set securityContext.runAsNonRoot=true)',
    },
    {
      name: 'forbids root',
      object: hardened({}, { runAsNonRoot: false, runAsUser: 0 }),
      refusal:
        'violates PodSecurity "restricted:latest": runAsNonRoot != true (container "app" must not set securityContext.runAsNonRoot=false), runAsUser=0 (container "app" must not set runAsUser=0)',
    },
    {
      name: 'names capabilities once',
      object: hardened({}, { capabilities: { add: ['SYS_TIME', 'KILL'] } }),
      refusal:
        'violates PodSecurity "restricted:latest": unrestricted capabilities (container "app" must set securityContext.capabilities.drop=["ALL"]; container "app" must not include "KILL", "SYS_TIME" in securityContext.capabilities.add)',
    },
    {
      name: 'names volumes once',
      object: hardened({
        volumes: [
          { name: 'b', nfs: { server: 's', path: '/' } },
          { name: 'a', hostPath: { path: '/' } },
          { name: 'c' },
        ],
      }),
      refusal:
        'violates PodSecurity "restricted:latest": restricted volume types (volumes "b", "a" use restricted volume types "hostPath", "nfs")',
    },
  ].map((example) => ({ ...example, labels: RESTRICTED })),
  PodSecurity: [
    {
      name: 'an old version lacks later checks',
      labels: modes({ enforce: 'restricted', 'enforce-version': 'v1.22' }),
      object: hardened({}, { runAsUser: 0 }),
    },
    {
      name: 'an old version lacks later exceptions',
      labels: modes({ enforce: 'baseline', 'enforce-version': 'v1.31' }),
      object: pod(secured(sysctls('net.ipv4.tcp_rmem'))),
      refusal: 'violates PodSecurity "baseline:v1.31": forbidden sysctls (net.ipv4.tcp_rmem)',
    },
    {
      name: 'warn admits with a warning',
      labels: modes({ warn: 'baseline' }),
      object: pod(HOST),
      warnings: [`would violate ${HOST_TEXT}`],
    },
    {
      name: 'audit tells the client nothing',
      labels: modes({ audit: 'baseline' }),
      object: pod(HOST),
    },
    {
      name: 'enforce only warns about a workload',
      labels: BASELINE,
      object: deployment(HOST),
      warnings: [`would violate ${HOST_TEXT}`],
    },
    {
      name: 'a warn label overrides that',
      labels: modes({ enforce: 'baseline', warn: 'privileged' }),
      object: deployment(HOST),
    },
    {
      name: 'the template of a CronJob is found',
      labels: BASELINE,
      object: manifest('batch/v1 CronJob', 'c', {
        spec: {
          schedule: '@daily',
          jobTemplate: {
            spec: { template: { spec: pod({ ...HOST, restartPolicy: 'Never' }).spec! } },
          },
        },
      }),
      warnings: [`would violate ${HOST_TEXT}`],
    },
    {
      name: 'an old Pod can be labelled',
      labels: BASELINE,
      stored: pod(HOST),
      patch: merge({ metadata: { labels: { a: 'b' } } }),
    },
    {
      name: 'an old Pod gets no new image',
      labels: BASELINE,
      stored: pod(HOST),
      patch: strategic({ spec: { containers: [container('app', { image: 'other' })] } }),
      refusal: `violates ${HOST_TEXT}`,
    },
    {
      name: 'an old Pod gets no debug container',
      labels: BASELINE,
      stored: pod(HOST),
      subresource: 'ephemeralcontainers',
      patch: strategic({ spec: { ephemeralContainers: [container('debug')] } }),
      refusal: `violates ${HOST_TEXT}`,
    },
    {
      name: 'labels have to be spelt right',
      object: manifest(
        'v1 Namespace',
        'n',
        {},
        { labels: modes({ enforce: 'strict', 'warn-version': '1.30' }) },
      ),
      refusal:
        'Namespace "n" is invalid: [metadata.labels[pod-security.kubernetes.io/enforce]: Invalid value: "strict": must be one of privileged, baseline, restricted, metadata.labels[pod-security.kubernetes.io/warn-version]: Invalid value: "1.30": must be "latest" or "v1.x"]',
    },
    {
      name: 'a stricter level warns of existing Pods',
      namespace: 'old',
      given: [
        manifest('v1 ServiceAccount', 'default', {}, { namespace: 'old' }),
        ...['b', 'a'].map((name) => pod(HOST, {}, { name, namespace: 'old' })),
      ],
      stored: manifest('v1 Namespace', 'old'),
      patch: merge({ metadata: { labels: BASELINE } }),
      warnings: [
        'existing pods in namespace "old" violate the new PodSecurity enforce level "baseline:latest"',
        'a (and 1 other pod): host namespaces',
      ],
    },
  ],
}
