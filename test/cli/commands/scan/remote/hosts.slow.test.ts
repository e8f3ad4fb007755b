import { digestOf } from '#test/fakes/chart-repository.ts'
import { BLOB, FILE, linkTo, testFailures, testOtherHosts, testUrls } from './hosts-setup.ts'
import { ARCHIVE } from './world.ts'

testOtherHosts([
  [
    'a redirect of the index',
    'indexed',
    ({ own, other }) => own.redirect('/index.yaml', `${other.url}/index.yaml`),
  ],
  ['a redirect of the layer', 'tagged', ({ own, other }) => own.redirect(BLOB, other.url + BLOB)],
  [
    'a link to an archive',
    'indexed',
    ({ own, other }) => own.add('web', '1.0.0', ARCHIVE, { urls: [`//${other.host}${FILE}`] }),
  ],
  [
    'a link to a registry',
    'indexed',
    ({ own, other }) => own.add('web', '1.0.0', ARCHIVE, { urls: [`oci://${other.host}/web`] }),
  ],
])

testFailures([
  [
    'endless pages',
    'tagged',
    ({ own }) => own.replies.set('/v2/web/tags/list', linkTo('?a')),
    'more than 100 pages',
  ],
  [
    'a layer that is only at its URL',
    'tagged',
    ({ own, other }) =>
      own.push('web', '1.0.0', ARCHIVE, { digest: digestOf(''), urls: [other.url + BLOB] }),
    'does not exist',
  [
    'a huge archive',
    'indexed',
    ({ own }) => own.replies.set(FILE, { body: new Uint8Array(21e6) }),
    '20971520 bytes',
  ],
  [
    'a page for an archive',
    'indexed',
    ({ own }) => own.add('web', '1.0.0', Buffer.from('<html>'), { digest: null }),
    'not a chart archive',
  ],
  [
    'broken logins of registries',
    'tagged',
    ({ home }) => home.write('.docker/config.json', 'hunter2'),
    'config.json',
  ],
])

testUrls([
  ['oci://a:hunter2@HOST', 'user name or password'],
  ['http://a:hunter2@', 'not valid'],
  ['s3://HOST', 'only from'],
  ['oci://HOST/a?hunter2', 'not oci://HOST/PATH'],
  ['http://HOST/private?hunter2', 'helm repo add'],
  ['oci://HOST', 'helm registry login'],
])
