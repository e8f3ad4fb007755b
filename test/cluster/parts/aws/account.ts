import { createHash } from 'node:crypto'
import { mkdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { AWS_ENV, succeeded, type Workspace } from '../workspace.ts'
import type { Statement } from './iam.ts'

export const REGION = AWS_ENV.AWS_REGION
/** moto's default account. */
export const ACCOUNT = '123456789012'
export const ECR = `${ACCOUNT}.dkr.ecr.${REGION}.amazonaws.com`

/** The prefixes of `X-Amz-Target`, by the name that a service signs with. */
const TARGETS = {
  kms: 'TrentService',
  events: 'AWSEvents',
  secretsmanager: 'secretsmanager',
  ssm: 'AmazonSSM',
}

export type Account = ReturnType<typeof openAccount>

/** The account in moto, as its administrator reads and changes it. */
export function openAccount(moto: string) {
  // moto finds the service and the region in the credential's scope, and checks no signature.
  const authorize = (service: string) =>
    `AWS4-HMAC-SHA256 Credential=test/20260101/${REGION}/${service}/aws4_request, SignedHeaders=host, Signature=0`

  async function send(service: string, target: string, init: RequestInit = {}): Promise<string> {
    const response = await fetch(`${moto}${target}`, {
      ...init,
      headers: { ...init.headers, authorization: authorize(service) },
    })
    const text = await response.text()
    if (!response.ok) throw new Error(`moto answered ${response.status} for ${service}: ${text}`)
    return text
  }

  /** The texts of the elements with this name in IAM's response. */
  async function askIam(parameters: Record<string, string>, element: string): Promise<string[]> {
    const body = new URLSearchParams({ Version: '2010-05-08', ...parameters })
    const xml = await send('iam', '/', { method: 'POST', body })
    return [...xml.matchAll(new RegExp(`<${element}>([^<]*)<`, 'g'))].map(([, text]) => text!)
  }

  async function readRole(arn: string): Promise<Statement[]> {
    const RoleName = arn.slice(arn.lastIndexOf('/') + 1)
    const statements: Statement[] = []
    for (const PolicyName of await askIam({ Action: 'ListRolePolicies', RoleName }, 'member')) {
      const [text] = await askIam(
        { Action: 'GetRolePolicy', RoleName, PolicyName },
        'PolicyDocument',
      )
      statements.push(...JSON.parse(decodeURIComponent(text!)).Statement)
    }
    return statements
  }

  return {
    moto,
    authorize,
    send,
    readRole,

    async call(service: keyof typeof TARGETS, operation: string, input: object) {
      const headers = {
        'content-type': 'application/x-amz-json-1.1',
        'x-amz-target': `${TARGETS[service]}.${operation}`,
      }
      const body = JSON.stringify(input)
      return JSON.parse(await send(service, '/', { method: 'POST', headers, body }))
    },

    /**
     * Unpacks the code behind each function's alias `live` into `folder/NAME`, and returns its
     * settings. moto serves no download, so it is the uploaded file in `zips`, if moto has its hash.
     */
    async unpack(
      workspace: Workspace,
      names: Record<string, string>,
      zips: string,
      folder: string,
    ) {
      mkdirSync(folder)
      const unpack = async (name: string, deployed: string) => {
        const target = `/2015-03-31/functions/${deployed}?Qualifier=live`
        const { CodeSha256, Environment, Timeout, Role, Handler } = JSON.parse(
          await send('lambda', target),
        ).Configuration
        const file = path.join(zips, `${name}.zip`)
        if (createHash('sha256').update(readFileSync(file)).digest('base64') !== CodeSha256)
          throw new Error(`moto holds other code for ${deployed} than ${file}`)
        if (Handler !== 'index.handler') throw new Error(`${deployed} has the handler ${Handler}`)
        succeeded(await workspace.run('unzip', ['-q', file, '-d', path.join(folder, name)]))
        const env: Record<string, string> = Environment.Variables
        return { name, env, timeoutMs: Timeout * 1000, role: await readRole(Role) }
      }
      return Promise.all(Object.entries(names).map((entry) => unpack(...entry)))
    },
  }
}
