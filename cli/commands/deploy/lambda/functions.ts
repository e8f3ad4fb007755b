/** What Lambda calls the code of a function without an alias. */
export const LATEST = '$LATEST'

/** A deployed function, as Terraform or osls reports it. */
export interface LambdaFunction {
  /** `mutate`, `validate`, `image-review` or `controller`. */
  kind: string
  /** It names the account, so that other credentials cannot reach a function of the same name. */
  arn: string
  /** The address of its Terraform module. A state may have several, as for two stages. */
  module?: string | undefined
  /** Absent if clusters call the function's latest code. */
  alias?: string | undefined
  /** Its Function URL without a trailing slash, if the tool reports it. */
  url?: string | undefined
  /** The version that was published last. */
  latest?: string | undefined
}

/** A function, and one of its versions. */
export type AtVersion<Deployed = LambdaFunction> = Deployed & { version: string }

/** Whether API servers call the function. */
export function isCalled({ kind }: LambdaFunction): boolean {
  return kind !== 'controller'
}

export function parseArn(arn: string): { region: string; name: string } {
  const [, , , region = '', , , name = ''] = arn.split(':')
  return { region, name }
}

export function toName({ arn, version }: AtVersion): string {
  return `${parseArn(arn).name}:${version}`
}
