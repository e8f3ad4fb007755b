// @module-tag full
import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { LIBRARY_LABEL } from '#shared/tools/controls/control.ts'
import { GOOD_PRACTICES } from '#shared/tools/controls/good-practices.ts'
import { wrapPod } from '#test/cli/commands/library/objects.ts'
import { countersign } from '#test/cli/harness.ts'
import { type ControlPlane, startApiServer } from './parts/control-plane.ts'
import { MISSING } from './parts/programs.ts'
import { SERVER_MINOR } from './parts/version.ts'
import { succeeded, Workspace } from './parts/workspace.ts'

// Up to Kubernetes 1.37, an API server stops watching ConfigMaps for good once no binding has one
// as its params. The tests share one server, and go from one that never has to one that is frozen.

const RELEASED = readFileSync(new URL('parts/library-0.7.0.yaml', import.meta.url), 'utf8')
const TURN_OFF = `delete validatingadmissionpolicybindings -l ${LIBRARY_LABEL}=good-practices`
const PARAMS = '-n kube-system configmap countersign-library'
const GROUP = 'admissionregistration.k8s.io/v1'

/** Each list has one item, which is made of one of these words. */
const WORDS = ['old', 'edited', 'new', 'newer']
const toLists = (word: string) => ({
  allowedRegistries: `${word}.example.com`,
  requiredLabels: word,
  clusterAdmins: `User:${word}`,
})

/** A user's own policy, which allows one name for a ServiceAccount. */
const OWN_POLICY = {
  apiVersion: GROUP,
  kind: 'ValidatingAdmissionPolicy',
  metadata: { name: 'own' },
  spec: {
    paramKind: { apiVersion: 'v1', kind: 'ConfigMap' },
    matchConstraints: {
      resourceRules: [
        {
          apiGroups: [''],
          apiVersions: ['v1'],
          operations: ['CREATE'],
          resources: ['serviceaccounts'],
        },
      ],
    },
    validations: [{ expression: 'object.metadata.name == params.data.name' }],
  },
}
const OWN_BINDING = {
  apiVersion: GROUP,
  kind: 'ValidatingAdmissionPolicyBinding',
  metadata: { name: 'own' },
  spec: {
    policyName: 'own',
    validationActions: ['Deny'],
    paramRef: { name: 'own', namespace: 'default', parameterNotFoundAction: 'Deny' },
  },
}

describe.skipIf(MISSING.length > 0)("the library's lists in an API server", () => {
  let workspace: Workspace
  let plane: ControlPlane

  const kubectl = async (line: string, input?: string | object) =>
    succeeded(await plane.kubectl(line, input)).stdout
  const eventually = (check: () => Promise<void>) =>
    vi.waitFor(check, { timeout: 60_000, interval: 200 })

  async function isAdmitted(path: string, object: object): Promise<boolean> {
    const { code, text } = await plane.send('POST', `${path}?dryRun=All`, object)
    if (code !== 201) expect(text).toContain('ValidatingAdmissionPolicy')
    return code === 201
  }

  /** Whether GP-01, GP-10 and GP-12 admit an object that needs this word in their lists. */
  function askControls(word: string): Promise<boolean[]> {
    const labels = { [word]: 'yes' }
    const spec = { containers: [{ name: 'a', image: `${word}.example.com/web:1` }] }
    const deployment = {
      metadata: { name: 'a', labels },
      spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
    }
    const apiGroup = 'rbac.authorization.k8s.io'
    return Promise.all([
      isAdmitted('/api/v1/namespaces/default/pods', wrapPod('Pod', { spec })),
      isAdmitted('/apis/apps/v1/namespaces/default/deployments', deployment),
      isAdmitted(`/apis/${apiGroup}/v1/clusterrolebindings`, {
        metadata: { name: 'a' },
        roleRef: { apiGroup, kind: 'ClusterRole', name: 'cluster-admin' },
        subjects: [{ apiGroup, kind: 'User', name: word }],
      }),
    ])
  }

  /** Waits until each of the three controls admits these words, and no other. */
  function expectAdmitted(...words: string[]): Promise<void> {
    return eventually(async () => {
      for (const word of WORDS)
        expect(await askControls(word), word).toEqual(Array(3).fill(words.includes(word)))
    })
  }

  async function print(lists: Record<string, string>): Promise<string> {
    const skipped = GOOD_PRACTICES.filter(({ param }) => !(param && param.key in lists))
    const { out } = await countersign([
      'library',
      'good-practices',
      '--action=Deny',
      ...Object.entries(lists).map(([key, list]) => `--param=${key}=${list}`),
      ...skipped.map(({ id }) => `--skip=${id}`),
    ])
    return out
  }

  const apply = async (word: string, command = 'apply') =>
    kubectl(`${command} -f -`, await print(toLists(word)))
  const editParams = (word: string) =>
    kubectl(`patch ${PARAMS} --patch ${JSON.stringify({ data: toLists(word) })}`)

  async function removeLibrary(): Promise<void> {
    await kubectl('delete --ignore-not-found -f -', RELEASED)
    await expectAdmitted(...WORDS)
  }

  async function expectOwnParamsFollowed(name: string): Promise<void> {
    const data = { name }
    await kubectl('apply -f -', {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: 'own' },
      data,
    })
    const ask = (each: string) =>
      isAdmitted('/api/v1/namespaces/default/serviceaccounts', { metadata: { name: each } })
    await eventually(async () => expect([await ask(name), await ask('x')]).toEqual([true, false]))
  }

  beforeAll(async () => {
    workspace = new Workspace()
    const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
    plane = await startApiServer(workspace, tls, ['--disable-admission-plugins=ServiceAccount'])
    await eventually(async () => void (await kubectl('get namespace default kube-system')))
  })
  afterAll(() => workspace.close())

  test.each([
    ['its bindings were deleted', () => kubectl(TURN_OFF)],
    ['all of it was pruned', removeLibrary],
  ])('a library that is applied again after %s has the new lists', async (_, remove) => {
    await apply('new')
    await expectAdmitted('new')
    await remove()
    await expectAdmitted(...WORDS)
    await apply('newer')
    await expectAdmitted('newer')
  })

  test('a list may have quotes, backslashes, line breaks and any letter', async () => {
    const names = ['a"b', "c'd", 'DOMAIN\\new', 'Zoë 😀', '$&']
    const list = `${names.map((name) => `User:${name}`).join(' ,\n\t')},`
    await kubectl('apply -f -', await print({ clusterAdmins: list }))
    const bind = (name: string) =>
      isAdmitted('/apis/rbac.authorization.k8s.io/v1/clusterrolebindings', {
        metadata: { name: 'a' },
        roleRef: { kind: 'ClusterRole', name: 'cluster-admin' },
        subjects: [{ kind: 'User', name }],
      })
    await eventually(async () =>
      expect(await Promise.all([...names, 'newer'].map(bind))).toEqual([
        ...names.map(() => true),
        false,
      ]),
    )
  })

  test('an empty list turns GP-01 and GP-10 off, and lets GP-12 admit nobody', async () => {
    await apply('new')
    await expectAdmitted('new')
    await kubectl(
      'apply -f -',
      await print({ allowedRegistries: '', requiredLabels: '', clusterAdmins: '' }),
    )
    await eventually(async () => expect(await askControls('old')).toEqual([true, true, false]))
  })

  test("a user's own params are followed after the library has come and gone", async () => {
    await removeLibrary()
    for (const each of [OWN_POLICY, OWN_BINDING]) await kubectl('apply -f -', each)
    for (const name of ['first', 'second']) await expectOwnParamsFollowed(name)
  })

  test.each([
    ['kubectl apply', 'apply'],
    ['server-side apply', 'apply --server-side --force-conflicts'],
  ])('an upgrade by %s leaves the edited ConfigMap without effect', async (_, command) => {
    await removeLibrary()
    await kubectl(`${command} -f -`, RELEASED)
    await editParams('edited')
    await expectAdmitted('edited')
    await apply('new', command)
    await expectAdmitted('new')
    expect(await kubectl(`get ${PARAMS} -o jsonpath={.data.requiredLabels}`)).toBe('edited')
    const bindings = await kubectl('get validatingadmissionpolicybindings -o yaml')
    expect(bindings).not.toContain('countersign-library')
    await kubectl(`delete ${PARAMS}`)
    await apply('newer', command)
    await expectAdmitted('newer')
  })

  test("a user's own params are followed after an upgrade", () => expectOwnParamsFollowed('third'))

  test('an upgrade that prunes the ConfigMap has the new lists', async () => {
    await removeLibrary()
    await kubectl('apply -f -', RELEASED)
    await expectAdmitted('old')
    await apply('new')
    await kubectl(`delete ${PARAMS}`)
    await expectAdmitted('new')
  })

  describe.skipIf(SERVER_MINOR >= 38)('on a server that the steps of 0.7.0 have frozen', () => {
    test.each([
      ['keeps', false],
      ['prunes', true],
    ])('an upgrade that %s the ConfigMap has the new lists', async (_, prunes) => {
      await kubectl('apply -f -', RELEASED)
      await expectAdmitted('old')
      await kubectl('delete --ignore-not-found -f -', OWN_BINDING)
      await kubectl(TURN_OFF)
      await expectAdmitted(...WORDS)
      await kubectl('apply -f -', RELEASED.replaceAll(/\bold\b/g, 'edited'))
      await expectAdmitted('old')
      await apply('new')
      if (prunes) await kubectl(`delete ${PARAMS}`)
      await expectAdmitted('new')
    })
  })
})
