import { expect, test } from 'vitest'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import { loadPublicGoodSeed } from '#cli/config/trust/seed.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { keyPair, pemOf } from '#test/shared/signature/setup.ts'
import { scratch } from './simulate/scratch.ts'

const publicKey = pemOf(keyPair('P-256', 'release').publicKey)
const { ca } = await createDevCertificates({ hosts: ['localhost'] })
const { root, trustedRoot } = loadPublicGoodSeed()

/** A config in `project/` whose every path is absolute and leads to `elsewhere/`. */
function project(policies = 'elsewhere/policies') {
  const folder = scratch({
    'elsewhere/policies/signed.yaml': renderPolicy({ publicKey }),
    'elsewhere/ca.pem': ca,
    'elsewhere/bundle.pub': publicKey,
    'elsewhere/trusted_root.json': trustedRoot,
    'elsewhere/root.json': root,
    'map.yaml': 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n',
  })
  const at = (name: string) => folder.at(`elsewhere/${name}`)
  const cluster = {
    name: 'prod',
    tokens: ['a'.repeat(64)],
    api: { server: 'https://api.example.com', tokenEnv: 'TOKEN', caFile: at('ca.pem') },
    webhooks: { caFile: at('ca.pem') },
  }
  folder.write('project/countersign.yaml', [
    {
      policies: folder.at(policies),
      endpoint: 'https://localhost:8443',
      outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
      trust: [{ trustedRoot: at('trusted_root.json'), root: at('root.json') }],
      policyBundle: { url: 'https://example.com/b.json', key: { file: at('bundle.pub') } },
      clusters: [cluster],
    },
  ])
  return folder
}

const CONFIG = '--config @project/countersign.yaml'

test.each([
  [`lint ${CONFIG}`, '1 policy: no errors'],
  ['lint @project', '1 policy: no errors'],
  [`webhooks ${CONFIG} --cluster prod --token-placeholder`, 'caBundle:'],
  [`scan @map.yaml ${CONFIG}`, '1 policy'],
  [`simulate -f @map.yaml ${CONFIG}`, 'ConfigMap'],
  [`verify 127.0.0.1:1/api ${CONFIG} --attestor none`, 'has no attestor none, only project'],
  [`trust ${CONFIG} --offline --check`, 'trusted_root.json: unchanged'],
])('`%s` reads the absolute paths of a config as they are written', async (line, says) => {
  const { said } = await project().run(line)
  expect(said).toContain(says)
  expect(said).not.toMatch(/no such file/)
})

test('an absolute path that leads nowhere is named as it is written', async () => {
  const folder = project('nowhere')
  const { code, err } = await folder.run(`lint ${CONFIG}`)
  expect([code, err]).toEqual([2, expect.stringContaining(` ${folder.at('nowhere')}`)])
})

test('a test file may name its policies and resources by absolute paths', async () => {
  const folder = project()
  const results = [{ policy: 'signed-images', result: 'fail' }]
  const spec = { containers: [{ name: 'app', image: 'registry.example.com/api:1' }] }
  folder.write('pod.yaml', [{ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'web' }, spec }])
  folder.write('tests/own.yaml', [
    { policies: [folder.at('elsewhere/policies')], resources: [folder.at('pod.yaml')], results },
  ])
  const { code, said } = await folder.run('test @tests/own.yaml --offline')
  expect(code, said).toBe(0)
})
