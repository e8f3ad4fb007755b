import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import type { ScanReport } from '#shared/tools/scan/report.ts'
import { imagePolicy, signedProject } from '#test/cli/commands/simulate/signed-project.ts'
import { manifest, TEMPLATE, workload } from '#test/shared/tools/apiserver/input/manifests.ts'
import { policy, validatingPolicy } from '#test/shared/tools/scan/scanned.ts'

const POLICY = 'policies/signed.yaml'

async function project() {
  const made = await signedProject()
  const specOf = (...tags: string[]) => ({
    containers: tags.map((tag, at) => ({
      name: `c${at}`,
      image: `${made.registry.host}/web:${tag}`,
    })),
  })
  const pod = (name: string, ...tags: string[]) =>
    manifest('v1', 'Pod', name, { spec: specOf(...tags) })
  made.write('absent', [pod('absent', 'absent')])
  made.write('pinned', [pod('pinned', `signed@${made.digest}`)])
  made.write('mixed', [pod('mixed', 'signed', 'unsigned')])
  made.write('deployment', [
    workload('Deployment', { template: { ...TEMPLATE, spec: specOf('unsigned') } }),
  ])
  made.registry.requests.length = 0
  return {
    ...made,
    pod,
    change(spec: object) {
      const written = parse(made.read(POLICY))
      made.write(POLICY, [{ ...written, spec: { ...written.spec, ...spec } }])
    },
    async scan(line: string) {
      const ran = await made.run(`scan ${line} --config @config -o json`)
      const report: ScanReport = JSON.parse(ran.out || ran.err)
      return { ...report, verdicts: report.objects.map(({ verdict }) => verdict).join(' ') }
    },
  }
}

const exception = (spec: object) => ({
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name: 'e', namespace: 'default' },
  spec: {
    policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'signed-images' }],
    matchConditions: [{ name: 'own', expression: "request.namespace == 'default'" }],
    ...spec,
  },
})
const OBJECTS = ['@signed', '@pinned', '@unsigned', '@mixed', '@deployment', '@absent']

describe('scan and simulate agree', () => {
  test.each([
    { name: 'on signatures', verdicts: 'pass pass fail fail fail fail' },
    { name: 'in audit mode', flags: '--cluster trial', verdicts: 'pass pass warn warn warn warn' },
    { name: 'in kube-system', flags: '-n kube-system', verdicts: 'skip skip skip skip skip skip' },
    {
      name: 'without mutateDigest',
      spec: { validationConfigurations: { mutateDigest: false } },
      verdicts: 'fail pass fail fail fail fail',
    },
    {
      name: 'on required',
      spec: { validations: [{ expression: 'true' }] },
      verdicts: 'fail fail fail fail fail fail',
    },
    {
      name: 'on an exempt tag',
      exempt: { images: ['*/web:unsigned'] },
      verdicts: 'pass pass skip pass skip fail',
    },
  ])(
    '$name, and an offline scan contradicts neither',
    async ({ flags = '', spec = {}, exempt, verdicts }) => {
      const { scan, simulate, change, write } = await project()
      change(spec)
      if (exempt) write('policies/exception.yaml', [exception(exempt)])
      expect(await scan(`${OBJECTS.join(' ')} --verify-images ${flags}`)).toMatchObject({
        verdicts,
        faults: [],
      })
      const offline = await scan(`${OBJECTS.join(' ')} ${flags}`)
      for (const [at, verdict] of verdicts.split(' ').entries()) {
        const { code } = await simulate(`-f ${OBJECTS[at]} --config @config ${flags}`)
        expect(code, OBJECTS[at]).toBe(verdict === 'fail' ? 1 : 0)
        expect([verdict, 'unknown']).toContain(offline.objects[at]?.verdict)
      }
    },
  )
})

describe('registries', () => {
  test('none is asked without --verify-images', async () => {
    const { scan, registry } = await project()
    expect(await scan('@signed @pinned')).toMatchObject({
      verdicts: 'unknown unknown',
      exitCode: 2,
    })
    expect(registry.requests).toEqual([])
  })

  test('only the second look repeats a question, and the unsigned image is named', async () => {
    const { scan, registry, write, pod } = await project()
    write(
      'many',
      Array.from({ length: 40 }, (_, at) => pod(`p${at}`, 'signed', 'unsigned')),
    )
    const { objects } = await scan('@many --verify-images')
    expect(objects.at(-1)?.findings).toMatchObject([
      {
        message: expect.stringContaining('(attestor '),
        fields: [{ path: ['spec', 'containers', 1, 'image'] }],
      },
    ])
    const urls = registry.requests.map(({ url }) => url)
    const repeated = urls.filter((url, at) => urls.indexOf(url) !== at)
    expect(repeated.sort()).toEqual([
      expect.stringMatching(/manifests\/sha256-\w+\.sig$/),
      expect.stringContaining('/referrers/'),
    ])
  })

  test.each([
    ['a tag', 'absent', {}, 'validationConfigurations.verifyDigest'],
    ['a tag that needs no digest', 'absent', { verifyDigest: false }, 'validations[0]'],
    ['a digest', `absent@sha256:${'a'.repeat(64)}`, {}, 'validations[0]'],
  ])('%s that does not exist is one failure', async (_, tag, validationConfigurations, check) => {
    const { scan, change, read, write, pod } = await project()
    const [signature] = parse(read(POLICY)).spec.validations
    const other = { expression: 'has(object.metadata.labels)' }
    change({ validationConfigurations, validations: [signature, signature, other] })
    write('gone', [pod('gone', tag)])
    const { objects } = await scan('@gone --verify-images')
    expect(objects[0]?.findings.map((each) => [each.verdict, each.check]).sort()).toEqual([
      ['fail', check],
      ['fail', 'validations[2]'],
    ])
  })

  test.each([
    ['is down', { kind: 'down' }, /./],
    ['refuses', { kind: 'status', status: 403 }, /./],
    ['fails on signatures alone', { kind: 'status', status: 500 }, /\.sig$/],
  ] as const)('one that %s is unknown, also under Ignore', async (_, error, on) => {
    const { scan, registry, change } = await project()
    change({ failurePolicy: 'Ignore' })
    registry.failures.add(error, { on })
    expect((await scan('@signed @pinned @unsigned --verify-images')).verdicts).toBe(
      'unknown unknown unknown',
    )
  })

  test('a recording decides what it holds, and leaves the rest unknown', async () => {
    const { scan, run, registry, write, read } = await project()
    write('mixed.yaml', read('mixed'))
    const results = [
      {
        policy: 'signed-images',
        isImageValidatingPolicy: true,
        kind: 'Pod',
        resources: ['mixed'],
        result: 'fail',
      },
    ]
    write('kyverno-test.yaml', [
      manifest('cli.kyverno.io/v1alpha1', 'Test', 't', {
        policies: [POLICY],
        resources: ['mixed.yaml'],
        results,
      }),
    ])
    expect(
      await run('test @kyverno-test.yaml --config @config --pin --record @images'),
    ).toMatchObject({ code: 0 })
    write('other', read('signed').replace('/web:', '/other:'))
    registry.requests.length = 0
    const { verdicts, objects } = await scan('@signed @unsigned @absent @other --registry @images')
    expect(verdicts).toBe('pass fail unknown unknown')
    expect(objects[2]?.findings[0]?.message).toContain('is not recorded')
    expect(registry.requests).toEqual([])
  })

  test('other policies see the digest that mutate adds', async () => {
    const { scan, write, digest } = await project()
    write('vap', [policy('digest', `object.spec.containers[0].image.endsWith('${digest}')`)])
    expect((await scan('@signed -p @vap --verify-images')).verdicts).toBe('pass')
  })
})

describe("a project's policies", () => {
  test('the cluster gets those it lists, and those that are given', async () => {
    const { scan, write, read } = await project()
    write('policies/unlisted.yaml', [imagePolicy('unlisted', 'false')])
    write('given', [imagePolicy('given', 'true'), imagePolicy('unlisted', 'false')])
    write('copy', read(POLICY))
    const { policies, faults: errors } = await scan('@signed @given @copy')
    expect(policies.map(({ name }) => name).sort()).toEqual(['given', 'signed-images'])
    expect(errors).toEqual([])
  })

  test.each([
    ['a namesake that differs', 'rival', 'signed-images', 'neither applies'],
    ['a listed policy that is missing', POLICY, 'renamed', 'lists policy signed-images'],
  ])('%s is an error', async (_, file, name, message) => {
    const { scan, write } = await project()
    write(file, [imagePolicy(name, 'true')])
    const { faults: errors, exitCode } = await scan(`@signed @${file}`)
    expect([exitCode, errors[0]?.message]).toEqual([2, expect.stringContaining(message)])
  })
})

describe('ValidatingPolicies of a project', () => {
  const PINNED = validatingPolicy('pinned', "object.spec.containers.all(c, c.image.contains('@'))")
  const THEIRS = { apiVersion: 'kyverno.io/v1', kind: 'ClusterPolicy', metadata: { name: 'old' } }

  test('see the digests that mutate adds, unless the cluster does not list them', async () => {
    const { scan, write } = await project()
    write('policies/pinned.yaml', [PINNED])
    write('given.yaml', [{ ...PINNED, metadata: { name: 'given' } }])
    const { objects } = await scan('@signed --verify-images --policies @given.yaml')
    expect(objects[0]?.passed).toEqual(['signed-images', 'given'])
  })

  test('are evaluated under ignoreOtherKinds, which only names the other kinds', async () => {
    const { scan, read, write } = await project()
    const config = { ...parse(read('config')), ignoreOtherKinds: true }
    write('config', [config])
    write('policies/more.yaml', [PINNED, THEIRS])
    write('given.yaml', [validatingPolicy('given', 'true')])
    const line = '@pinned --verify-images --cluster trial --policies @given.yaml'
    const { exitCode, objects, notices } = await scan(line)
    expect([exitCode, objects[0]?.passed]).toEqual([0, ['signed-images', 'pinned', 'given']])
    expect(notices.filter(({ type }) => type === 'unsupported-policy')).toMatchObject([
      { message: expect.stringContaining('ClusterPolicy old is not evaluated') },
    ])
  })
})
