import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { getAmazonCredentials } from '#functions/adapters/registry-credentials/amazon.ts'
import {
  type CloudProvider,
  findEcrApi,
  isHostOf,
} from '#functions/adapters/registry-credentials/hosts.ts'
import { scale } from '#test/runner/random.ts'

const PROVIDERS: CloudProvider[] = ['amazon', 'azure', 'google', 'github']
const HOSTS = [
  '111122223333.dkr.ecr.eu-central-1.amazonaws.com',
  '111122223333.dkr.ecr-fips.us-east-1.amazonaws.com',
  '111122223333.dkr.ecr.cn-northwest-1.amazonaws.com.cn',
  '111122223333.dkr-ecr.eu-central-1.on.aws',
  '111122223333.dkr.ecr.eusc-de-east-1.amazonaws.eu',
  'public.ecr.aws',
  'ecr-public.aws.com',
  'europe-docker.pkg.dev',
  'docker.me-central2.rep.pkg.dev',
  'eu.gcr.io',
  'shop.azurecr.io',
  'shop.westeurope.geo.azurecr.io',
  'ghcr.io',
]

const text = fc.string({ unit: fc.constantFrom(...'a0-._:/@#?*%[]\n\0 é'), minLength: 1 })

describe('the host of a registry', () => {
  test.each(HOSTS)('%s is of one provider', (host) => {
    expect(PROVIDERS.filter((provider) => isHostOf(provider, host))).toHaveLength(1)
  })

  test('is of no provider with anything behind it, or before it and a dot', async () => {
    await fc.assert(
      fc.property(fc.constantFrom(...HOSTS), text, (host, more) => {
        for (const other of [`${host}${more}`, `${more}.${host}`, `${more}@${host}`]) {
          expect(PROVIDERS.filter((provider) => isHostOf(provider, other))).toEqual([])
        }
      }),
      { numRuns: scale(1000) },
    )
  })

  test('is never taken for another that a URL makes of it', async () => {
    const label = fc.stringMatching(/^[a-z0-9.:@/-]{1,12}$/)
    const host = fc.oneof(
      fc.tuple(label, fc.constantFrom('azurecr.io', 'gcr.io', 'docker.pkg.dev', 'ecr.aws')),
      fc.tuple(label, fc.constantFrom('amazonaws.com', 'amazonaws.com.cn')),
    )
    await fc.assert(
      fc.property(host, fc.constantFrom('.', '-', ''), ([before, name], between) => {
        const whole = `${before}${between}${name}`
        if (!PROVIDERS.some((provider) => isHostOf(provider, whole))) return
        expect(new URL(`https://${whole}/`).host).toBe(whole)
      }),
      { numRuns: scale(3000, 500) },
    )
  })

  test.each([
    ['dkr.ecr.eu-central-1.amazonaws.com', 'api.ecr.eu-central-1.amazonaws.com'],
    ['dkr.ecr-fips.us-gov-west-1.amazonaws.com', 'api.ecr-fips.us-gov-west-1.amazonaws.com'],
    ['dkr-ecr.us-west-2.on.aws', 'ecr.us-west-2.api.aws'],
    ['dkr-ecr-fips.us-gov-east-1.on.aws', 'ecr-fips.us-gov-east-1.api.aws'],
    ['dkr.ecr.cn-north-1.amazonaws.com.cn', 'api.ecr.cn-north-1.amazonaws.com.cn'],
    [
      'dkr-ecr.cn-north-1.on.amazonwebservices.com.cn',
      'ecr.cn-north-1.api.amazonwebservices.com.cn',
    ],
    [
      'dkr.ecr.cn-north-1.on.amazonwebservices.com.cn',
      'ecr.cn-north-1.api.amazonwebservices.com.cn',
    ],
    ['dkr.ecr.eusc-de-east-1.amazonaws.eu', 'api.ecr.eusc-de-east-1.amazonaws.eu'],
    ['dkr-ecr.eusc-de-east-1.amazonwebservices.eu', 'ecr.eusc-de-east-1.api.amazonwebservices.eu'],
    [
      'dkr-ecr.eusc-de-east-1.on.amazonwebservices.eu',
      'ecr.eusc-de-east-1.api.amazonwebservices.eu',
    ],
    ['dkr.ecr.us-iso-east-1.c2s.ic.gov', 'api.ecr.us-iso-east-1.c2s.ic.gov'],
    ['dkr.ecr-fips.us-iso-east-1.c2s.ic.gov', 'api.ecr-fips.us-iso-east-1.c2s.ic.gov'],
    ['dkr-ecr.us-iso-east-1.on.aws.ic.gov', 'ecr.us-iso-east-1.api.aws.ic.gov'],
    ['dkr.ecr.us-isob-east-1.sc2s.sgov.gov', 'api.ecr.us-isob-east-1.sc2s.sgov.gov'],
    ['dkr-ecr.us-isob-east-1.on.aws.scloud', 'ecr.us-isob-east-1.api.aws.scloud'],
    ['dkr.ecr.us-isof-east-1.csp.hci.ic.gov', 'api.ecr.us-isof-east-1.csp.hci.ic.gov'],
    ['dkr-ecr.us-isof-east-1.on.aws.hci.ic.gov', 'ecr.us-isof-east-1.api.aws.hci.ic.gov'],
    ['dkr.ecr.eu-isoe-west-1.cloud.adc-e.uk', 'api.ecr.eu-isoe-west-1.cloud.adc-e.uk'],
    ['dkr-ecr.eu-isoe-west-1.on.cloud-aws.adc-e.uk', 'ecr.eu-isoe-west-1.api.cloud-aws.adc-e.uk'],
  ])('of ECR, %s, has its credentials from %s', async (name, host) => {
    const api = findEcrApi(`111122223333.${name}`) ?? expect.unreachable()
    const asked: string[] = []
    const fetch = async (url: string) => {
      asked.push(url)
      return new Response(null, { status: 403 })
    }
    const platform = { credentials: { accessKeyId: 'test', secretAccessKey: 'test' }, fetch }
    await expect(getAmazonCredentials(api, platform, new AbortController().signal)).rejects.toThrow(
      '403',
    )
    expect(asked).toEqual([`https://${host}/`])
  })

  test.each([
    'dkr.ecr.eusc-de-east-1.amazonaws.com',
    'dkr.ecr.eu-central-1.amazonaws.eu',
    'dkr.ecr.us-iso-east-1.sc2s.sgov.gov',
    'dkr.ecr.us-isob-east-1.amazonaws.com',
    'dkr-ecr.cn-north-1.on.aws',
    'dkr-ecr.cn-north-1.on.aws.com.cn',
    'dkr-ecr.us-west-2.aws',
    'dkr-ecr.us-west-2.lambda-url.on.aws',
    // Anyone can have a bucket of this name.
    'dkr.ecr.s3-us-west-2.amazonaws.com',
  ])('is not of ECR where region and domain do not fit: %s', (name) => {
    expect(findEcrApi(`111122223333.${name}`)).toBeUndefined()
  })
})
