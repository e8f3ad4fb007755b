/** CloudFormation's pseudo parameters. The templates replace them with where they deploy. */
export const OWN = {
  partition: `\${AWS::Partition}`,
  region: `\${AWS::Region}`,
  account: `\${AWS::AccountId}`,
} as const

/** An ARN in the functions' partition, the only one where their credentials are valid. */
export function formatArn(service: string, region: string, account: string, resource: string) {
  return `arn:${OWN.partition}:${service}:${region}:${account}:${resource}`
}

/** The distinct values in order, so that the order of the config does not change a plan. */
export function sortDistinct(values: Iterable<string>): string[] {
  return [...new Set(values)].sort()
}
