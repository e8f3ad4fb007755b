import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { type SecretService, startSecrets } from '#test/fakes/secrets.ts'
import { countersign } from '../harness.ts'
import { CONFIG, deploy, folder, useDoctorProject } from './doctor-setup.ts'

export let aws: SecretService

/** Each test file calls this once. It gives each test a project and a secret service. */
export function useStoredSecrets(): void {
  useDoctorProject()
  beforeEach(async () => {
    aws = await startSecrets()
  })
  afterEach(() => aws.close())
}

export const at = (name: string) => path.join(folder, name)
export const run = (...args: string[]) =>
  countersign([...args, '--config', at('countersign.yaml')], {
    env: { ...aws.env, DOCKER_CONFIG: folder },
  })

export const TWO_CLUSTERS = `${CONFIG}  - name: lab
    tokens: ["${'a'.repeat(64)}"]
    api: { server: "https://lab.shop.test", tokenEnv: LAB }
secrets:
  variables:
    SEAL: { secretsManager: seal }
    LAB: { parameter: lab }
`

export function testDoctor(
  rows: [string, string | undefined, string | undefined, string, string][],
): void {
  test.each(rows)(
    "doctor says that its cluster's secret %s",
    async (_, value, type, status, found) => {
      const endpoint = await deploy()
      await writeFile(at('countersign.yaml'), TWO_CLUSTERS)
      if (value !== undefined) aws.values.set('seal', value)
      if (type !== undefined) aws.failure = { status: 400, type }
      const { out, code } = await run(
        ...[
          'doctor',
          '--cluster',
          'prod',
          '--token-file',
          at('token'),
          '--ca-bundle',
          at('ca.pem'),
        ],
        ...['--endpoint', endpoint, '--calls', '1', '--output', 'json'],
      )
      expect(JSON.parse(out).checks[0]).toMatchObject({
        check: 'secrets',
        status,
        found: expect.stringContaining(found),
      })
      expect([code, aws.reads]).toEqual([status === 'fail' ? 1 : 0, ['seal']])
      expect(out).not.toContain(value ?? 's3cr3t')
    },
  )
}
