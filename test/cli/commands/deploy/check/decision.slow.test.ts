import { describe, expect, onTestFinished, test } from 'vitest'
import { type Version, VersionDown } from '#cli/commands/deploy/rollout.ts'
import { CommandError } from '#cli/common/errors.ts'
import { hashOf } from '#test/fakes/review.ts'
import { startSecrets } from '#test/fakes/secrets.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { DEPLOY_SAYS } from '#test/sentences/deploy.ts'
import { createProject } from '../setup.ts'
import {
  deploy,
  good,
  NO_SEAL,
  PASSES,
  REFUSED,
  STOPS,
  STOPS_EARLY,
  signed,
  TOO_OLD,
  testRows,
  useImages,
  WARNS,
  world,
  wrongKey,
} from './rows.ts'

useImages()

const audited = (options = {}) => signed({ spec: '  validationActions: [Audit]', ...options })

const TYPO = { validations: '    - expression: object.spec.contaners.size() > 0' }

const EXCEPTION = {
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name: 'legacy', namespace: 'shop' },
  spec: {
    policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'signed' }],
    matchConditions: [
      { name: 'shop', expression: "request.namespace == 'shop'" },
      { name: 'old', expression: "object.metadata.name == 'unsigned'" },
    ],
  },
}

const failWith = (error: Error): Partial<Version> => ({ send: () => Promise.reject(error) })
const CRASHED = failWith(new VersionDown('crashed'))

describe('the new version gets traffic', () => {
  testRows([
    [
      'if it answers as the serving one does',
      () => ({ after: good(), pods: ['signed', 'unsigned'] }),
      PASSES,
      /^Checked .* 1 key, 0 stored secrets, 1 registry, and 2 running Pods from 1 of 1 cluster\. No workloads had to be compared\.\nServing now: the new version \(v2\)\.\n$/,
    ],
    [
      'if --force accepts its rejections',
      () => ({ after: wrongKey(), isForced: true }),
      PASSES,
      /accepted by --force: prod: policy signed denies Pod shop\/signed/,
    ],
  ])

  describe('also', FULL_ONLY, () => {
    testRows([
      [
        'and what was tried is counted',
        () => ({ after: good(), pods: ['signed', 'unsigned'] }),
        PASSES,
        `^${DEPLOY_SAYS.checked}: ${DEPLOY_SAYS.tried(1, 0, 1, '2')}.*\n${DEPLOY_SAYS.servingNew} `,
      ],
      [
        'if only a policy that audits rejects',
        () => ({
          after: { policies: [signed(), audited({ name: 'trial', attestors: ['other'] })] },
        }),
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
        'if the serving one answers no check, and the new one admits all',
        () => ({ after: good(), serving: TOO_OLD }),
        PASSES,
        /does not report its clusters.*replaces functions that do not report their policies/s,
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
      'if it crashes',
      () => ({ after: good(), next: failWith(new VersionDown('v2 has crashed')) }),
      STOPS,
      /error: v2 has crashed/,
    ],
    [
      'if the new version cannot be asked',
      () => ({ after: wrongKey(), isForced: true, next: failWith(new CommandError('no right')) }),
      '2 deploy',
      /did not finish\. Serving now: the previous version \(v1\)\..*stays? valid.*no right/s,
    ],
  ])

  describe('also', FULL_ONLY, () => {
    testRows([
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
        'by a typo, despite --force',
        () => ({ after: { policies: [signed(TYPO)] }, isForced: true }),
        STOPS,
        /error: prod: policy signed ends in an error .*contaners/,
      ],
      [
        'if it crashes as the serving one does, despite --force',
        () => ({ after: good(), serving: CRASHED, next: CRASHED, isForced: true }),
        STOPS,
        /error: crashed/,
      ],
      [
        'by an unsigned workload that the serving version cannot be asked about',
        () => ({ after: good(), serving: TOO_OLD, pods: ['signed', 'unsigned'] }),
        STOPS_EARLY,
        /denies Pod shop\/unsigned, which the serving version may admit/,
      ],
      [
        'by a fault that the serving version cannot be asked about',
        () => ({ after: good(REFUSED), serving: TOO_OLD }),
        STOPS,
        /previous version \(v1\)\.\nAny key, token or exception that you have removed stays valid/,
      ],
      [
        'if the new version answers no check either, despite --force',
        () => ({ after: good(), serving: TOO_OLD, next: TOO_OLD, isForced: true }),
        STOPS,
        /error: the functions do not support this check/,
      ],
      [
        'before anything is changed, if the serving version cannot be asked',
        () => ({ after: good(), serving: failWith(new CommandError('no right')) }),
        '2',
        /nothing was deployed.*no right.*deployCheck: warn.*remove it after this deployment.*no finding stops/,
      ],
    ])
  })

  test('by a stored secret that both versions lose', FULL_ONLY, async () => {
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

test('a version that was not built from the files gets no traffic', async () => {
  const { release } = await createProject(world, [])
  const { version } = await release('v2', { policies: [audited()] })
  expect(await deploy({ after: good(), next: version })).toEqual({
    result: '2 deploy',
    said: expect.stringContaining('has policies or clusters that differ from the files'),
  })
})

describe('under deployCheck: warn, deploy only warns', () => {
  testRows([
    [
      'of a wrong key',
      () => ({ after: wrongKey(WARNS) }),
      '0 deploy',
      /^warning: prod: policy signed denies .*Without `deployCheck: warn`.*Serving now: the new version/s,
    ],
    [
      'that it cannot ask',
      () => ({ after: good(WARNS), serving: failWith(new CommandError('no right')) }),
      '0 deploy',
      /^warning: the new version is not checked: no right\nwarning: the serving functions do not say their version/,
    ],
  ])
})

test(
  'a denial counts as new where the serving version cannot be asked about the cluster',
  FULL_ONLY,
  async () => {
    expect(
      await deploy({
        after: good({ cluster: { pin: 'workloads' } }),
        pods: ['unsigned'],
        obstacle: 'no token',
      }),
    ).toEqual({
      result: STOPS_EARLY,
      said: expect.stringMatching(
        /cannot call the serving version for cluster prod: no token\n.*serving version may admit/,
      ),
    })
  },
)
