import { afterAll, describe, expect, it } from 'vitest'
import { createEksToken } from '#functions/adapters/aws/eks.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { succeeded, Workspace } from '#test/cluster/parts/workspace.ts'

const workspace = new Workspace()
afterAll(() => workspace.close())

function decode(token: string) {
  const [, encoded = ''] = /^k8s-aws-v1\.([\w-]+)$/.exec(token) ?? []
  const { origin, pathname, searchParams } = new URL(Buffer.from(encoded, 'base64url').toString())
  return { origin, pathname, query: Object.fromEntries(searchParams) }
}

const KEYS = { AWS_ACCESS_KEY_ID: 'AKIDEXAMPLE', AWS_SECRET_ACCESS_KEY: 'example/+' }

describe.skipIf(isMissing('aws'))('the token for EKS', () => {
  it.each([
    ['keys', 'eu-central-1', KEYS],
    ["a role's session", 'us-east-1', { ...KEYS, AWS_SESSION_TOKEN: 'a+b/c==' }],
    ['keys in China', 'cn-north-1', KEYS],
  ])('is that of `aws eks get-token` at the same time, with %s', async (_name, region, env) => {
    // The command only signs, and calls nobody.
    const args = `eks get-token --cluster-name Prod_eu --region ${region}`.split(' ')
    const { stdout } = succeeded(await workspace.run('aws', args, { env }))
    const theirs = decode(JSON.parse(stdout).status.token)
    const time = theirs.query['X-Amz-Date']?.replace(/(....)(..)(..T..)(..)/, '$1-$2-$3:$4:')
    const ours = await createEksToken(
      { cluster: 'Prod_eu', region },
      { env },
      Date.parse(time ?? ''),
    )
    expect(decode(ours)).toEqual(theirs)
  })
})
