import { describe, expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { load, policyDocument, validatingDocument } from '#test/shared/policy/documents.ts'
import { checks, matching, validate, when } from './setup.ts'

const DEBUG = 'pods/ephemeralcontainers'
const ALL = '(object.spec.containers + object.spec.?ephemeralContainers.orValue([]))'
const IS_PLAIN = '!c.?securityContext.privileged.orValue(false)'
const UNPRIVILEGED = `${ALL}.all(c, ${IS_PLAIN})`
const HAS_LIMIT = "c.?resources.?limits.?memory.orValue('') != ''"
const IS_ADMIN = "request.userInfo.username == 'root'"
const NO_APP = "!object.spec.containers.exists(c, c.name == 'app')"
const PODS = matching({ resources: ['pods'] })
const BOTH = matching({ resources: ['pods', DEBUG] })
const rule = (more: object) => PODS.matchConstraints.resourceRules.map((r) => ({ ...r, ...more }))
const excluding = (more: object) =>
  matching({ resources: ['pods'] }, { excludeResourceRules: rule(more) })

/** A privileged one inherits the Pod's user, which is root. */
const container = (name: string, privileged: boolean) => ({
  name,
  image: 'nginx',
  securityContext: privileged ? { privileged } : { privileged, runAsUser: 1000 },
})

/** Adds a container to a Pod whose own container and first debug container are privileged. */
function debug(documents: object[], privileged: boolean) {
  const pod = (...added: JsonObject[]) => ({
    metadata: { name: 'web' },
    spec: {
      hostPID: true,
      securityContext: { runAsUser: 0 },
      containers: [container('app', true)],
      ephemeralContainers: [container('first', true), ...added],
    },
  })
  return validate(documents, {
    operation: 'UPDATE',
    subResource: 'ephemeralcontainers',
    name: 'web',
    object: pod(container('shell', privileged)),
    oldObject: pod(),
  })
}

describe('kubectl debug under a ValidatingPolicy', () => {
  // biome-ignore format: one row a line
  test.each<[string, object, 'both' | 'the plain one' | 'neither']>([
    ['names only pods', {}, 'the plain one'],
    ['names the subresource too', BOTH, 'the plain one'],
    ['matches only creations', matching({ resources: ['pods'], operations: ['CREATE'] }), 'the plain one'],
    ['matches only deletions', matching({ resources: ['pods'], operations: ['DELETE'] }), 'both'],
    ['is for another Pod', matching({ resources: ['pods'], resourceNames: ['db'] }), 'both'],
    ['excludes the subresource', excluding({ resources: [DEBUG] }), 'both'],
    ['excludes this Pod', excluding({ resourceNames: ['web'] }), 'both'],
    ['excludes another Pod', excluding({ resourceNames: ['db'] }), 'the plain one'],
    ['reads no ephemeral container', checks(`object.spec.containers.all(c, ${IS_PLAIN})`), 'both'],
    ['has two ways to pass', checks(`${UNPRIVILEGED} || ${ALL}.all(c, c.name == 'a')`), 'the plain one'],
    ['forbids debugging beside an app', checks(`${NO_APP} || !has(object.spec.ephemeralContainers)`), 'neither'],
    ['forbids privilege beside an app', checks(`${NO_APP} || object.spec.ephemeralContainers.all(c, ${IS_PLAIN})`), 'the plain one'],
    ['forbids any privilege beside an app that has it', checks(`${NO_APP} || ${UNPRIVILEGED}`), 'neither'],
    ['has that excuse in a variable', { variables: [{ name: 'ok', expression: `${NO_APP} || ${UNPRIVILEGED}` }], ...checks('variables.ok') }, 'neither'],
    ['has two ways to pass for each list', checks(`(object.spec.containers.all(c, c.name == 'a') && ${ALL}.all(c, c.name == 'a')) || ${UNPRIVILEGED}`), 'the plain one'],
    ['also checks the Pod and its creator', checks('!object.spec.hostPID', IS_ADMIN, UNPRIVILEGED), 'the plain one'],
    ['names the subresource and checks the Pod', { ...BOTH, ...checks('!object.spec.hostPID', UNPRIVILEGED) }, 'the plain one'],
    ['names the subresource and checks the user', { ...BOTH, ...checks(IS_ADMIN, UNPRIVILEGED) }, 'neither'],
    ['is only for the subresource', matching({ resources: [DEBUG], operations: ['UPDATE'] }), 'neither'],
    ['also requires probes', checks(`${ALL}.all(c, has(c.livenessProbe))`, UNPRIVILEGED), 'the plain one'],
    ['requires only limits', checks(`${ALL}.all(c, ${HAS_LIMIT})`), 'both'],
    ['lets only another image go without limits', checks(`${ALL}.all(c, c.image == 'a' || ${HAS_LIMIT})`), 'neither'],
    ['lets only sidecars be privileged', checks(`${ALL}.all(c, ${IS_PLAIN} || has(c.restartPolicy))`), 'the plain one'],
    ['requires limits in the same loop', checks(`${ALL}.all(c, ${HAS_LIMIT} && ${IS_PLAIN})`), 'the plain one'],
    ['requires both of all but sidecars', checks(`${ALL}.all(c, has(c.restartPolicy) || (${HAS_LIMIT} && ${IS_PLAIN}))`), 'the plain one'],
    ['looks for one that lacks either', checks(`!${ALL}.exists(c, !has(c.resources) || !(${IS_PLAIN}))`), 'the plain one'],
    ['requires both under a condition', checks(`cel.bind(all, ${ALL}, object.spec.hostPID ? all.all(c, ${HAS_LIMIT} && ${IS_PLAIN}) : true)`), 'the plain one'],
    ['checks the Pod in the same validation', checks(`!object.spec.hostPID && ${UNPRIVILEGED}`), 'the plain one'],
    ['forbids privilege only under hostPID', checks(`!object.spec.hostPID || ${UNPRIVILEGED}`), 'the plain one'],
    ['forbids debugging under hostPID', checks(`object.spec.ephemeralContainers.all(c, !object.spec.hostPID && ${IS_PLAIN})`), 'neither'],
    ['forbids debugging beside an app that fails the rest', checks(`(${NO_APP} || object.spec.?ephemeralContainers.orValue([]) == []) && ${UNPRIVILEGED}`), 'neither'],
    ['ignores errors and guards a field that the Pod lacks', { failurePolicy: 'Ignore', ...checks(`has(object.spec.hostname) && ${ALL}.all(c, c.name == object.spec.hostname)`) }, 'neither'],
    ['forbids a user that the Pod sets', checks(`object.spec.securityContext.runAsUser > 0 && ${ALL}.all(c, c.name != '')`), 'the plain one'],
    ['requires a user that the Pod has, whatever a container sets', checks(`object.spec.securityContext.runAsUser == 0 && ${ALL}.all(c, c.name != '')`), 'both'],
    ['also checks ports that are there', checks(`${ALL}.all(c, ${IS_PLAIN} && (!has(c.ports) || c.ports.all(p, has(p.name))))`), 'the plain one'],
    ['counts debug containers', checks('object.spec.ephemeralContainers.size() < 2'), 'neither'],
    ['looks for a sidecar', checks(`${ALL}.exists(c, c.name == 'app')`), 'both'],
    ['selects Pods by their containers', when("object.spec.containers.exists(c, c.name == 'app')"), 'the plain one'],
    ['checks the Pod only for the subresource', { ...BOTH, ...when('has(request.subResource)'), ...checks('!object.spec.hostPID', UNPRIVILEGED) }, 'neither'],
    ['checks the Pod only when one is added', { ...when('object.spec.?ephemeralContainers != oldObject.spec.?ephemeralContainers'), ...checks('!object.spec.hostPID', UNPRIVILEGED) }, 'neither'],
    ['checks the Pod when its spec changes', { ...when('object.spec != oldObject.spec'), ...checks('!object.spec.hostPID', UNPRIVILEGED) }, 'the plain one'],
    ['selects debugged Pods', { ...when('has(object.spec.ephemeralContainers)'), ...checks(IS_ADMIN) }, 'neither'],
  ])('one that %s decides on a plain and on a privileged container', async (_, spec, admitted) => {
    const policy = validatingDocument({ ...checks(UNPRIVILEGED), ...spec })
    const [plain, privileged] = [await debug([policy], false), await debug([policy], true)]
    expect([plain.allowed, privileged.allowed]).toEqual([admitted !== 'neither', admitted === 'both'])
  })

  test.each([
    ['one test', `!(${IS_PLAIN})`],
    ['a demand for limits too', `!(${HAS_LIMIT}) || !(${IS_PLAIN})`],
  ])('under a list of containers with %s, only the added one is named', async (_, isBad) => {
    const variables = [{ name: 'bad', expression: `${ALL}.filter(c, ${isBad}).map(c, c.name)` }]
    const validations = [
      { expression: 'variables.bad.size() == 0', messageExpression: "variables.bad.join(', ')" },
    ]
    const policy = validatingDocument({ variables, validations })
    expect((await debug([policy], false)).allowed).toBe(true)
    expect((await debug([policy], true)).status?.message).toBe('Policy rule failed: shell')
  })

  test('an exception sees the whole Pod', async () => {
    const exception = {
      apiVersion: 'policies.kyverno.io/v1',
      kind: 'PolicyException',
      metadata: { name: 'agents', namespace: 'shop' },
      spec: {
        policyRefs: [{ kind: 'ValidatingPolicy', name: 'rule' }],
        ...when("object.spec.containers.all(c, c.image == 'agent')"),
      },
    }
    const { allowed } = await debug([validatingDocument(checks(UNPRIVILEGED)), exception], true)
    expect(allowed).toBe(false)
  })
})

test.each([
  ['images.ephemeralContainers', ['pods', DEBUG]],
  ['images.map(name, images[name]).flatten()', ['pods', DEBUG]],
  ['images.containers', ['pods']],
])('an image policy for pods that reads %s matches %j', async (list, resources) => {
  const validationConfigurations = { required: false }
  const spec = { ...PODS, ...checks(`${list}.all(image, image != 'a')`), validationConfigurations }
  const { policies } = await load([policyDocument(spec)])
  const rules = policies[0]?.matchConstraints.resourceRules
  expect(rules?.flatMap((each) => each.resources)).toEqual(resources)
})

test('default deny for pods is asked about a debug container, whatever it reads', async () => {
  const { policies } = await load([policyDocument({ ...PODS, ...checks('true') })])
  const rules = policies[0]?.matchConstraints.resourceRules
  expect(rules?.flatMap((each) => each.resources)).toEqual(['pods', 'pods/ephemeralcontainers'])
})
