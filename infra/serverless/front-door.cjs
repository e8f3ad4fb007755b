// How clusters reach the functions: by a Function URL each, or by one HTTP API with a domain that
// requires a token and one that also requires a client certificate. API servers cannot sign AWS
// requests, so either way the function authenticates its callers.
const { describeApiAlarms } = require('./alarms.cjs')

const IMAGE_SCOPES = ['ivpol', 'nivpol']
const routesOf = (phase, scopes) =>
  scopes.flatMap((scope) =>
    ['', '/{proxy+}'].map((rest) => `POST /v1/{cluster}/{token}/${scope}/${phase}${rest}`),
  )
const ROUTES = {
  mutate: routesOf('mutate', [...IMAGE_SCOPES, 'mpol', 'nmpol']),
  validate: [
    ...routesOf('validate', [...IMAGE_SCOPES, 'vpol', 'nvpol']),
    'GET /livez',
    'GET /readyz',
  ],
  'image-review': ['POST /v1/{cluster}/{token}/image-review'],
}

function describeTriggers(name, { frontDoor }) {
  if (frontDoor === 'function-url') return { url: true }
  return { events: ROUTES[name].map((httpApi) => ({ httpApi })) }
}

function findHosts({ build, given }) {
  const host = /^https:\/\/([a-z0-9.-]+)\/?$/i.exec(build.endpoint)?.[1]
  return { host, mtlsHost: given.mtlsDomain ?? build.mtlsHosts[0] }
}

function checkFrontDoor(context) {
  const { build, given, values } = context
  if (values.frontDoor !== 'http-api') return []
  if (build.endpoint === null) {
    return [
      'frontDoor: http-api has one domain for all functions, but `endpoint` in the config has a URL for each function. Set `endpoint` to one URL, or deploy with --param=frontDoor=function-url',
    ]
  }
  const { host, mtlsHost } = findHosts(context)
  if (host === undefined) {
    return [
      'endpoint of the config: expected https://host, because the host becomes the domain of the HTTP API',
    ]
  }
  return [
    host === mtlsHost &&
      'mtlsDomain: expected a domain other than that of the endpoint, which does not request client certificates',
    given.mtlsDomain === undefined &&
      build.mtlsHosts.length > 1 &&
      `mtlsDomain: expected one of ${build.mtlsHosts.join(', ')}, since the API has only one domain for client certificates`,
  ].filter(Boolean)
}

function describeFrontDoor(context) {
  const { called, given, values } = context
  if (values.frontDoor === 'function-url') {
    const outputs = called.map(({ id, name }) => [
      `${id}Url`,
      {
        Description: `Put /v1/<cluster>/<token>/${name === 'image-review' ? name : `ivpol/${name}`} behind it.`,
        Value: { 'Fn::GetAtt': [`${id}LambdaFunctionUrl`, 'FunctionUrl'] },
      },
    ])
    return { Outputs: Object.fromEntries(outputs) }
  }
  const { host, mtlsHost } = findHosts(context)
  const domains = [describeDomain('Token', host, { CertificateArn: values.certificateArn })]
  if (mtlsHost) {
    const ownership = values.mtlsOwnershipCertificateArn
    const certificates = {
      CertificateArn: given.mtlsCertificateArn ?? values.certificateArn,
      ...(ownership && { OwnershipVerificationCertificateArn: ownership }),
    }
    domains.push(
      describeDomain('Mtls', mtlsHost, certificates, {
        TruststoreUri: values.truststoreUri,
        ...(values.truststoreVersion && { TruststoreVersion: values.truststoreVersion }),
      }),
    )
  }
  const DefaultRouteSettings = {
    DetailedMetricsEnabled: true,
    ThrottlingBurstLimit: values.throttleBurst,
    ThrottlingRateLimit: values.throttleRate,
  }
  return {
    Resources: Object.assign(describeApiAlarms(context), ...domains.map((each) => each.Resources)),
    Outputs: Object.assign({}, ...domains.map((each) => each.Outputs)),
    extensions: { HttpApiStage: { Properties: { DefaultRouteSettings } } },
  }
}

function describeDomain(id, DomainName, certificates, truststore) {
  return {
    Resources: {
      [`${id}Domain`]: {
        Type: 'AWS::ApiGatewayV2::DomainName',
        Properties: {
          DomainName,
          DomainNameConfigurations: [
            { ...certificates, EndpointType: 'REGIONAL', SecurityPolicy: 'TLS_1_2' },
          ],
          ...(truststore && { MutualTlsAuthentication: truststore }),
        },
      },
      [`${id}Mapping`]: {
        Type: 'AWS::ApiGatewayV2::ApiMapping',
        Properties: {
          ApiId: { Ref: 'HttpApi' },
          DomainName: { Ref: `${id}Domain` },
          Stage: { Ref: 'HttpApiStage' },
        },
      },
    },
    Outputs: {
      [`${id}DomainTarget`]: {
        Description: `What ${DomainName} is a CNAME or alias of.`,
        Value: { 'Fn::GetAtt': [`${id}Domain`, 'RegionalDomainName'] },
      },
    },
  }
}

module.exports = { checkFrontDoor, describeFrontDoor, describeTriggers }
