import { generateKeyPairSync } from 'node:crypto'
import { beforeAll, expect, test } from 'vitest'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { LOGIN } from '#test/clients/parts/locked-registries.ts'
import { commitGood, listRunbookSteps, TO_POLICIES } from '#test/cluster/parts/going-back.ts'
import { trusting } from '#test/cluster/parts/policies.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { DEPLOY_SAYS, HELM_SAYS, SERVE_SAYS } from '#test/sentences/deploy.ts'
import { STATUS_SAYS } from '#test/sentences/status.ts'
import { type Lab, podOf } from './lab.ts'
import { IMAGES, openProject, type Project } from './project.ts'

const { publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
const WRONG_KEY = {
  attestors: trusting({ data: publicKey.export({ type: 'spki', format: 'pem' }) }),
}

/** Only the version itself can find out that Vault refuses this key. */
const UNREADABLE_KEY = { attestors: trusting({ kms: 'hashivault://release' }) }

/** A change that no Pod can have before the upgrade. */
const toNewRole = (role: string) => ({ serviceAccount: { annotations: { role } } })

const toError = (pattern: string) => new RegExp(`^error: lab: ${pattern}`, 'm')

/** The arguments of Helm's upgrade, and not of its dry run. */
const UPGRADE = "upgrade*'--values -'"

/** These tell one story, in their order, and replace the lab's policy. */
export function testDeploying(getLab: () => Lab): void {
  let lab: Lab
  let project: Project
  const read = (what: string) => lab.run(`kubectl get -n countersign ${what}`)
  const readPassword = async () =>
    atob(await read('secret countersign -o jsonpath={.data.PASSWORD}'))
  const listObjects = () => read('pods,replicasets,configmaps,secrets -o name')
  const tryPod = async (image: string) =>
    (await lab.create(podOf('tried', image), '--dry-run=server')).code === 0
  const admitsAll = async () =>
    (await Promise.all(Object.values(IMAGES).map(tryPod))).every(Boolean)

  beforeAll(async () => {
    lab = getLab()
    project = await openProject(lab)
  })

  test('a version that passes in a Pod of its own replaces the serving one', async () => {
    project.write()
    const { code, text } = await project.shell('npm run deploy')
    expect(code, text).toBe(0)
    expect(text).toMatch(
      new RegExp(
        `${HELM_SAYS.checkingInPod}.*${DEPLOY_SAYS.checked}.*${HELM_SAYS.deployedRevision}`,
        's',
      ),
    )
    expect(text).toMatch(new RegExp(`${DEPLOY_SAYS.servingNew} \\(ReplicaSet countersign-\\w+\\)`))
    await project.startPods()
    expect(await listObjects()).not.toContain('-check-')
  })

  test('a wrong key is named before a Pod is made', FULL_ONLY, async () => {
    project.write({ policies: { signed: WRONG_KEY } })
    const { code, text } = await project.shell('npm run deploy')
    expect(code, text).toBe(1)
    expect(text).toMatch(toError('policy signed .*default/shop-signed'))
    expect(text).not.toContain(HELM_SAYS.checkingInPod)
  })

  test('a wrong password, a key that may not be read and a typo are named, and nothing changes', async () => {
    const before = await listObjects()
    project.write({
      secrets: { PASSWORD: 'mistyped' },
      policies: {
        vault: UNREADABLE_KEY,
        typo: { validations: [{ expression: 'object.spec.contaners.size() > 0' }] },
      },
    })
    const { code, text } = await project.shell('npm run deploy')
    expect(code, text).toBe(1)
    for (const line of [
      toError('policy typo .*contaners'),
      toError(STATUS_SAYS.registryFails('private', '', '127.0.0.1:5002')),
      toError(STATUS_SAYS.keyFails('vault', 'team')),
      new RegExp(`${DEPLOY_SAYS.stayValid}\n.*${DEPLOY_SAYS.signer('team', 'vault')}`),
    ])
      expect(text).toMatch(line)
    expect(text).not.toContain('mistyped')
    const [, serving] =
      new RegExp(`${DEPLOY_SAYS.servingPrevious} \\(ReplicaSet (\\S+)\\)`).exec(text) ?? []
    expect(before).toContain(`pod/${serving}-`)
    await expect.poll(listObjects, { timeout: 60_000 }).toBe(before)
    expect([await readPassword(), await admitsAll()]).toEqual([LOGIN.password, true])
  })

  test(
    'a certificate of another CA and another port are named, and nothing changes',
    FULL_ONLY,
    async () => {
      const before = await listObjects()
      const { cert, key } = await createDevCertificates({ hosts: ['127.0.0.1'] })
      lab.workspace.write('shop/tls.crt', cert)
      lab.workspace.write('shop/tls.key', key)
      project.write({ values: { service: { type: 'ClusterIP', port: 444 } } })
      const { code, text } = await project.shell('npm run deploy')
      await lab.run('cp tls.crt tls.key shop')
      expect([code, await listObjects()], text).toEqual([1, before])
      expect(text).toMatch(toError(HELM_SAYS.untrustedCertificate))
      expect(text).toMatch(toError(`.*${HELM_SAYS.otherPort(443, 444)}`))
    },
  )

  test(
    "a second deployment leaves the first one's Pod alone, and is not overwritten",
    FULL_ONLY,
    async () => {
      project.write()
      project.before(
        'kubectl',
        "'get pod countersign-check-'*",
        'npm run deploy </dev/null >second 2>&1',
      )
      const { code, text } = await project.shell('npm run deploy')
      expect(await lab.run('cat shop/second')).toContain(DEPLOY_SAYS.servingNew)
      expect(code, text).toBe(2)
      expect(text).toMatch(new RegExp(`${DEPLOY_SAYS.checked}.*${HELM_SAYS.otherRevision}`, 's'))
    },
  )

  test('a second deployment writes no Secret while the first one upgrades', FULL_ONLY, async () => {
    const second = 'echo UNUSED=second >>secrets.env; npm run deploy </dev/null >second 2>&1'
    project.before('helm', UPGRADE, second)
    const { code, text } = await project.shell('npm run deploy')
    expect(code, text).toBe(0)
    expect(await lab.run('cat shop/second')).toContain(HELM_SAYS.locked)
    expect(await read('secret countersign -o yaml')).not.toContain('UNUSED')
    expect(await listObjects()).not.toContain('-lock')
  })

  test.each([
    ['Helm cannot read its history', 'helm', 'history*', 'echo unreachable >&2; exit 1'],
    [
      'Ctrl-C comes while the Pod is made',
      'kubectl',
      'create*',
      'kubectl "$@"; kill -INT $PPID; exit 1',
    ],
    ['Ctrl-C comes after the Secrets were written', 'helm', UPGRADE, 'kill -INT $PPID; exit 1'],
  ] as const)('if %s, nothing stays changed', FULL_ONLY, async (_, program, pattern, script) => {
    const before = await listObjects()
    project.write({ secrets: { UNUSED: 'new' } })
    project.before(program, pattern, script)
    const { code, text } = await project.shell('npm run deploy')
    expect(code, text).toBe(2)
    await expect.poll(listObjects, { timeout: 60_000 }).toBe(before)
    expect(await read('secret countersign -o yaml')).not.toContain('UNUSED')
  })

  test(
    'a version that cannot start, or whose image is not there, is stopped',
    FULL_ONLY,
    async () => {
      project.write({ secrets: { SEAL: 'c2hvcnQ=' } })
      expect(await project.shell('npm run deploy')).toMatchObject({
        code: 1,
        text: expect.stringMatching(
          new RegExp(
            `error: ${HELM_SAYS.serverFails} ${SERVE_SAYS.notStarted}: SEAL.*${HELM_SAYS.previous('SEAL')}`,
            's',
          ),
        ),
      })
      project.write()
      expect(await project.shell('npm run deploy -- --set image.tag=absent')).toMatchObject({
        code: 1,
        text: expect.stringContaining(`${HELM_SAYS.cannotStart} ImagePullBackOff`),
      })
    },
  )

  test(
    'with another service account it is checked at once, and the Secret goes back too',
    FULL_ONLY,
    async () => {
      project.write({ secrets: { PASSWORD: 'mistyped' }, values: toNewRole('a') })
      const { code, text } = await project.shell('npm run deploy')
      expect(code, text).toBe(1)
      expect(text).toMatch(
        new RegExp(`${HELM_SAYS.trafficFirst}.*${DEPLOY_SAYS.servingPrevious}`, 's'),
      )
      expect(text).not.toContain(DEPLOY_SAYS.failsToo)
      expect(await read('serviceaccount countersign -o yaml')).not.toContain('role:')
      expect([await readPassword(), await admitsAll()]).toEqual([LOGIN.password, true])
    },
  )

  test('it does not go back past a replaced key, and the runbook does', FULL_ONLY, async () => {
    project.write()
    expect(await project.shell(commitGood('policies'))).toMatchObject({ code: 0 })
    const secrets = { SEAL: Buffer.alloc(32, 7).toString('base64') }
    project.write({ secrets, policies: { vault: UNREADABLE_KEY }, values: toNewRole('b') })
    const { code, text } = await project.shell('npm run deploy')
    expect(code, text).toBe(1)
    expect(text).toMatch(
      new RegExp(
        `${DEPLOY_SAYS.servingNew}.* ${DEPLOY_SAYS.wouldBringBack} .*policy vault, ${HELM_SAYS.previous('SEAL')}`,
      ),
    )
    expect(await tryPod(IMAGES.vault)).toBe(false)
    for (const step of listRunbookSteps(TO_POLICIES)) {
      const ended = await project.shell(step)
      expect(ended.code, `${step}\n${ended.text}`).toBe(0)
    }
    expect(await admitsAll()).toBe(true)
  })
}
