import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { checks, matching, when } from '#test/shared/engine/validating/setup.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import { BY_NAME, createProject, exception, FORBIDS, NAMESPACES, RULE } from './project.ts'

describe('an exception that leaves its namespace', () => {
  const WIDE = exception('shop/waiver', BY_NAME)

  test.each([
    ['lint', 1],
    ['build --out @dist', 2],
    ['webhooks --cluster prod', 2],
    ['chart-values', 2],
    ['deploy --target server', 2],
    ['audit -f @bank.yaml', 2],
    ['scan @bank.yaml', 2],
    ['simulate -f @bank.yaml', 2],
  ])('stops %s, which gives both fixes', async (line, code) => {
    const said = expect.stringMatching(
      /a\.yaml:\d+.*exception shop\/waiver may apply outside.*request\.namespace == "shop".*clusterWide: \[shop\/waiver\]/,
    )
    expect(await createProject([FORBIDS, WIDE]).run(line)).toMatchObject({ code, said })
  })

  test.each([
    ['audit -f @bank.yaml --policies @next', 2],
    ['scan @bank.yaml --policies @next', 2],
    ['simulate -f @bank.yaml -f @next/a.yaml', 2],
    ['lint @next', 1],
  ])('stops %s if it is only proposed', async (line, code) => {
    const project = createProject([FORBIDS])
    project.write('next/a.yaml', [FORBIDS, WIDE])
    const said = expect.stringContaining('clusterWide: [shop/waiver]')
    expect(await project.run(line)).toMatchObject({ code, said })
  })

  test.each([
    ['has expired', { expiresAt: '2020-01-01T00:00:00Z' }, ''],
    ['is ignored', {}, 'exceptions: { namespaces: [lab] }\n'],
    [
      'is ignored, although it is listed',
      {},
      'exceptions: { namespaces: [lab], clusterWide: [shop] }\n',
    ],
  ])('is no error and exempts nothing if it %s', async (_, spec, keys) => {
    const project = createProject([FORBIDS, exception('shop/waiver', spec)], keys)
    expect(await project.listExempt()).toEqual([])
    expect((await project.run('scan @bank.yaml')).code).toBe(1)
  })

  test.each([
    ['has other conditions', BY_NAME],
    [
      'has one of the same name',
      { matchConditions: [{ name: 'in-namespace', expression: 'true' }] },
    ],
    ['has none', {}],
  ])('stays there with the pasted condition, if it %s', async (_, spec) => {
    const own = exception('shop/waiver', spec)
    const project = createProject([FORBIDS, own])
    const pasted = parse((await project.readAdvice()).pasted[0]!)
    own.spec.matchConditions = pasted.matchConditions ?? [...own.spec.matchConditions!, pasted]
    project.write('policies/a.yaml', [FORBIDS, own])
    expect(await project.listExempt()).toEqual(['shop'])
  })

  test('gets a condition that leaves out the Namespace itself, if its policy matches that', async () => {
    const policy = validatingDocument({
      ...matching({ resources: ['pods', 'namespaces'] }),
      ...checks('false'),
    })
    const own = exception('shop/waiver', when('request.namespace == "shop"'))
    const project = createProject([policy, own])
    const { said, pasted } = await project.readAdvice()
    expect(said).toContain('may also apply to the Namespace shop itself')
    own.spec.matchConditions!.push(parse(pasted[0]!))
    project.write('policies/a.yaml', [policy, own])
    expect(await project.listExempt()).toEqual(['shop'])
    project.write('itself.yaml', [
      { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'shop' } },
    ])
    expect((await project.run('scan @itself.yaml')).code).toBe(1)
  })

  test.each([
    ['no exceptions', '', /$/, '\nPASTED\n'],
    ['only maxDays', 'exceptions:\n  maxDays: 90\n', /$/, '  PASTED\n'],
    ['that list', 'exceptions:\n  clusterWide: [lab]\n', 'lab]', 'lab, PASTED]'],
  ])(
    'applies everywhere with the pasted entry, if the config has %s',
    async (_, keys, from, to) => {
      const expiresAt = new Date(Date.now() + 86_400_000).toISOString()
      const project = createProject([FORBIDS, exception('shop/waiver', { expiresAt })], keys)
      project.editConfig(from, to.replace('PASTED', (await project.readAdvice()).pasted[1]!))
      expect(await project.listExempt()).toEqual(NAMESPACES)
    },
  )
})

describe('an exception whose condition names another namespace', () => {
  const FOR_BANK = when('request.namespace == "bank"')

  test('is moved there, with the lists of the config, and wakes no other exception', async () => {
    const ignored = exception('bank/old', when('true'))
    const keys = '    exceptions: [shop/waiver]\nexceptions: { namespaces: [shop] }\n'
    const project = createProject([FORBIDS, exception('shop/waiver', FOR_BANK), ignored], keys)
    const { said, pasted } = await project.readAdvice()
    expect(said).toContain(
      'delete the exception bank/old, which the config ignores today, and then add',
    )
    expect(said).not.toContain('request.namespace == "shop"')
    const [metadata, accepted, oldKey, newKey] = pasted.slice(1) as [string, string, string, string]
    const moved = exception('shop/waiver', FOR_BANK)
    Object.assign(moved.metadata, parse(metadata))
    project.write('policies/a.yaml', [FORBIDS, moved])
    project.editConfig('[shop]', `[shop, ${accepted}]`)
    project.editConfig(oldKey, newKey)
    expect(await project.listExempt()).toEqual(['bank'])
  })

  test('is not given to a cluster that does not list it', async () => {
    const project = createProject(
      [FORBIDS, exception('shop/waiver', FOR_BANK)],
      '    exceptions: []\n',
    )
    expect((await project.readAdvice()).pasted).toEqual([
      'exceptions: { central: "shop" }',
      'namespace: "bank"',
      'exceptions: { clusterWide: [shop/waiver] }',
    ])
  })

  test('gets another name if its own is taken there', async () => {
    const both = ['shop/waiver', 'bank/waiver'].map((key) => exception(key, FOR_BANK))
    const { pasted } = await createProject([FORBIDS, ...both]).readAdvice()
    expect(pasted.slice(1, 3)).toEqual(['namespace: "bank"', 'name: waiver-2'])
  })

  test('gets another name than one that is told to move there too', async () => {
    const both = ['lab/waiver', 'shop/waiver'].map((key) => exception(key, FOR_BANK))
    const { pasted } = await createProject([FORBIDS, ...both]).readAdvice()
    expect(pasted.filter((each) => each.startsWith('name:'))).toEqual(['name: waiver-2'])
  })

  test('loses the references that would start to mean a policy of that namespace', async () => {
    const policyRefs = [RULE, { kind: 'NamespacedValidatingPolicy', name: 'own' }]
    const policies = ['shop/own', 'bank/own'].map((key) => validatingDocument({}, key))
    const own = exception('shop/waiver', { ...FOR_BANK, policyRefs })
    const { said } = await createProject([FORBIDS, ...policies, own]).readAdvice()
    expect(said).toContain('remove NamespacedValidatingPolicy "own" from its policyRefs')
  })

  test('becomes one copy for each of several', async () => {
    const spec = when('request.namespace in ["bank", "lab"]')
    const project = createProject([FORBIDS, exception('shop/waiver', spec)])
    const pasted = (await project.readAdvice()).pasted.slice(1).map((text) => parse(text))
    const copies = [0, 2].map((at) =>
      exception(`${pasted[at].namespace}/waiver`, {
        matchConditions: [...spec.matchConditions, pasted[at + 1]],
      }),
    )
    project.write('policies/a.yaml', [FORBIDS, ...copies])
    expect(await project.listExempt()).toEqual(['bank', 'lab'])
  })
})

describe('the central namespace', () => {
  const CENTRAL = 'exceptions: { central: governance }\n'
  const FOR_TWO = when('request.namespace in ["bank", "lab"]')

  test.each([
    ['no exceptions', '', 'PASTED\n'],
    ['other keys there', 'exceptions:\n  crossNamespace: false\n', '  PASTED\n'],
  ])('is the first advice, which works if the config has %s', async (_, keys, added) => {
    const project = createProject([FORBIDS, exception('governance/waiver', FOR_TWO)], keys)
    project.editConfig(/$/, added.replace('PASTED', (await project.readAdvice()).pasted[0]!))
    expect(await project.listExempt()).toEqual(['bank', 'lab'])
  })

  test('is advised for only one namespace, the one with the most such exceptions', async () => {
    const all = ['a/waiver', 'b/waiver', 'b/other'].map((key) => exception(key, FOR_TWO))
    const { pasted } = await createProject([FORBIDS, ...all]).readAdvice()
    const advised = new Set(pasted.filter((each) => each.includes('central')))
    expect([...advised]).toEqual(['exceptions: { central: "b" }'])
  })

  test.each([
    ['the exception names it too', [exception('bank/waiver', FOR_TWO)], ''],
    [
      'more such exceptions are listed in another',
      ['shop/waiver', 'governance/a', 'governance/b'].map((key) => exception(key, FOR_TWO)),
      'exceptions: { clusterWide: [governance/a, governance/b] }\n',
    ],
  ])("is not advised for a team's namespace if %s", async (_, exceptions, keys) => {
    const { said } = await createProject([FORBIDS, ...exceptions], keys).readAdvice()
    expect(said).toContain('but applies in the namespaces bank, lab')
    expect(said).not.toContain('central')
  })

  test("takes a team's exception for other namespaces, under a free name that the cluster lists", async () => {
    const there = exception('governance/waiver', when('request.namespace == "other"'))
    const own = exception('shop/waiver', FOR_TWO)
    const project = createProject(
      [FORBIDS, there, own],
      `    exceptions: [shop/waiver]\n${CENTRAL}`,
    )
    const [namespace, name, oldKey, newKey] = (await project.readAdvice()).pasted
    Object.assign(own.metadata, parse(namespace!), parse(name!))
    project.write('policies/a.yaml', [FORBIDS, there, own])
    project.editConfig(oldKey!, newKey!)
    expect(await project.listExempt()).toEqual(['bank', 'lab'])
  })

  test('gives an exception without a limit a condition, which is refused until it is filled in', async () => {
    const own = exception('governance/waiver', BY_NAME)
    const project = createProject([FORBIDS, own], CENTRAL)
    const [pasted] = (await project.readAdvice()).pasted
    const limit = (namespace: string) => {
      const added = parse(pasted!.replace('NAMESPACE', namespace))
      const spec = { matchConditions: [...BY_NAME.matchConditions, added] }
      project.write('policies/a.yaml', [FORBIDS, exception('governance/waiver', spec)])
    }
    limit('NAMESPACE')
    expect((await project.run('lint')).code).toBe(1)
    limit('bank')
    expect(await project.listExempt()).toEqual(['bank'])
  })

  test('gets a condition that leaves out the Namespaces themselves, if the policy matches those', async () => {
    const policy = validatingDocument({
      ...matching({ resources: ['pods', 'namespaces'] }),
      ...checks('false'),
    })
    const own = exception('governance/waiver', structuredClone(FOR_TWO))
    const project = createProject([policy, own], CENTRAL)
    own.spec.matchConditions!.push(parse((await project.readAdvice()).pasted[0]!))
    project.write('policies/a.yaml', [policy, own])
    expect(await project.listExempt()).toEqual(['bank', 'lab'])
  })

  test.each(['simulate --offline -f', 'audit -f'])(
    'counts for %s as it does for scan',
    async (line) => {
      const project = createProject([FORBIDS, exception('governance/waiver', FOR_TWO)], CENTRAL)
      const codes = []
      for (const each of NAMESPACES) codes.push((await project.run(`${line} @${each}.yaml`)).code)
      expect(codes).toEqual([1, 0, 0])
    },
  )

  test('gives nothing to a cluster that does not list its exception', async () => {
    const documents = [FORBIDS, exception('governance/waiver', FOR_TWO)]
    expect(await createProject(documents, `    exceptions: []\n${CENTRAL}`).listExempt()).toEqual(
      [],
    )
  })
})

test.each([
  ['beside the manifests', 'beside.yaml', true],
  ['in the project', 'policies/b.yaml', false],
])('scan says whether a cluster gets an exception %s', async (_, file, isNoted) => {
  const project = createProject([FORBIDS])
  project.write(file, [exception('shop/waiver', when('request.namespace == "shop"'))])
  const { code, said } = await project.run(`scan @shop.yaml @${file}`)
  expect([code, /but\s+not\s+in\s+a\s+cluster/.test(said)]).toEqual([0, isNoted])
})
