/** The host that policies may ask. */
export const HTTP_HOST = 'api.example.com'

const IMAGE = 'images.containers[0]'

const SAMPLES: Readonly<Record<string, string>> = {
  bool: 'true',
  int: '1',
  uint: '1u',
  double: '1.5',
  string: "'1'",
  bytes: "b'1'",
  dyn: "dyn('1')",
  any: "{'a': 1}",
  timestamp: "timestamp('2026-01-01T00:00:00Z')",
  duration: "duration('1h')",
  'net.IP': "ip('192.0.2.1')",
  'net.CIDR': "cidr('192.0.2.0/24')",
  'kubernetes.URL': "url('https://example.com/a')",
  'kubernetes.Quantity': "quantity('1Gi')",
  'kubernetes.Semver': "semver('1.2.3')",
  'kubernetes.NamedFormat': 'format.uuid()',
  'kyverno.Image': `image(${IMAGE})`,
  'json.Json': 'json',
  'yaml.Yaml': 'yaml',
  'http.Context': 'http',
  'resource.Context': 'resource',
  'schema.GroupVersionResource': "resource.toGVR('v1', 'ConfigMap')",
}

/** An expression of this type. Type variables are integers. */
export function sampleOf(type: string): string {
  const [, kind, first = '', second = ''] = /^(\w+)\((?:(\w+), )?(.+)\)$/.exec(type) ?? []
  if (kind === 'list') return `[${Array(3).fill(sampleOf(second))}]`
  if (kind === 'map') return `{${sampleOf(first)}: ${sampleOf(second)}}`
  if (kind === 'optional_type') return `optional.of(${sampleOf(second)})`
  const sample = SAMPLES[/^[A-Z]$/.test(type) ? 'int' : type]
  if (sample === undefined) throw new TypeError(`no sample of the type ${type}: add one`)
  return sample
}

/** For calls that do not take just any text or list, by `<function> <overload id>`: what they get in their places. The first match counts. */
export const ARGUMENTS: readonly (readonly [RegExp, readonly string[]])[] = [
  [/^duration /, ["'1h'"]],
  [/^timestamp /, ["'2026-01-01T00:00:00Z'"]],
  [/^get\w+ timestamp/, ["'Europe/Berlin'"]],
  [/^format /, ["'%s %s %s'"]],
  [/^url /, ["'https://example.com/a'"]],
  [/^(ip|ip\.isCanonical|containsIP) /, ["'192.0.2.1'"]],
  [/^(cidr|containsCIDR) /, ["'192.0.2.0/24'"]],
  [/^semver /, ["'1.2.3'"]],
  [/^base64\.decode /, ["'MQ=='"]],
  [/^gzip\.decompress /, ["gzip.compress('1')"]],
  [/listObjToMap /, ["[{'1': 'a'}]", "[{'1': 'b'}]"]],
  [/^verifyImageSignatures /, [IMAGE, '[attestors.a]']],
  [/^verifyAttestationSignatures /, [IMAGE, 'attestations.a', '[attestors.a]']],
  // A payload is given only once its signature was verified.
  [
    /^extractPayload /,
    [
      `verifyAttestationSignatures(${IMAGE}, attestations.a, [attestors.a]) > 0 ? ${IMAGE} : ''`,
      'attestations.a',
    ],
  ],
  [/^(image|parseImageReference|getImageData)\b/, [IMAGE]],
  [/ http_client/, ["''"]],
  [/ http_/, [`'https://${HTTP_HOST}/'`]],
  [/ convert_to_gvr/, ["'v1'", "'ConfigMap'"]],
  [/_gvr/, ["'shop'", "'shop'"]],
  [/resource_(get|list)/, ["'v1'", "'configmaps'", "'shop'", "'shop'"]],
]
