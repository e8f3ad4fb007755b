import { readFileSync, rmSync } from 'node:fs'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { packageBuild, packageVersion } from '#cli/common/package.ts'
import type { Diagnosis } from '#cli/common/webhooks/diagnosis.ts'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import type { ClusterStatus, StatusReport } from '#shared/tools/fleet/status/report.ts'
import { getStatusLabel, type StatusLabel } from '#shared/tools/fleet/status/table.ts'
import { rewriting } from '#test/fakes/pod-mutations.ts'
import { hashOf } from '#test/fakes/review.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { STATUS_SAYS } from '#test/sentences/status.ts'
import { DRY_RUN_SAYS } from '#test/sentences/sync.ts'
import { TOOLS } from '#test/shared/tools/fleet/inspect/gitops-setup.ts'
import type { Outage } from './parts/functions.ts'
import { ownedBy, pod, workload } from './parts/objects.ts'
import { exception, trusting } from './parts/policies.ts'
import { MISSING } from './parts/programs.ts'
import { testStuckEntries } from './parts/stuck-entries.ts'
import { ADMISSION, type Files, type Fleet, startFleet, TOKENS } from './parts/sync.ts'
import { validatingPolicy } from './parts/validating.ts'
import { lockRegistry, PASSWORD, runInStrictNamespace, writeLogin } from './parts/verdicts.ts'
import { SERVER_MINOR } from './parts/version.ts'
import { succeeded, Workspace } from './parts/workspace.ts'

const MUTATING = `${ADMISSION}/mutatingwebhookconfigurations/mutate.countersign.dev`
const VALIDATING = `${ADMISSION}/validatingwebhookconfigurations/validate.countersign.dev`
const RUNNING = '/api/v1/namespaces/default/pods'
const ANY_TOKEN = new RegExp(Object.values(TOKENS).join('|'))
const OPEN = { webhooks: { forceIgnore: true } }

/** This machine does not trust the certificate, and the login of a sync may not list Pods or workloads. */
const USUAL_NOTES = ['certificate', 'policy-not-tried', 'gitops-unread']

const GUIDE = readFileSync(new URL('../../docs/guides/status.md', import.meta.url), 'utf8')

/** Names, versions, hashes and dates differ from the guide's, and so do the widths of the columns. */
const VARYING = /\b(one|two|prod-\w+)\b|\d+\.\d+\.\S+|[0-9a-f]{12}|\d{4}-\d\d-\d\d| +/g

let fleet: Fleet

const shell = (line: string) => fleet.project.shell(line)
const replace = (path: string, field: string, value: unknown) =>
  fleet.one.send('PATCH', path, [{ op: 'add', path: field, value }], 'application/json-patch+json')
const listProblems = ({ problems }: ClusterStatus) =>
  problems
    .filter(({ type }) => !USUAL_NOTES.includes(type))
    .map(({ level, type }) => `${level} ${type}`)

async function status(flags = '--cluster one') {
  const { code, stdout, stderr } = await shell(`countersign status -o json ${flags}`)
  expect(stdout + stderr).not.toMatch(ANY_TOKEN)
  const report: StatusReport = JSON.parse(stdout)
  expect(report.exitCode).toBe(code)
  return { code, ...report.clusters[0]!, clusters: report.clusters }
}

async function install(files: Files = {}): Promise<void> {
  fleet.write(files)
  expect(await fleet.sync()).toMatchObject({ tested: true })
}

async function deploy(files: Files = {}): Promise<void> {
  fleet.write(files)
  await fleet.project.deploy()
}

interface Break {
  name: string
  /** What the webhooks are synced for. */
  synced?: Files
  change?: () => unknown
  outage?: Outage
  code: number
  problems: string[]
  row?: Partial<ClusterStatus>
  /** The command in the first problem's advice fixes it. */
  isFixed?: true
  /** The word in the table, if it is not that of `status`. */
  label?: StatusLabel
}

const BREAKS: Break[] = [
  {
    name: 'no webhooks',
    change: () => fleet.one.clear(),
    code: 1,
    problems: ['fail webhooks-missing'],
    row: { webhooks: 'missing', dryRun: 'failed' },
    isFixed: true,
  },
  {
    name: 'a deleted mutating configuration',
    change: () => fleet.one.send('DELETE', MUTATING),
    code: 1,
    problems: ['fail webhooks-missing'],
    isFixed: true,
  },
  {
    name: 'a selector that was changed by hand',
    change: () => replace(VALIDATING, '/webhooks/0/objectSelector', { matchLabels: { a: 'b' } }),
    code: 1,
    problems: ['fail webhooks-drifted'],
    row: { webhooks: 'drifted' },
    isFixed: true,
  },
  {
    name: 'a webhook that was set to fail open',
    change: () => replace(VALIDATING, '/webhooks/0/failurePolicy', 'Ignore'),
    code: 1,
    problems: ['fail failing-open', 'fail webhooks-drifted'],
    row: { webhooks: 'failing-open' },
  },
  {
    name: 'a pause',
    change: () => replace(VALIDATING, '/metadata/annotations/countersign.dev~1paused', 'why'),
    code: 1,
    problems: ['fail paused'],
    row: { webhooks: 'paused' },
    label: 'differs',
    isFixed: true,
  },
  {
    name: 'a namespace under break-glass',
    change: () => fleet.one.kubectl('label namespace kube-public countersign.dev/break-glass=now'),
    code: 1,
    problems: ['fail break-glass'],
    row: { breakGlass: ['kube-public'] },
    isFixed: true,
  },
  {
    name: 'a revoked token',
    change: () => fleet.write({ one: { tokens: [hashOf(TOKENS.rotated)] } }),
    code: 1,
    problems: ['fail token', 'fail other-config'],
    label: 'differs',
  },
  {
    name: 'a replaced sealing key that is not deployed',
    change: () =>
      fleet.write({ config: { outcomes: { key: { secrets: [{ id: '2', env: 'NEXT' }] } } } }),
    code: 1,
    problems: ['fail other-config'],
    label: 'differs',
  },
  {
    name: 'a validate function that is down',
    outage: { validate: 'down' },
    code: 1,
    problems: ['fail functions-down'],
    row: { status: 'not-protected', failsClosed: true, webhooks: 'current', dryRun: 'failed' },
    label: 'fails-closed',
  },
  {
    name: 'a mutate function that is down behind webhooks that fail open',
    synced: OPEN,
    outage: { mutate: 'down' },
    code: 1,
    problems: ['fail functions-down', 'note failing-open'],
  },
  {
    name: 'functions that still trust a key that the files have dropped',
    async change() {
      const attestors = trusting({ data: await fleet.registry.newKey('next') })
      await install({ policies: [fleet.policy('signed', { attestors })] })
    },
    code: 1,
    problems: ['fail other-policies'],
    label: 'differs',
    row: { webhooks: 'current', dryRun: 'answered' },
  },
  {
    name: 'functions in another mode than the files',
    synced: { one: { mode: 'audit' } },
    code: 1,
    problems: ['fail other-mode', 'note audit-only'],
    label: 'differs',
  },
  {
    name: 'the functions of 0.3.0',
    outage: { mutate: '0.3.0', validate: '0.3.0' },
    code: 2,
    problems: ['unknown functions-too-old'],
  },
  {
    name: 'the functions of 0.2.0',
    outage: { mutate: '0.2.0', validate: '0.2.0' },
    code: 2,
    problems: ['unknown functions-too-old'],
  },
  {
    name: 'the functions of 0.2.0 behind webhooks that fail open',
    synced: OPEN,
    outage: { mutate: '0.2.0', validate: '0.2.0' },
    code: 2,
    problems: ['unknown functions-too-old', 'note failing-open'],
  },
  ...['down', 'guest', 'second'].map((context) => ({
    name: `the context ${context}`,
    change: () => fleet.write({ one: { context } }),
    code: 2,
    problems: ['unknown cluster-unread'],
  })),
  {
    name: 'an outdated version in the config',
    change: () => fleet.write({ one: { kubernetes: '1.33' } }),
    code: 0,
    problems: ['note kubernetes-version'],
  },
  { name: 'a configured forceIgnore', synced: OPEN, code: 0, problems: ['note failing-open'] },
  {
    name: 'a rotation that is neither deployed nor synced',
    change: () => fleet.write({ one: { tokens: [TOKENS.one, TOKENS.rotated].map(hashOf) } }),
    code: 1,
    problems: ['note token', 'fail other-config'],
    label: 'differs',
  },
  {
    name: 'a namespace that a platform leaves out',
    async change() {
      await fleet.one.kubectl('label --overwrite namespace kube-public control-plane=yes')
      const term = { key: 'control-plane', operator: 'DoesNotExist' }
      await replace(VALIDATING, '/webhooks/0/namespaceSelector/matchExpressions/-', term)
    },
    code: 0,
    problems: ['note platform-excludes'],
  },
  {
    name: 'an unusable CA file, and still sends the Pod',
    change() {
      fleet.workspace.write('ca.pem', '')
      onTestFinished(() => void fleet.workspace.write('ca.pem', fleet.tls.ca))
    },
    outage: { validate: 'down' },
    code: 1,
    problems: ['unknown ca-file', 'fail functions-down'],
    label: 'fails-closed',
  },
  {
    name: 'a condition that skips the Pod for a default, and not an outage',
    async change() {
      const expression = "object.spec.?restartPolicy.orValue('') != 'Always'"
      const matchConditions = [{ name: 'once', expression }]
      fleet.write({ policies: [fleet.policy('signed', { matchConditions })] })
      expect(await fleet.sync()).toMatchObject({ status: 'synced', tested: false })
    },
    code: 2,
    problems: ['unknown not-tested', 'unknown not-tested'],
  },
  {
    name: 'no webhooks and no Pod to send, which is certain only before static webhooks',
    async change() {
      await fleet.one.clear()
      const matchConditions = [{ name: 'never', expression: "object.metadata.name == 'other'" }]
      fleet.write({ policies: [fleet.policy('signed', { matchConditions })] })
    },
    ...(SERVER_MINOR < 36
      ? { code: 1, problems: ['fail webhooks-missing'] }
      : { code: 2, problems: ['unknown not-tested'] }),
  },
]

const MAIN_BREAKS = [
  'no webhooks',
  'a validate function that is down',
  'functions that still trust a key that the files have dropped',
]

describe.skipIf(MISSING.length > 0)('status', () => {
  const workspace = new Workspace()
  beforeAll(async () => {
    fleet = await startFleet(workspace)
    await deploy()
    succeeded(await shell('countersign sync --token-dir tokens'))
  })
  afterAll(() => workspace.close())
  beforeEach(async () => {
    await fleet.one.clear()
    await install()
  })

  test("the guide's command finds both clusters protected, and writes nothing", async () => {
    const stored = async () =>
      JSON.stringify([
        await fleet.one.objects(),
        await fleet.one.api('GET', '/api/v1/pods').then((text) => JSON.parse(text).items),
      ])
    const [, script = '', shown = ''] = /```sh\n(.*?)```\n\n```text\n(.*?)```/s.exec(GUIDE)!
    // The guide's reader may list Pods and workloads, and a sync may not.
    const viewer =
      'clusterrolebinding viewer --clusterrole system:kube-controller-manager --user sync'
    const members = [fleet.one, fleet.two]
    for (const each of members) succeeded(await each.kubectl(`create ${viewer}`))
    onTestFinished(async () => {
      for (const each of members) await each.kubectl('delete clusterrolebinding viewer')
    })
    for (const each of members)
      await each.api('POST', RUNNING, pod(fleet.images.signed.pinned, { name: 'web' }))
    onTestFinished(async () => {
      for (const each of members) await each.send('DELETE', `${RUNNING}/web`)
    })
    const before = await stored()
    const { code, stdout } = await shell(script)
    expect(stdout.replace(VARYING, '_')).toBe(shown.replace(VARYING, '_'))
    expect([code, await stored()]).toEqual([0, before])
    expect(stdout).toContain(` ${packageVersion()}+${packageBuild()} `)
    const { functions, files, certificates } = await status()
    const running = {
      version: packageVersion(),
      build: packageBuild(),
      policySet: files.policySet,
      mode: 'enforce',
    }
    expect({ functions, files, certificates }).toMatchObject({
      functions: [
        { phase: 'mutate', ...running },
        { phase: 'validate', ...running },
      ],
      files: { deny: ['signed'], audit: [] },
      certificates: [{ host: new URL(fleet.functions.url).host }],
    })
  })

  testVariants(BREAKS, ({ name }) => MAIN_BREAKS.includes(name))(
    'exits with $code, and names $name',
    async (row) => {
      if (row.synced) await install(row.synced)
      await row.change?.()
      let advice: string | undefined
      const look = async () => {
        const found = await status()
        advice = found.problems[0]?.fix
        return { ...found, problems: listProblems(found), label: getStatusLabel(found) }
      }
      const { label = ['protected', 'not-protected', 'unknown'][row.code] } = row
      const expected = { code: row.code, label, problems: row.problems, ...row.row }
      // An API server needs a moment to see a change of its webhooks.
      await fleet.functions.while(row.outage ?? {}, () => expect.poll(look).toMatchObject(expected))
      if (!row.isFixed) return
      const command = /run `(.*?)`/.exec(advice!)![1]!
      // The contexts of this kubeconfig have only the rights of a sync.
      succeeded(
        await (command.startsWith('kubectl')
          ? fleet.one.kubectl(command.replace('kubectl --context one ', ''))
          : shell(command)),
      )
      expect(await look()).toMatchObject({ code: 0, problems: [] })
    },
  )

  test('names the webhooks that Flux cannot remove after a sync, and its commands remove them', async () => {
    const { one, project } = fleet
    const policies = [fleet.policy('signed', { validationActions: ['Audit'] })]
    fleet.write({ policies, config: { defaults: '0.7' } })
    const files = await project.countersign('webhooks --cluster one --token-file tokens/one.token')
    succeeded(await one.kubectl(`apply ${TOOLS.Flux.flags} -f -`, files.stdout))
    const look = async () => {
      const { appliedBy, webhooks, problems } = await status()
      const own = problems.filter(({ type }) => type.startsWith('webhooks-'))
      return { appliedBy, webhooks, own }
    }
    const { own, ...found } = await look()
    expect({ ...found, types: own.map(({ type }) => type) }).toEqual({
      appliedBy: { tool: 'Flux', kind: 'Kustomization' },
      webhooks: 'drifted',
      types: ['webhooks-drifted', 'webhooks-stuck', 'webhooks-shared'],
    })
    expect(own[0]?.fix).not.toContain('countersign sync')
    for (const [, line = ''] of own[1]?.fix?.matchAll(/`kubectl --context one (.*?)`/g) ?? [])
      succeeded(await one.kubectl(line.replaceAll("'", '')))
    expect(await look()).toMatchObject({ webhooks: 'current' })
  })

  testStuckEntries(() => fleet)

  test('notes audit mode and what ends soon, and exits with 0', FULL_ONLY, async () => {
    const soon = new Date(Date.now() + 86_400_000).toISOString()
    const ending = (name: string, expiresAt: string) =>
      exception(name, { images: ['a/b'], expiresAt })
    const policies = [
      fleet.policy('signed'),
      ending('soon', soon),
      ending('late', '2999-01-01T00:00:00Z'),
    ]
    const files = { policies, one: { mode: 'audit', notAfter: soon, policies: ['signed'] } }
    onTestFinished(() => deploy())
    await deploy(files)
    await install(files)
    const found = await status()
    expect({ ...found, problems: listProblems(found) }).toMatchObject({
      code: 0,
      files: { deny: [], audit: ['signed'] },
      exceptions: [{ name: 'default/soon', expiresAt: soon }],
      problems: ['note audit-only', 'note exception-ends', 'note access-ends'],
    })
  })

  test(
    'notes a policy that covers nothing, and an ended exception while its Pod runs',
    FULL_ONLY,
    async () => {
      const { one, images } = fleet
      const ended = (name: string, image: string) =>
        exception(name, { images: [image], expiresAt: '2020-01-01T00:00:00Z' })
      const policies = [
        fleet.policy('signed'),
        fleet.policy('mistyped', { matchImageReferences: [{ glob: 'registry.test/shops/*' }] }),
        ended('needed', images.unsigned.tag),
        ended('needless', 'a/b'),
      ]
      await one.clear()
      await expect.poll(async () => (await one.verdicts()).unsigned).toBe('admitted')
      await one.api('POST', RUNNING, pod(images.signed.pinned, { name: 'api' }))
      await one.api('POST', RUNNING, pod(images.unsigned.pinned, { name: 'legacy' }))
      onTestFinished(async () => {
        for (const name of ['api', 'legacy']) await one.send('DELETE', `${RUNNING}/${name}`)
        await deploy()
      })
      await deploy({ policies })
      await install({ policies })
      const look = async (user?: string) => {
        const { code, problems } = await status(
          `--cluster one --kubeconfig ${writeLogin(fleet, user)}`,
        )
        const said = problems.filter(({ type }) => /^(unused|exception)-/.test(type))
        return [code, ...said.map(({ message }) => message)]
      }
      const unused = (workloads: string) => STATUS_SAYS.coversNothing('mistyped', workloads)
      expect(await Promise.all([look(), look('sync')])).toEqual([
        [
          0,
          unused('2 workloads'),
          STATUS_SAYS.exceptionEnded(
            'default/needed',
            '2020-01-01T00:00:00.000Z',
            'default/legacy',
          ),
        ],
        [
          0,
          expect.stringMatching(STATUS_SAYS.exceptionMayBeNeeded('default/needed')),
          expect.stringMatching(STATUS_SAYS.exceptionMayBeNeeded('default/needless')),
        ],
      ])
      await one.send('DELETE', `${RUNNING}/legacy`)
      expect(await look()).toEqual([0, unused('1 workload')])
    },
  )

  test(
    'ends at the timeout although the login plugin has a child that goes on',
    FULL_ONLY,
    async () => {
      const config = JSON.parse(readFileSync(`${workspace.folder}/.kube/config`, 'utf8'))
      // The child holds the plugin's output until the command has ended and the test removes the file.
      const args = ['-c', '(while [ -e waiting ]; do sleep 0.2; done) & wait']
      const exec = {
        apiVersion: 'client.authentication.k8s.io/v1',
        command: 'sh',
        args,
        interactiveMode: 'Never',
      }
      workspace.write('plugin.json', { ...config, users: [{ name: 'one', user: { exec } }] })
      const waiting = workspace.write('waiting', '')
      onTestFinished(() => rmSync(waiting))
      expect(await status('--cluster one --kubeconfig plugin.json --timeout 2s')).toMatchObject({
        code: 2,
      })
    },
  )

  test(
    'clusters whose functions hang end at the timeout, and keep what was found before',
    FULL_ONLY,
    async () => {
      await replace(VALIDATING, '/metadata/annotations/countersign.dev~1paused', 'why')
      const { code, clusters } = await fleet.functions.while({ mutate: 'slow' }, () =>
        status('--timeout 5s'),
      )
      expect([code, ...clusters.map(listProblems)]).toEqual([
        1,
        ['fail paused', 'unknown not-tested'],
        ['unknown not-tested'],
      ])
    },
  )

  test.each<[string, Files, Outage, RegExp]>([
    ['are down', {}, { validate: 'down' }, DRY_RUN_SAYS.validateDown],
    ['are in another mode', { one: { mode: 'audit' } }, {}, DRY_RUN_SAYS.enforcing],
    [
      'are down, and answer only the API server',
      { one: { bearer: [hashOf('b')] } },
      { validate: 'down' },
      DRY_RUN_SAYS.callFailed,
    ],
  ])('sync --check warns if the functions %s', FULL_ONLY, async (_, files, outage, warning) => {
    await install(files)
    const { code, stdout } = await fleet.functions.while(outage, () =>
      shell('countersign sync --check --cluster one'),
    )
    expect([code, stdout]).toEqual([0, expect.stringMatching(`warning: ${warning.source}`)])
  })

  test.each<[string, Files, 403 | 429, RegExp]>([
    ['throttling', {}, 429, DRY_RUN_SAYS.throttled],
    ['a firewall', {}, 403, DRY_RUN_SAYS.forbidden],
    ['throttling behind webhooks that fail open', OPEN, 429, DRY_RUN_SAYS.throttledAtAll],
  ])('status and sync name %s', FULL_ONLY, async (_, files, validate, cause) => {
    if (files === OPEN) await install(files)
    await fleet.functions.while({ validate }, async () => {
      const [found, synced] = await Promise.all([
        status(),
        shell('countersign sync --check --cluster one'),
      ])
      expect(found.code).toBe(1)
      expect(JSON.stringify(found.problems)).toMatch(cause)
      expect(synced.stdout).toMatch(cause)
      expect(synced.stdout).not.toContain(DRY_RUN_SAYS.deployThis)
    })
  })

  test('doctor takes the token from the webhooks, and sends it only to the configured endpoint', async () => {
    const { stdout } = await shell('countersign doctor --cluster one --calls 1 -o json')
    expect(JSON.parse(stdout).checks).toContainEqual(
      expect.objectContaining({ check: 'auth', status: 'ok' }),
    )
    expect(stdout).not.toMatch(ANY_TOKEN)
    const elsewhere = await shell(
      `countersign doctor --cluster one --endpoint ${fleet.functions.url}`,
    )
    expect(elsewhere).toMatchObject({ code: 2, stderr: expect.stringContaining('--token-file') })
  })

  test('doctor checks the coverage of the webhooks that it has read', FULL_ONLY, async () => {
    const doctor = async () => {
      const { code, stdout } = await shell('countersign doctor --cluster one --calls 1 -o json')
      const checks: Diagnosis[] = JSON.parse(stdout).checks
      return { code, ...checks.find(({ check }) => check === 'coverage') }
    }
    expect(await doctor()).toMatchObject({ code: 0, status: 'ok' })
    await replace(VALIDATING, '/webhooks/0/objectSelector', { matchLabels: { a: 'b' } })
    const found = expect.stringContaining('objectSelector')
    expect(await doctor()).toMatchObject({ code: 1, status: 'fail', found })
  })

  test(
    'the audit says that a cluster has no webhooks, and its page starts with the status',
    FULL_ONLY,
    async () => {
      const { clusters, users, contexts, ...rest } = JSON.parse(
        readFileSync(`${workspace.folder}/.kube/config`, 'utf8'),
      )
      const admins = users.map(({ name, user }: { name: string; user: { token: string } }) => ({
        name,
        user: { token: user.token },
      }))
      workspace.write('admin.json', { ...rest, clusters, contexts, users: admins })
      await fleet.one.clear()
      const { stdout } = await shell(
        'countersign audit --kubeconfig admin.json --html audit.html -o json',
      )
      expect(JSON.parse(stdout).clusters).toMatchObject([
        { name: 'one', webhooks: 'missing' },
        { name: 'two', webhooks: 'present', coverage: { images: expect.any(Number) } },
      ])
      const idle = { ...workload('CronJob', fleet.images.unsigned.tag), metadata: { name: 'idle' } }
      succeeded(await fleet.one.kubectl('create -f -', idle))
      // The files deny already, but nothing in this cluster does.
      const whatIf = await shell(
        'countersign audit --kubeconfig admin.json --cluster one --policies policies -o json',
      )
      const { workloads } = (JSON.parse(whatIf.stdout) as AuditReport).clusters[0]!
      const failing = workloads.filter(({ findings }) => findings.some(({ isNew }) => isNew))
      expect([whatIf.code, failing.map(({ name }) => name)]).toEqual([1, ['idle']])
      const page = readFileSync(`${workspace.folder}/audit.html`, 'utf8')
      expect(page).toMatch(
        /<main class="report">\s*<section class="card" id="status">.*?>one<.*?>missing<.*?>two<.*?>protected</s,
      )
    },
  )

  test(
    'is quiet about the project of init, and names the mistakes that leave it open or stop it',
    FULL_ONLY,
    async () => {
      const { one, registry, images } = fleet
      succeeded(await shell('countersign init fresh --local-key'))
      const read = (file: string) => readFileSync(`${workspace.folder}/${file}`, 'utf8')
      const { defaults, pin } = parse(read('fresh/countersign.yaml'))
      const config = { defaults, pin }
      const starter = (action: string) => {
        const policy = parse(read('fresh/policies/signed-images.yaml'))
        policy.spec.validationActions = [action]
        policy.spec.attestors[0].cosign.key.data = read('team.pub')
        return policy
      }
      const through = (path: string) => {
        const policy = rewriting('origin.example/', `${registry.host}/${path}`)
        return {
          ...policy,
          spec: { ...policy.spec, autogen: { podControllers: { controllers: [] } } },
        }
      }
      const release = async (policies: object[], webhooks = {}) => {
        await deploy({ policies, config, webhooks })
        await install({ policies, config, webhooks })
      }
      const look = async () => {
        const found = await status(`--cluster one --kubeconfig ${writeLogin(fleet)}`)
        const { denying, images: all } = found.coverage ?? {}
        const said = found.problems.filter(({ type }) => type !== 'certificate')
        const row = `${found.code} ${getStatusLabel(found)}${all ? ` ${denying} of ${all}` : ''}`
        return [row, ...said.map(({ type }) => type)]
      }
      const create = async (path: string, object: object) => {
        const created = JSON.parse(await one.api('POST', path, object))
        onTestFinished(
          async () => void (await one.send('DELETE', `${path}/${created.metadata.name}`)),
        )
        return created
      }
      onTestFinished(() => deploy())
      await create('/api/v1/namespaces/kube-system/pods', pod('registry.k8s.invalid/coredns:1'))
      await release([starter('Audit')])
      expect(await look()).toEqual(['0 audit-only', 'audit-only', 'failing-open'])

      const enforcing = [starter('Deny'), through('')]
      await release(enforcing)
      expect(await look()).toEqual(['0 protected'])
      const written = 'origin.example/signed:1'
      const set = workload('ReplicaSet', written)
      // The workload is older than the webhooks, so its template names the origin.
      await one.clear()
      await expect.poll(async () => (await one.verdicts()).unsigned).toBe('admitted')
      const owner = await create('/apis/apps/v1/namespaces/default/replicasets', set)
      await install({ policies: enforcing, config })
      const running = await create(RUNNING, pod(written, { name: 'web-1', ...ownedBy(owner) }))
      expect(running.spec.containers[0].image).toBe(images.signed.pinned)
      expect(await look()).toEqual(['0 protected 1 of 1'])

      const mistyped = [starter('Deny'), through('cahce/')]
      fleet.write({ policies: mistyped, config })
      expect(await look()).toEqual(['1 differs', 'webhooks-drifted', 'other-policies'])
      await release(mistyped)
      expect(await look()).toEqual(['1 not-protected 1 of 1', 'rewrite-fails'])
      const next = await one.send('POST', `${RUNNING}?dryRun=All`, pod(written, { name: 'next' }))
      expect(next.text).toMatch(/denied the request.*cahce/)

      const term = { key: 'kubernetes.io/metadata.name', operator: 'NotIn', values: ['default'] }
      await release([starter('Deny')], { namespaceSelector: { matchExpressions: [term] } })
      expect(await look()).toEqual([
        '0 covers-nothing 0 of 1',
        'unused-selector',
        'excluded-images',
      ])
      const objectSelector = { matchExpressions: [{ key: 'verify', operator: 'Exists' }] }
      await release([starter('Deny')], { objectSelector })
      const [, shown = ''] = /## Read the notes.*?```text\n(.*?)```/s.exec(GUIDE)!
      const { stdout } = await shell(
        `KUBECONFIG=${writeLogin(fleet)} countersign status --cluster one`,
      )
      expect(stdout.replace(VARYING, '_')).toBe(shown.replace(VARYING, '_'))
      const policyRefs = [{ kind: 'ImageValidatingPolicy', name: 'signed-images' }]
      await release([starter('Deny'), exception('all', { policyRefs })])
      expect(await look()).toEqual(['0 covers-nothing 0 of 1', 'exception-too-wide'])
      expect((await one.verdicts()).unsigned).toBe('admitted')
    },
  )

  // This comes last, because it leaves Pods, quotas and other functions behind.
  test(
    'stays at 0 in a strict cluster, and names each mistake that was deployed',
    FULL_ONLY,
    async () => {
      const { one, registry, images, functions, kms } = fleet
      const locked = await lockRegistry(fleet)
      await one.clear()
      await runInStrictNamespace(fleet, {
        api: images.signed.pinned,
        old: images.unsigned.pinned,
        locked: images.alsoSigned.pinned.replace(registry.host, locked),
      })
      const hosts = [registry.host, locked]
      const credentials = [{ host: locked, usernameEnv: 'ROBOT', passwordEnv: 'PASSWORD' }]
      const config = {
        kms: { region: kms.region, endpoints: [kms.url] },
        registries: { allow: hosts, plainHttp: hosts, credentials },
      }
      const release = async (password: string, field: string, signed: object = {}) => {
        const only = (glob: string) => ({ matchImageReferences: [{ glob }] })
        const inKms = trusting({ kms: fleet.kmsKey('release') })
        const policies = [
          fleet.policy('signed', signed),
          fleet.policy('locked', only(`${locked}/*`)),
          fleet.policy('in-kms', { ...only(`${registry.host}/kms/*`), attestors: inKms }),
          validatingPolicy({ name: 'few' }, [`object.spec.${field}.size() < 9`, 'too many']),
        ]
        Object.assign(functions.env, { ROBOT: 'robot', PASSWORD: password })
        await deploy({ policies, config })
        await install({ policies, config })
      }
      const look = async (user?: string) => {
        const found = await status(`--cluster one --kubeconfig ${writeLogin(fleet, user)}`)
        const said = found.problems
          .filter(
            ({ level, type }) => level !== 'note' || /^policy-(fails|rejects|not-tried)/.test(type),
          )
          .map(({ level, message, fix }) => `${level} ${message}: ${fix}`)
        return { code: found.code, said, states: new Set(found.checks.map(({ state }) => state)) }
      }
      await release(PASSWORD, 'containers')
      const rbac = 'rbac --cluster one --for sync audit --name ci --test-namespace default'
      succeeded(await one.kubectl('apply -f -', (await fleet.project.countersign(rbac)).stdout))
      const ci = 'system:serviceaccount:countersign-system:ci'
      const healthy = { code: 0, said: [], states: new Set(['ok']) }
      expect(await Promise.all([look(), look(ci), look('sync')])).toMatchObject([
        healthy,
        healthy,
        {
          code: 0,
          said: [expect.stringMatching(STATUS_SAYS.podsNotListed('in-kms, locked, signed'))],
        },
      ])

      kms.fail({ kind: 'error', type: 'AccessDeniedException', times: 1000 })
      onTestFinished(() => kms.fail(undefined))
      await release('expired', 'container', {
        attestors: trusting({ data: await registry.newKey('wrong') }),
      })
      const named = [
        `^fail ${STATUS_SAYS.keyFails('in-kms', 'team')}: .*${STATUS_SAYS.accessDenied}.*kms:GetPublicKey`,
        `^fail ${STATUS_SAYS.registryFails('locked', 'Pod shop/locked', locked)}.*401.*${STATUS_SAYS.correctPassword}`,
        `^fail ${STATUS_SAYS.rejectsAll('signed', 2)}`,
        `^fail ${STATUS_SAYS.endsInError('ValidatingPolicy few')} ${STATUS_SAYS.errorForAll(3)}.*no such key: container`,
      ].map((pattern) => expect.stringMatching(pattern))
      for (const found of await Promise.all([look(), look(ci)]))
        expect([found.code, found.said.length, found.said]).toEqual([
          1,
          4,
          expect.arrayContaining(named),
        ])
    },
  )
})
