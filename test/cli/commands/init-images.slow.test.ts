import { execFileSync } from 'node:child_process'
import { parseEnv } from 'node:util'
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { describeRequirements } from '#cli/common/build/requirements/describe.ts'
import { checkTarget } from '#cli/common/build/targets/check.ts'
import { countersign } from '../harness.ts'
import { init } from './init-images-setup.ts'

const ECR = '111122223333.dkr.ecr.eu-west-1.amazonaws.com'
const CHINA = '111122223333.dkr.ecr.cn-north-1.amazonaws.com.cn'
const PRIVATE = [ECR, 'europe-docker.pkg.dev', 'shop.azurecr.io', 'ghcr.io']

describe('init --images', () => {
  test.each([
    [[`${ECR}/shop/*`, `${ECR}/base:*`], { credentials: [{ provider: 'amazon', hosts: [ECR] }] }],
    [['ghcr.io:443/shop/*'], { credentials: [{ provider: 'github', hosts: ['ghcr.io'] }] }],
    [['eu.gcr.io/shop/*'], { credentials: [{ provider: 'google', hosts: ['eu.gcr.io'] }] }],
    [['shop.azurecr.io/*'], { credentials: [{ provider: 'azure', hosts: ['shop.azurecr.io'] }] }],
    [['10.0.0.7:5000/*', 'harbor.internal/a/*'], { allow: ['10.0.0.7:5000', 'harbor.internal'] }],
    [['registry.shop.dev:5000/*', 'public.ecr.aws/shop/*'], undefined],
    [['shop/*', 'nginx:*', 'docker.io/library/redis:7-RC1'], undefined],
    [['*.azurecr.io/*', '{a,b}.shop.dev/*', '*'], undefined],
  ])('%j sets the globs and the registries', async (globs, registries) => {
    const { code, err, read, file } = await init('terraform', ...globs)
    expect(code, err).toBe(0)
    const { spec } = parse(await read('policies/signed-images.yaml'))
    expect(spec.matchImageReferences).toEqual(globs.map((glob) => ({ glob })))
    const written = parse(await read('countersign.yaml')).registries
    if (registries === undefined) expect(written).toBeUndefined()
    else expect(written).toMatchObject(registries)
    expect((await countersign(['lint', '--strict', '--config', file])).code).toBe(0)
  })

  test.each([
    ['aws', ECR, 'eu-west-1'],
    ['terraform', CHINA, 'cn-north-1'],
  ] as const)('lets the roles of %s read %s, from its region', async (target, host, region) => {
    const { load, file } = await init(target, `${host}/shop/*`)
    const deployment = await load()
    await checkTarget(target, { deployment, whole: deployment.config }, file)
    const requirements = describeRequirements(deployment)
    expect(requirements.region).toBe(region)
    expect(requirements.functions.mutate?.permissions).toContainEqual(
      expect.objectContaining({
        purpose: 'registry-read',
        resources: [expect.stringContaining(`:ecr:${region}:111122223333:repository/`)],
      }),
    )
  })

  test.each([
    ['terraform', 'eu-central-2', [], true],
    ['aws', 'eu-south-2', [], true],
    ['aws', 'eu-west-1', [], false],
    ['aws', 'eu-south-2', ['--region=eu-west-1'], false],
    [
      'aws',
      'eu-south-2',
      [
        '--endpoint=https://a.shop.dev',
        '--certificate-arn=arn:aws:acm:eu-south-2:111122223333:certificate/a',
      ],
      false,
    ],
    ['cloudflare', 'eu-south-2', [], false],
  ])(
    'for %s and ECR in %s with %j, a warning of no Function URLs is %s',
    async (target, region, flags, isWarned) => {
      const { code, err } = await init(
        target,
        `111122223333.dkr.ecr.${region}.amazonaws.com/*`,
        ...flags,
      )
      expect([code, err.includes(`no Function URLs in ${region}`)]).toEqual([0, isWarned])
    },
  )

  test.each(PRIVATE)('on AWS, %s needs no variable that the steps do not store', async (host) => {
    const { load, file, read } = await init('terraform', `${host}/shop/*`)
    const deployment = await load()
    await checkTarget('terraform', { deployment, whole: deployment.config }, file)
    expect(describeRequirements(deployment).functions.mutate?.variables).toEqual([])
    const created = (await read('COUNTERSIGN.md')).match(/(?<=create-secret .* --name )\S+/g) ?? []
    expect(created.sort()).toEqual(
      (deployment.config.secrets?.variables ?? []).map(({ id }) => id).sort(),
    )
  })

  test.each(PRIVATE)('for a Worker, the steps save every variable that %s needs', async (host) => {
    const { load, read, out, folder } = await init('cloudflare', `${host}/shop/*`)
    const script = out.match(/(?<=^ {4})printf .*/gm)!.join('\n')
    const value = '{\n  "key": "a\\nb # $c"\n}'
    const env = Object.fromEntries(script.match(/(?<=\$\{)\w+/g)!.map((name) => [name, value]))
    execFileSync('/bin/sh', ['-ec', script], { cwd: folder, env })
    const { variables, permissions } = describeRequirements(await load()).functions.mutate!
    const aws = permissions.length === 0 ? [] : ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY']
    expect(parseEnv(await read('secrets.env'))).toEqual({
      ...Object.fromEntries([...variables, ...aws].map((name) => [name, value])),
      COUNTERSIGN_SEAL: expect.any(String),
    })
  })

  test.each([
    ['terraform', [], 'provider: amazon'],
    ['aws', ['shop/*'], 'without a login from docker.io'],
    ['aws', ['*.azurecr.io/*'], "without a login from the registries of '*.azurecr.io/*'"],
    ['aws', ['10.0.0.7/*'], 'need a network route to it, such as a VPC'],
    ['cloudflare', ['10.0.0.7/*'], 'A Worker reaches only public addresses'],
    ['server', [`${ECR}/*`], 'Give Countersign an AWS role'],
  ])('for %s and %j says what is left to the user', async (target, globs, note) => {
    const { out, read } = await init(target, ...globs)
    expect(out).toContain(note)
    expect(await read('COUNTERSIGN.md')).toContain(note)
  })
})
