import { describe, expect, test } from 'vitest'
import { load, policyDocument, said } from '../../documents.ts'

describe('notes', () => {
  const rule = (changes: object) => ({
    validationConfigurations: { required: false },
    matchConstraints: {
      resourceRules: [
        {
          apiGroups: [''],
          apiVersions: ['v1'],
          operations: ['CREATE', 'UPDATE'],
          resources: ['pods'],
          ...changes,
        },
      ],
    },
  })
  const DEBUG =
    'pods/ephemeralcontainers is not among the resources: containers added by kubectl debug are not checked'
  const UPDATE =
    'UPDATE is not among the operations for pods: the image of a running Pod can be changed without a check'
  const OFF = { autogen: { podControllers: { controllers: [] } } }

  test.each<{ name: string; spec: object; notes: string[] }>([
    { name: 'a policy about Pods and their controllers', spec: rule({}), notes: [DEBUG] },
    { name: 'generation switched off', spec: { ...rule({}), ...OFF }, notes: [DEBUG] },
    {
      name: 'controllers that are none',
      spec: { ...rule({}), autogen: { podControllers: { controllers: ['all', 'jobs'] } } },
      notes: [
        DEBUG,
        '"all" is not a Pod controller and is ignored; supported values: daemonsets, deployments, replicasets, statefulsets, jobs, cronjobs, or a custom workload as resource.version.group, such as rollouts.v1alpha1.argoproj.io',
      ],
    },
    {
      name: 'a custom workload, whose tags nothing pins',
      spec: {
        ...rule({}),
        autogen: { podControllers: { controllers: ['rollouts.v1alpha1.argoproj.io'] } },
      },
      notes: [
        DEBUG,
        'the tags of custom workloads are not pinned, so verifyDigest denies them: write digests into their templates, or remove them from this list, so that only their Pods are pinned and verified',
      ],
    },
    {
      name: 'controllers of a policy that is not about Pods alone',
      spec: {
        ...rule({ resources: ['pods', 'pods/ephemeralcontainers', 'replicationcontrollers'] }),
        autogen: { podControllers: { controllers: ['jobs'] } },
      },
      notes: [
        'no rules are generated for Pod controllers: autogen needs a single resource rule for v1 pods and at most pods/ephemeralcontainers, without names, excluded rules or an object selector',
      ],
    },
    {
      name: 'a policy that does not deny',
      spec: { ...rule({}), ...OFF, validationActions: ['Audit'] },
      notes: [],
    },
    {
      name: 'CREATE alone',
      spec: {
        ...rule({ operations: ['CREATE'], resources: ['pods', 'pods/ephemeralcontainers'] }),
      },
      notes: [
        UPDATE,
        '"pods/ephemeralcontainers" matches no request: its requests have the operation UPDATE: add that to operations',
      ],
    },
    ...[
      ['authentication.k8s.io', 'tokenreviews'],
      ['*', 'selfsubjectaccessreviews'],
      ['authorization.k8s.io', '*'],
    ].map(([group, resource]) => ({
      name: `${resource} in ${group}, which newer clusters do not send`,
      spec: rule({ apiGroups: [group], resources: [resource] }),
      notes: [
        `"${resource}" matches no request: from Kubernetes 1.37 on, the API server does not send token and access reviews to webhooks. Remove this resource, and restrict it with RBAC`,
      ],
    })),
    {
      name: 'a custom resource with the name of a review',
      spec: rule({ apiGroups: ['shop.example'], resources: ['*'] }),
      notes: [],
    },
    {
      name: 'the containers that Kubernetes 1.38 can add to a Pod',
      spec: rule({ resources: ['pods', 'pods/ephemeralcontainers', 'pods/dynamic'] }),
      notes: [],
    },
    {
      name: 'pods/dynamic without its operation',
      spec: rule({ operations: ['CREATE'], resources: ['pods/dynamic'] }),
      notes: [
        '"pods/dynamic" matches no request: its requests have the operation UPDATE: add that to operations',
      ],
    },
    { name: 'every subresource', spec: rule({ resources: ['pods/*'] }), notes: [] },
    {
      name: 'everything',
      spec: rule({ apiGroups: ['*'], operations: ['*'], resources: ['*/*'] }),
      notes: [],
    },
    {
      name: 'every resource without subresources',
      spec: rule({ resources: ['*'] }),
      notes: [DEBUG],
    },
    {
      name: 'another resource',
      spec: rule({ apiGroups: ['apps'], resources: ['deployments'] }),
      notes: [],
    },
    {
      name: 'listed names, which are not extended',
      spec: rule({ resourceNames: ['a'] }),
      notes: [DEBUG],
    },
  ])('$name', async ({ spec, notes }) => {
    const { policies, errors, warnings } = await load([policyDocument(spec)])
    expect(errors).toEqual([])
    expect(policies.filter(({ autogen }) => autogen === undefined)).toHaveLength(1)
    expect(warnings.map(({ message }) => message).sort()).toEqual([...notes].sort())
    for (const { code } of warnings) expect(code).toBe('POLICY_NOTE')
  })

  test.each([
    [true, 'only an audit evaluates it', ['Audit']],
    [false, 'it is not loaded', undefined],
  ])(
    'a policy that is switched off at admission, with background %s, decides no request',
    async (enabled, effect, actions) => {
      const { policies, background, errors, warnings } = await load([
        policyDocument({ evaluation: { admission: { enabled: false }, background: { enabled } } }),
      ])
      expect([policies, errors, background[0]?.validationActions]).toEqual([[], [], actions])
      expect(said(warnings)).toEqual([
        {
          code: 'POLICY_NOTE',
          path: 'spec.evaluation.admission.enabled',
          message: `the policy is switched off at admission, so ${effect}`,
        },
      ])
    },
  )
})
