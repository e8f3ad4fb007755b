import { expect, onTestFinished } from 'vitest'
import type { ClusterStatus } from '#shared/tools/fleet/status/report.ts'
import { getStatusLabel, type StatusLabel } from '#shared/tools/fleet/status/table.ts'
import { hashOf } from '#test/fakes/review.ts'
import { testVariants } from '#test/runner/variants.ts'
import { type Outage, TOO_OLD } from '../functions.ts'
import { trusting } from '../policies.ts'
import { ADMISSION, type Files, TOKENS } from '../sync.ts'
import { SERVER_MINOR } from '../version.ts'
import { succeeded } from '../workspace.ts'
import { fleet, install, listProblems, OPEN, replace, shell, status, VALIDATING } from './setup.ts'

const MUTATING = `${ADMISSION}/mutatingwebhookconfigurations/mutate.countersign.dev`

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
    name: 'functions that are too old',
    outage: TOO_OLD,
    code: 2,
    problems: ['unknown functions-too-old'],
  },
  {
    name: 'functions that are too old behind webhooks that fail open',
    synced: OPEN,
    outage: TOO_OLD,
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

/** Breaks the protection in one way after another, and follows the advice. */
export function testBreaks(): void {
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
}
