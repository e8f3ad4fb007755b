import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { CheckFailed, deployChecked } from '#cli/commands/deploy/check.ts'
import { type Rollout, type Version, VersionDown } from '#cli/commands/deploy/rollout.ts'
import { Tools } from '#cli/commands/deploy/tools.ts'
import { CommandError } from '#cli/common/errors.ts'
import { URL_HASH_SUFFIX } from '#shared/policy/types.ts'
import { recorder } from '#test/cli/harness.ts'
import { hashOf } from '#test/fakes/review.ts'
import { runningPod } from '#test/fakes/running.ts'
import { startSecrets } from '#test/fakes/secrets.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { createWorld, type PushedImage, policyText, type World } from '#test/fakes/world.ts'
import { DEPLOY_SAYS } from '#test/sentences/deploy.ts'
import { createProject, type Release } from './setup.ts'

let world: World
let images: Record<'signed' | 'unsigned', PushedImage>

beforeAll(async () => {
  world = await createWorld()
  images = {
    signed: await world.push('shop/signed', ['release']),
    unsigned: await world.push('shop/unsigned', []),
  }
})
afterAll(() => world.close())

const signed = (options: Parameters<typeof policyText>[1] = {}) => policyText(world.keys, options)
const good = (more: Partial<Release> = {}): Release => ({ policies: [signed()], ...more })
const audited = (options = {}) => signed({ spec: '  validationActions: [Audit]', ...options })
const wrongKey = (more = {}) => good({ policies: [signed({ attestors: ['other'] })], ...more })
const TYPO = { validations: '    - expression: object.spec.contaners.size() > 0' }
const REFUSED = {
  fetch: async () => Response.json({ errors: [{ code: 'DENIED' }] }, { status: 403 }),
}
const NO_SEAL = { env: { SEAL: '' } }
const WARNS = { config: { deployCheck: undefined } }
const EXCEPTION = {
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name: 'legacy', namespace: 'shop' },
  spec: {
    policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'signed' }],
    matchConditions: [{ name: 'old', expression: "object.metadata.name == 'unsigned'" }],
  },
}

const TOO_OLD: Partial<Version> = {
  send: async () => ({ allowed: false, message: '', warnings: '' }),
  describe: async () => [{ statusCode: 400 }],
}
const failWith = (error: Error): Partial<Version> => ({ send: () => Promise.reject(error) })
const CRASHED = failWith(new VersionDown('crashed'))

interface Scenario {
  /** There is no serving version if this is null. */
  before?: Release | null
  after: Release
  serving?: Partial<Version>
  next?: Partial<Version>
  /** The cluster's login may not list Pods if this is null. */
  pods?: (keyof typeof images)[] | null
  isForced?: boolean
  /** The end of the URL of a mutating webhook that the cluster has. Null if its login may not read webhooks. */
  route?: string | null
  /** Further labels of its configuration. */
  labels?: Record<string, string>
  obstacle?: string
  /** What the platform says once the traffic has moved. */
  servingInTheEnd?: string
  /** `stages` can check first. `reverts` can only go back, and `replaces` not even that. */
  platform?: 'stages' | 'reverts' | 'replaces'
  /** Present if calls follow the traffic late on this platform. */
  waitUntilServing?: () => Promise<void>
  on?: Partial<Record<'deploy' | 'promote', () => void>>
}

function toWebhooks({ route, labels }: Scenario): object[] | null {
  if (route === null) return null
  const metadata = {
    name: 'mutate.countersign.dev',
    labels: {
      'app.kubernetes.io/managed-by': 'countersign',
      'countersign.dev/cluster': 'prod',
      ...labels,
    },
  }
  const clientConfig = { url: `https://admission.shop.dev/v1/prod/token/${route}` }
  return route === undefined ? [] : [{ metadata, webhooks: [{ name: 'a', clientConfig }] }]
}

/** Returns how the command would end, what was done to the platform, and all that was printed. */
async function deploy(scenario: Scenario) {
  const { before = good(), after, pods = ['signed'], platform = 'stages', on } = scenario
  const running = pods?.map((name) =>
    runningPod(name, [[images[name].pinned, images[name].pinned]]),
  )
  const { release, folder, configFile, env } = await createProject(
    world,
    running,
    toWebhooks(scenario),
  )
  const old = before && { ...(await release('v1', before)).version, ...scenario.serving }
  const { version, config } = await release('v2', after)
  const steps: string[] = []
  const step = (name: 'deploy' | 'promote' | 'goBack') => async () => {
    steps.push(name)
    if (name !== 'goBack') on?.[name]?.()
  }
  let isStaged = false
  const rollout: Rollout = {
    findObstacle: async () => scenario.obstacle,
    findServing: async () => old ?? undefined,
    readServing: async () => {
      const hasMoved = steps.includes(isStaged ? 'promote' : 'deploy') && !steps.includes('goBack')
      return hasMoved ? (scenario.servingInTheEnd ?? version.name) : old?.name
    },
    discard: async () => undefined,
    ...(scenario.waitUntilServing && { waitUntilServing: scenario.waitUntilServing }),
    deploy(keepsServing) {
      isStaged = keepsServing && platform === 'stages'
      return step('deploy')()
    },
    findNew: async () => ({
      ...version,
      ...scenario.next,
      ...(isStaged && { promote: step('promote') }),
      ...(platform === 'reverts' && { goBack: step('goBack') }),
    }),
  }
  const { io, ran } = recorder({ env })
  const { isForced = false } = scenario
  const job = { io, tools: new Tools(io, folder), configFile, folder, config, args: [], isForced }
  const code = await deployChecked(job, rollout).then(
    () => 0,
    (thrown) => {
      if (thrown instanceof CheckFailed) return thrown.exitCode
      if (!(thrown instanceof CommandError)) throw thrown
      ran.err += thrown.message
      return 2
    },
  )
  return { result: [code, ...steps].join(' '), said: ran.err + ran.out }
}

type Row = [name: string, scenario: () => Scenario, result: string, said: RegExp | string]

function testRows(rows: Row[]): void {
  test.each(rows)('%s', async (_, scenario, result, said) => {
    expect(await deploy(scenario())).toEqual({ result, said: expect.stringMatching(said) })
  })
}

const [PASSES, STOPS, STOPS_EARLY] = ['0 deploy promote', '1 deploy', '1']

describe('the new version gets traffic', () => {
  testRows([
    [
      'if it answers as the serving one does',
      () => ({ after: good(), pods: ['signed', 'unsigned'] }),
      PASSES,
      /^Checked .* 1 key, 0 stored secrets, 1 registry, and 2 running Pods from 1 of 1 cluster\. No workloads had to be compared\.\nServing now: the new version \(v2\)\.\n$/,
    ],
    [
      'and what was tried is counted',
      () => ({ after: good(), pods: ['signed', 'unsigned'] }),
      PASSES,
      `^${DEPLOY_SAYS.checked}: ${DEPLOY_SAYS.tried(1, 0, 1, '2')}.*\n${DEPLOY_SAYS.servingNew} `,
    ],
    [
      'if only a policy that audits rejects',
      () => ({ after: { policies: [signed(), audited({ name: 'trial', attestors: ['other'] })] } }),
      PASSES,
      /warning: prod: policy trial rejects/,
    ],
    [
      'if the cluster only audits',
      () => ({ after: wrongKey({ cluster: { mode: 'audit' } }) }),
      PASSES,
      /warning: prod: policy signed rejects/,
    ],
    [
      'if the registry refused the serving one too, also under another policy name',
      () => ({
        before: good(REFUSED),
        after: { policies: [signed({ name: 'renamed' })], ...REFUSED },
      }),
      PASSES,
      /not caused by this deployment: prod: policy renamed cannot verify/,
    ],
    [
      'if the serving one has crashed, whatever is wrong with it',
      () => ({ after: good(REFUSED), serving: CRASHED }),
      PASSES,
      /serving version fails: crashed.*warning: prod: policy signed cannot verify/s,
    ],
    [
      'if the serving one is of an earlier release, and the new one admits all',
      () => ({ after: good(), serving: TOO_OLD }),
      PASSES,
      /earlier release of Countersign, so the check cannot find out what it admits/,
    ],
    [
      'if --force accepts its rejections',
      () => ({ after: wrongKey(), isForced: true }),
      PASSES,
      /accepted by --force: prod: policy signed denies Pod shop\/signed/,
    ],
    [
      'if no Pod may be listed but nothing changes, and that is said',
      () => ({ after: good(), pods: null }),
      PASSES,
      /prod: no running image was checked: this login may not list Pods.*from 0 of 1 cluster/s,
    ],
    [
      'if its cluster may have only one review at a time',
      () => ({ after: good({ cluster: { limits: { concurrentReviews: 1 } } }) }),
      PASSES,
      /^Comparing .*\nChecked .* 1 running Pod .* Compared 1 workload /,
    ],
    [
      'if its policy covers nothing, and that is said',
      () => ({
        after: { policies: [signed({ spec: '  matchImageReferences: [{glob: "ghcr.oi/*"}]' })] },
      }),
      PASSES,
      /policy signed was not checked with a real image/,
    ],
  ])
})

describe('the deployment is stopped', () => {
  const newRule = requireTeam('team', ['pods'], { spec: { validationActions: ['Deny'] } })
  testRows([
    [
      'by a wrong key, and says that the removed one stays valid',
      () => ({ after: wrongKey() }),
      STOPS_EARLY,
      new RegExp(
        `error: prod: ${DEPLOY_SAYS.denies('signed')} Pod shop/signed.*--force.*previous version \\(v1\\).*${DEPLOY_SAYS.stayValid}\n {2}a key or signer of ${DEPLOY_SAYS.signer('release', 'signed')}\n`,
        's',
      ),
    ],
    [
      'by going from Audit to Deny while an unsigned image runs',
      () => ({ before: { policies: [audited()] }, after: good(), pods: ['signed', 'unsigned'] }),
      STOPS_EARLY,
      /denies Pod shop\/unsigned,/,
    ],
    [
      'by a ValidatingPolicy that denies what runs',
      () => ({ after: { policies: [signed(), newRule] } }),
      STOPS_EARLY,
      /policy vpol:team denies/,
    ],
    [
      'by a removed exception, and says that it and a removed token still hold',
      () => ({
        before: { policies: [signed(), EXCEPTION] },
        after: good({ cluster: { tokens: [hashOf('next')] } }),
        pods: ['unsigned'],
      }),
      STOPS_EARLY,
      /stay valid.*\n {2}a token of cluster prod\n {2}the exception shop\/legacy\n/,
    ],
    [
      'by a registry that refuses it, despite --force',
      () => ({ after: good(REFUSED), isForced: true }),
      STOPS,
      /^error: prod: policy signed cannot verify .*\nThe deployment was stopped/,
    ],
    [
      'by a sealing key that it lacks, also without a cluster',
      () => ({ after: good(NO_SEAL), pods: null }),
      STOPS,
      /error: prod: the functions cannot use the sealing key/,
    ],
    [
      'by a typo, despite --force',
      () => ({ after: { policies: [signed(TYPO)] }, isForced: true }),
      STOPS,
      /error: prod: policy signed ends in an error .*contaners/,
    ],
    [
      'if it crashes',
      () => ({ after: good(), next: failWith(new VersionDown('v2 has crashed')) }),
      STOPS,
      /error: v2 has crashed/,
    ],
    [
      'if it crashes as the serving one does, despite --force',
      () => ({ after: good(), serving: CRASHED, next: CRASHED, isForced: true }),
      STOPS,
      /error: crashed/,
    ],
    [
      'by an unsigned workload that an earlier release cannot be asked about',
      () => ({ after: good(), serving: TOO_OLD, pods: ['signed', 'unsigned'] }),
      STOPS_EARLY,
      /denies Pod shop\/unsigned, which the serving version may admit/,
    ],
    [
      'by a fault that an earlier release cannot be asked about',
      () => ({ after: good(REFUSED), serving: TOO_OLD }),
      STOPS,
      /previous version \(v1\)\.\nAny key, token or exception that you have removed stays valid/,
    ],
    [
      'before anything is changed, if the serving version cannot be asked',
      () => ({ after: good(), serving: failWith(new CommandError('no right')) }),
      '2',
      /nothing was deployed.*no right.*deployCheck: warn.*`stop` after this deployment.*no finding stops/,
    ],
    [
      'if the new version cannot be asked',
      () => ({ after: wrongKey(), isForced: true, next: failWith(new CommandError('no right')) }),
      '2 deploy',
      /did not finish\. Serving now: the previous version \(v1\)\..*stays? valid.*no right/s,
    ],
  ])

  test('by a stored secret that both versions lose', async () => {
    const secrets = await startSecrets()
    onTestFinished(secrets.close)
    secrets.values.set('seal', btoa('s'.repeat(32)))
    const variables = { SEAL: { secretsManager: 'seal' } }
    const stored = good({ config: { secrets: { variables } }, env: secrets.env })
    const on = { deploy: () => secrets.values.clear() }
    expect(await deploy({ before: stored, after: stored, on })).toEqual({
      result: STOPS,
      said: expect.stringMatching(
        new RegExp(`previous version ${DEPLOY_SAYS.failsToo}: .*variable SEAL.*Both versions`, 's'),
      ),
    })
  })
})

test('a right that is lost after the traffic has moved fails the command', async () => {
  let isLost = false
  const after = good({ fetch: (...call) => (isLost ? REFUSED.fetch() : fetch(...call)) })
  const promote = () => {
    isLost = true
  }
  expect(await deploy({ after, on: { promote } })).toEqual({
    result: '1 deploy promote',
    said: expect.stringMatching(/cannot verify.*The check failed\. Serving now: the new version/s),
  })
})

describe('where calls follow the traffic late', () => {
  const fail = (message: string) => () => {
    throw new CommandError(message)
  }
  const waitUntilServing = async () => fail('gets no calls')()

  test('a promotion that ends early does not call the new version serving', async () => {
    const on = { promote: fail('interrupted') }
    expect(await deploy({ after: good(), waitUntilServing, on })).toEqual({
      result: '2 deploy promote',
      said: expect.stringContaining(
        `did not finish. ${DEPLOY_SAYS.hasTraffic} the new version (v2). The clusters may still reach an earlier version.`,
      ),
    })
  })

  test('a check that only warns prints its findings even if the wait fails', async () => {
    const { said } = await deploy({ after: good({ ...REFUSED, ...WARNS }), waitUntilServing })
    expect(said).toMatch(/cannot verify.*would have stopped the deployment.*gets no calls/s)
    expect(said).not.toContain(DEPLOY_SAYS.serving)
  })
})

test('a version that another deployment has replaced is not called deployed', async () => {
  expect(await deploy({ after: good(), servingInTheEnd: 'v3' })).toEqual({
    result: '2 deploy promote',
    said: expect.stringMatching(
      /Serving now: v3; before this deployment it was v1.*is not the one that is serving/s,
    ),
  })
})

test('a version that was not built from the files gets no traffic', async () => {
  const { release } = await createProject(world, [])
  const { version } = await release('v2', { policies: [audited()] })
  expect(await deploy({ after: good(), next: version })).toEqual({
    result: '2 deploy',
    said: expect.stringContaining('has other policies or clusters than the files'),
  })
})

describe('a new version that has the traffic already and fails', () => {
  const platform = 'reverts'
  const rotated = { cluster: { tokens: [hashOf('next')] } }
  const added = { cluster: { tokens: [hashOf('token'), hashOf('next')] } }
  testRows([
    [
      'is taken back, also if it has added a token',
      () => ({ after: good({ ...REFUSED, ...added }), platform }),
      '1 deploy goBack',
      `${DEPLOY_SAYS.servingPrevious} \\(v1\\)`,
    ],
    [
      'stays if it has removed a token',
      () => ({ after: good({ ...REFUSED, ...rotated }), platform }),
      STOPS,
      /Serving now: the new version \(v2\).*would bring back a token of cluster prod/,
    ],
    [
      'stays if it has removed a key',
      () => ({ after: wrongKey(REFUSED), isForced: true, platform }),
      STOPS,
      `${DEPLOY_SAYS.wouldBringBack} a key or signer`,
    ],
    [
      'stays if the previous one cannot say what it accepts',
      () => ({ after: good(REFUSED), serving: TOO_OLD, platform }),
      STOPS,
      /new version \(v2\).*does not report what it trusts/,
    ],
    [
      'stays if the platform cannot go back',
      () => ({ after: good(REFUSED), platform: 'replaces' }),
      STOPS,
      /new version \(v2\).*deploy the previous files/,
    ],
    [
      'fails a first deployment',
      () => ({ before: null, after: good(NO_SEAL), pods: null }),
      STOPS,
      /sealing key.*There is no earlier version/s,
    ],
  ])
})

describe('without deployCheck: stop, deploy only warns', () => {
  testRows([
    [
      'of a wrong key',
      () => ({ after: wrongKey(WARNS) }),
      '0 deploy',
      /^warning: prod: policy signed denies .*deployCheck: stop.*Serving now: the new version/s,
    ],
    [
      'that it cannot ask',
      () => ({ after: good(WARNS), serving: failWith(new CommandError('no right')) }),
      '0 deploy',
      /^warning: the new version is not checked: no right\n$/,
    ],
  ])
})

describe('a webhook that names a policy which the new version lacks', () => {
  const route = 'mpol/mutate/first'
  const evaluating = () => good({ config: { staleWebhooks: 'evaluate' } })
  const advice = 'prod: the webhooks name first, .* Run `countersign sync` first'
  testRows([
    [
      'stops the deployment before it begins',
      () => ({ after: good(), route }),
      '1',
      new RegExp(
        `^error: ${advice}.*\\n${DEPLOY_SAYS.nothingDeployed}. ${DEPLOY_SAYS.serving} the previous`,
      ),
    ],
    [
      'asks for a commit if Flux applies it',
      () => ({ after: good(), route, labels: { 'kustomize.toolkit.fluxcd.io/name': 'hooks' } }),
      '1',
      /name first, .* First, generate .*--cluster prod`.*commit them for Flux/,
    ],
    [
      'stops it under evaluate too, if it is from before evaluate',
      () => ({ after: evaluating(), route }),
      '1',
      new RegExp(advice),
    ],
    [
      'stops nothing under evaluate',
      () => ({ after: evaluating(), route: `${route}/a-b-c-d-10${URL_HASH_SUFFIX}` }),
      PASSES,
      /^Comparing/,
    ],
    [
      'stops nothing if it only pins',
      () => ({ after: good(), route: 'ivpol/mutate/first' }),
      PASSES,
      /^Checked/,
    ],
    [
      'is assumed if a policy is removed and the webhooks cannot be read',
      () => ({
        before: { policies: [signed(), signed({ name: 'first' })] },
        after: good(),
        route: null,
      }),
      '2',
      /^error: prod: its webhooks may still name first, .* could not be read: .*403/,
    ],
    [
      'is warned of without deployCheck',
      () => ({ after: good(WARNS), route }),
      '0 deploy',
      new RegExp(`^warning: ${advice}`),
    ],
  ])
})

test('a denial counts as new where the serving version cannot be asked about the cluster', async () => {
  expect(
    await deploy({
      after: good({ cluster: { pin: 'pods' } }),
      pods: ['unsigned'],
      obstacle: 'no token',
    }),
  ).toEqual({
    result: STOPS_EARLY,
    said: expect.stringMatching(
      /cannot call the serving version for cluster prod: no token\n.*serving version may admit/,
    ),
  })
})
