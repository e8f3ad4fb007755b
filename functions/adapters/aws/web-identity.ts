import { AdmissionError } from '#shared/errors.ts'
import type { LoginCodes } from '../login/codes.ts'
import { type AwsPlatform, getRegion } from './client.ts'
import { callSts } from './sts.ts'

/** What to do about the refusals that a first setup meets. */
const ADVICE: ReadonlyMap<string, string> = new Map([
  ['AccessDenied', '; the role needs sts:GetWebIdentityToken'],
  [
    'OutboundWebIdentityFederationDisabledException',
    '; run `aws iam enable-outbound-web-identity-federation` in the account',
  ],
])

/**
 * A JWT in which STS vouches for the function's role. Throws like a CloudCall, and
 * `CONFIG_INVALID` without AWS credentials or a region.
 */
export async function getWebIdentityToken(
  audience: string,
  platform: AwsPlatform,
  signal: AbortSignal,
  codes: LoginCodes,
): Promise<string> {
  const region = getRegion(platform.env ?? {})
  if (region === undefined) {
    throw new AdmissionError('CONFIG_INVALID', 'awsRole needs the region of STS: set AWS_REGION')
  }
  const form = {
    'Audience.member.1': audience,
    // Entra ID takes no other algorithm.
    SigningAlgorithm: 'RS256',
  }
  const read = (xml: string) => /<WebIdentityToken>([\w.-]+)<\/WebIdentityToken>/.exec(xml)?.[1]
  const call = { action: 'GetWebIdentityToken', form, region, advice: ADVICE, read }
  return callSts(call, platform, signal, codes)
}
