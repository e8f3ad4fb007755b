import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { pod, type Workload, workload } from '#test/cluster/parts/objects.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { signedProject } from './simulate/signed-project.ts'

const KINDS: Workload[] = [
  'Pod',
  'ReplicationController',
  'Deployment',
  'ReplicaSet',
  'StatefulSet',
  'DaemonSet',
  'Job',
  'CronJob',
]
const UNSIGNED = ADMISSION_SAYS.notSignedBy(ADMISSION_SAYS.projectKey)

describe('the policy of init, set to Deny', () => {
  test.each(KINDS)('has simulate refuse an unsigned %s itself', async (kind) => {
    const { write, run, registry } = await signedProject()
    const simulate = (tag: string) => {
      write('object', [workload(kind, `${registry.host}/web:${tag}`)])
      return run('simulate -f @object --config @config --cluster prod --no-controllers')
    }
    expect(await simulate('signed')).toMatchObject({ code: 0 })
    expect(await simulate('unsigned')).toMatchObject({
      code: 1,
      said: expect.stringContaining(UNSIGNED),
    })
  })

  test.each(['simulate -f', 'scan --verify-images'])(
    'has `%s` refuse an unsigned image volume',
    async (command) => {
      const { write, run, registry } = await signedProject()
      const signed = `${registry.host}/web:signed`
      const judge = (reference: string) => {
        write('pod.yaml', [pod(signed, {}, { volumes: [{ name: 'data', image: { reference } }] })])
        return run(`${command} @pod.yaml --config @config --cluster prod --kubernetes 1.35`)
      }
      const admitted = await judge(signed)
      expect(admitted.code, admitted.said).toBe(0)
      const refused = await judge(`${registry.host}/web:unsigned`)
      expect(refused).toMatchObject({ code: 1, said: expect.stringContaining(UNSIGNED) })
    },
  )

  test('names an unsigned image once, however often a Pod uses it', async () => {
    const { write, run, registry } = await signedProject()
    const image = `${registry.host}/web:unsigned`
    write('object', [pod(image, {}, { initContainers: [{ name: 'init', image }] })])
    const { out } = await run('simulate -f @object --config @config --cluster prod -o json')
    expect(out).toContain(UNSIGNED)
    expect(out).not.toContain(`, ${image}`)
  })

  test('has verify evaluate its validation', async () => {
    const { run, registry, write, read } = await signedProject()
    const verify = () => run(`verify ${registry.host}/web:signed --config @config`)
    expect(await verify()).toMatchObject({ code: 0, err: expect.not.stringContaining('evaluated') })
    write('policies/signed.yaml', read('policies/signed.yaml').replace(') == 0)', ') < 2)'))
    expect(await verify()).toMatchObject({ code: 1, said: expect.stringContaining(UNSIGNED) })
  })

  test('passes lint --strict', async () => {
    const { run } = await signedProject()
    expect(await run('lint @policies --strict')).toMatchObject({ code: 0 })
  })

  test('cannot serve image reviews, and a policy that does gets no warning about volumes', async () => {
    const { run, write, read } = await signedProject()
    const { spec, ...starter } = parse(read('policies/signed.yaml'))
    const { images, matchConditions, ...reviewed } = spec
    write('policies/reviewed.yaml', [
      { ...starter, metadata: { name: 'reviewed' }, spec: reviewed },
    ])
    const config = parse(read('config'))
    const lint = async (imageReview?: unknown) => {
      const clusters = [{ ...config.clusters[0], policies: undefined, imageReview }]
      write('config', JSON.stringify({ ...config, clusters }))
      return (await run('lint --config @config')).said
    }
    expect(await lint()).toContain('no errors, 0 warnings')
    expect(await lint({ policies: ['reviewed'] })).toContain('no errors, 0 warnings')
    expect(await lint(true)).toMatch(
      /signed-images .* needs object\.spec\.volumes .* not part of an ImageReview/,
    )
    const validations = [{ expression: 'images.?imageVolumes.orValue([]).size() == 0' }]
    write('policies/reviewed.yaml', [
      { ...starter, metadata: { name: 'reviewed' }, spec: { ...reviewed, validations } },
    ])
    expect(await lint({ policies: ['reviewed'] })).toMatch(
      /needs images\.imageVolumes .* not part of an ImageReview/,
    )
  })
})
