import path from 'node:path'
import type { ScanProject, ScanProjectOptions } from '#cli/commands/scan/options.ts'
import { findCluster } from '#cli/common/deployment.ts'
import type { Io } from '#cli/common/io.ts'
import { createBareConfig, withGrants } from '#cli/common/local/given-policies.ts'
import { describeUnreadPullSecrets } from '#cli/common/logins/pull-secrets.ts'
import { selectPolicyFiles } from '#cli/common/policy-folder/load.ts'
import { readConfig } from '#cli/config/files.ts'
import { formatNote } from '#cli/config/policy-files.ts'
import { resolveFrom } from '#cli/files/resolve.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import { getName, objectsAt } from '#shared/json/fields.ts'
import { STAND_IN_SETTINGS } from '#shared/policy/document/stand-in.ts'
import { isException, kyvernoPolicyKey } from '#shared/tools/apiserver/input/kyverno-policies.ts'
import type { InputError, InputObject } from '#shared/tools/apiserver/source.ts'
import { getKind } from '#shared/tools/scan/cluster/kinds.ts'
import { createKyvernoJudge } from '#shared/tools/scan/kyverno/judge.ts'
import type { ScanNotice } from '#shared/tools/scan/report.ts'

/** Loads the Kyverno policies of a scan that has a config, registries or both. */
export async function loadScanProject(io: Io, options: ScanProjectOptions): Promise<ScanProject> {
  const project = options.config === undefined ? undefined : await readOwnFiles(options.config)
  const { config, policyOptions } = project ?? (await createBareConfig(io.env))
  const named = (project && options.cluster) ?? config.clusters[0]?.name ?? ''
  const cluster = findCluster(config, named, options.config ?? '')
  const outside =
    options.verifyImages || options.registry !== undefined
      ? await (await import('./services.ts')).openServices(io, options, config, cluster)
      : undefined
  const ownFiles = new Set(project?.files.map(({ name }) => name))
  const mode = cluster.mode === 'audit' ? ', which is in audit mode' : ''
  const origin = project
    ? [
        `the project's policies are evaluated for cluster ${cluster.name} of ${options.config}${mode}`,
      ]
    : []
  const unread = options.verifyImages ? describeUnreadPullSecrets([cluster]) : []
  // A recording never reaches a key service, so its address need not be known.
  const load =
    project || options.verifyImages ? policyOptions : { ...STAND_IN_SETTINGS, ...policyOptions }
  return {
    async kyverno(documents, namespace = 'default', choice) {
      const isOwn = ({ locate }: InputObject) => ownFiles.has(locate?.('kind').file ?? '')
      const own = documents.filter(isOwn)
      if (project === undefined && documents.every(isException)) return undefined
      const ownNames = new Set(own.map((each) => nameIn(each, namespace)))
      const added = documents.filter((each) => !ownNames.has(nameIn(each, namespace)))
      const exemptsFromProject = (each: InputObject) =>
        isException(each) && own.some((policy) => refersTo(each, policy))
      const judge = await createKyvernoJudge(documents, {
        load: { ...load, defaultNamespace: namespace },
        choice,
        now: Date.now(),
        cluster: project && withGrants(added, cluster, namespace),
        services: outside?.forScan(),
      })
      return {
        ...judge,
        notices: [
          ...judge.notices,
          ...(project ? added.filter(exemptsFromProject).map(describeUndeployed) : []),
        ],
        errors: [...judge.errors, ...findAbsentPolicies(cluster, documents, namespace)],
      }
    },
    policies: project?.files ?? [],
    isMixed: policyOptions.ignoreOtherKinds === true,
    ...(cluster.kubernetes !== undefined && { kubernetes: cluster.kubernetes }),
    contact: config.contact,
    paths: project?.paths ?? [],
    notices: [...origin, ...(project?.notes ?? []), ...unread, ...(outside?.notes ?? [])].map(
      (message) => ({
        type: 'info',
        message,
      }),
    ),
    close: () => outside?.close(),
  }
}

function refersTo(exception: InputObject, policy: InputObject): boolean {
  return objectsAt(exception.object, 'spec', 'policyRefs').some(
    ({ kind, name }) => kind === getKind(policy) && name === getName(policy.object),
  )
}

/** In Kyverno, a team applies its exception with its other manifests. */
function describeUndeployed(input: InputObject): ScanNotice {
  const message = `exception ${getName(input.object)} counts in this scan, but not in a cluster until it is in the project's policy folder and deployed`
  return { type: 'info', message, place: input.locate?.('kind') }
}

function nameIn(input: InputObject, namespace: string): string {
  return `${input.object.kind} ${kyvernoPolicyKey(input, namespace)}`
}

/** A misspelled name in the config would otherwise disable a policy silently. */
function findAbsentPolicies(
  { name, policies = [] }: ClusterConfig,
  documents: readonly InputObject[],
  namespace: string,
): InputError[] {
  const keys = new Set(
    documents.filter((each) => !isException(each)).map((each) => kyvernoPolicyKey(each, namespace)),
  )
  return policies
    .filter((key) => !keys.has(key))
    .map((key) => ({
      message: `cluster ${name} of the config lists policy ${key}, which no file defines`,
    }))
}

async function readOwnFiles(file: string) {
  const { config, folder, policyOptions } = await readConfig(file)
  const notes: string[] = []
  const read = await selectPolicyFiles(
    resolveFrom(folder, config.policies),
    policyOptions,
    (note) => notes.push(formatNote(note)),
  )
  const files = read.map(({ file: name, text }) => ({ name, text }))
  const roots = (config.trust ?? []).map(({ trustedRoot }) => trustedRoot)
  return {
    config,
    policyOptions,
    files,
    notes,
    paths: [file, ...[config.policies, ...roots].map((each) => resolveFrom(folder, each))].map(
      (each) => path.resolve(each),
    ),
  }
}
