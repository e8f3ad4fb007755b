import { describe, expect, test } from 'vitest'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import {
  type Account,
  DOMAIN,
  deploy,
  describeResource,
  FUNCTION,
  KEY,
  NAME,
  taint,
  toAddress,
  URL,
} from './resume-setup.ts'

describe('a deployment with Terraform after one that has failed', () => {
  test.each([URL, DOMAIN, 'aws_kms_key.this', 'aws_kms_alias.this'])(
    'untaints a half-made %s, and says so',
    async (resource) => {
      const { changes, err } = await deploy({ resources: [taint(resource)] })
      expect(changes).toEqual([`untaint ${toAddress(resource)}`])
      expect(err).toContain(`note: untainted ${toAddress(resource)}`)
    },
  )

  test('only prints the command for a tainted URL that was complete', async () => {
    const resources = [taint(URL), describeResource('aws_lambda_permission.url')]
    const { changes, err } = await deploy({ resources })
    expect(changes).toEqual([])
    expect(err).toContain(`To keep it, run \`tofu untaint '${toAddress(URL)}'\``)
  })

  const LOST_URL = { resources: [FUNCTION], answers: { url: {} }, created: [toAddress(URL)] }

  testVariants<[string, Account, string[]]>(
    [
      [
        "leaves a key of the user's own",
        { resources: [taint('aws_kms_key.this', 'module.a')] },
        [],
      ],
      ['leaves what the tool can replace', { resources: [taint('aws_lambda_alias.live')] }, []],
      ['imports a URL that the state lacks', LOST_URL, [`import ${toAddress(URL)} ${NAME}/live`]],
      [
        'does not import an alias that clusters may call',
        {
          resources: [FUNCTION, describeResource(URL)],
          answers: { live: {} },
          created: [toAddress('aws_lambda_alias.live')],
        },
        [],
      ],
      ['does not import a URL that the user has given up', { ...LOST_URL, created: [] }, []],
      ['does not import a URL that Lambda lacks', { ...LOST_URL, answers: {} }, []],
      [
        'imports only the permission that Lambda has',
        {
          resources: [FUNCTION],
          answers: { policy: { Policy: '{"Statement":[{"Sid":"url"}]}' } },
          created: ['url', 'invoke_by_url'].map((each) =>
            toAddress(`aws_lambda_permission.${each}`),
          ),
        },
        [`import ${toAddress('aws_lambda_permission.url')} ${NAME}:live/url`],
      ],
      [
        "imports the alias of the state's key",
        {
          resources: [KEY],
          answers: { ListAliases: { Aliases: [{ AliasName: 'alias/seal' }] } },
          created: [toAddress('aws_kms_alias.this')],
        },
        [`import ${toAddress('aws_kms_alias.this')} alias/seal`],
      ],
    ],
    oneIn(3),
  )('%s', async (_, account, expected) => {
    expect((await deploy(account)).changes).toEqual(expected)
  })

  testVariants<[string, Partial<Account>]>(
    [
      ['Lambda does not say', { answers: {}, status: 403 }],
      ['the plan fails', { failing: 'plan' }],
    ],
    oneIn(3),
  )('says what to import if %s', async (_, account) => {
    const { err } = await deploy({ ...LOST_URL, ...account })
    expect(err).toContain(`\`to = ${toAddress(URL)}\` and \`id = "${NAME}/live"\``)
  })
})
