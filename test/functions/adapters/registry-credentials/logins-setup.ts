import {
  AMAZON,
  AWS,
  AZURE,
  AZURE_ENTRY,
  GITHUB,
  GITHUB_TOKEN,
  GOOGLE_ENTRY,
  type Internet,
} from './setup.ts'

export const ECR = '111122223333.dkr.ecr.eu-central-1.amazonaws.com'

/** What the registry of each provider takes, given what the providers hand out. */
export const REGISTRIES = [
  {
    name: 'ECR',
    host: ECR,
    entry: AMAZON,
    asks: ['api.ecr.eu-central-1.amazonaws.com/'],
    auth: ({ ecr }: Internet['clouds']['logins']) =>
      ({ kind: 'basic', username: 'AWS', password: ecr }) as const,
  },
  {
    name: 'ECR in China',
    host: '111122223333.dkr.ecr.cn-north-1.amazonaws.com.cn',
    entry: AMAZON,
    asks: ['api.ecr.cn-north-1.amazonaws.com.cn/'],
    auth: ({ ecr }: Internet['clouds']['logins']) =>
      ({ kind: 'basic', username: 'AWS', password: ecr }) as const,
  },
  {
    name: 'ECR by FIPS 140',
    host: '111122223333.dkr.ecr-fips.us-gov-west-1.amazonaws.com',
    entry: AMAZON,
    asks: ['api.ecr-fips.us-gov-west-1.amazonaws.com/'],
    auth: ({ ecr }: Internet['clouds']['logins']) =>
      ({ kind: 'basic', username: 'AWS', password: ecr }) as const,
  },
  {
    name: 'ECR by IPv6',
    host: '111122223333.dkr-ecr.eu-central-1.on.aws',
    entry: AMAZON,
    asks: ['ecr.eu-central-1.api.aws/'],
    auth: ({ ecr }: Internet['clouds']['logins']) =>
      ({ kind: 'basic', username: 'AWS', password: ecr }) as const,
  },
  ...[
    { host: 'public.ecr.aws', asks: ['api.ecr-public.us-east-1.amazonaws.com/'] },
    { host: 'ecr-public.aws.com', asks: ['ecr-public.us-east-1.api.aws/'] },
  ].map((row) => ({
    ...row,
    name: row.host,
    entry: AMAZON,
    auth: ({ ecr }: Internet['clouds']['logins']) =>
      ({ kind: 'bearer', username: 'AWS', password: ecr }) as const,
  })),
  ...[
    'europe-docker.pkg.dev',
    'europe-west1-docker.pkg.dev',
    'docker.europe-west3.rep.pkg.dev',
    'gcr.io',
    'eu.gcr.io',
  ].map((host) => ({
    name: host,
    host,
    entry: GOOGLE_ENTRY,
    asks: ['oauth2.googleapis.com/token'],
    auth: ({ google }: Internet['clouds']['logins']) =>
      ({ kind: 'bearer', username: 'oauth2accesstoken', password: google }) as const,
  })),
  ...['shop.azurecr.io', 'shop.westeurope.geo.azurecr.io'].map((host) => ({
    name: host,
    host,
    entry: AZURE_ENTRY,
    asks: [
      `login.microsoftonline.com/${AZURE.tenant}/oauth2/v2.0/token`,
      `${host}/oauth2/exchange`,
    ],
    auth: ({ acr }: Internet['clouds']['logins']) =>
      ({ kind: 'bearer', username: 'x', password: 'x', identityToken: acr }) as const,
  })),
  {
    name: 'GitHub',
    host: 'ghcr.io',
    entry: GITHUB,
    asks: [],
    auth: () => ({ kind: 'bearer', username: 'countersign', password: GITHUB_TOKEN }) as const,
  },
]

/** The secrets that must not leak. */
export function secretsOf({ clouds: { logins } }: Internet): string[] {
  return [
    AWS.secretAccessKey,
    AWS.sessionToken,
    AZURE.clientSecret,
    logins.azure,
    logins.acr,
    base64(`AWS:${logins.ecr}`),
    base64(`oauth2accesstoken:${logins.google}`),
    base64(`countersign:${GITHUB_TOKEN}`),
    'PRIVATE KEY',
  ]
}

export function base64(text: string): string {
  return Buffer.from(text).toString('base64')
}
