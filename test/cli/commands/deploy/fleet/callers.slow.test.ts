import { describe } from 'vitest'
import { objectAt } from '#shared/json/fields.ts'
import { hashOf } from '#test/fakes/review.ts'
import { useRegistries } from './registries.ts'
import { change, DEPLOYED, east, expireLogin, forbid, makeStatic, testRows } from './rows.ts'

useRegistries()

const BOTH = east({ tokens: ['first', 'next'] })
const NEXT = east({ tokens: ['next'] })

describe('a token', () => {
  testRows([
    [
      'that the webhooks use must stay',
      { after: NEXT },
      1,
      /error: east: its webhooks call with a token .*Put the hash [0-9a-f]{64} back.*Nothing was deployed/s,
    ],
    [
      'that has leaked goes with --force',
      { after: NEXT, isForced: true },
      0,
      /accepted by --force: east: its webhooks call/,
    ],
    [
      'may be added to a cluster that cannot be read',
      { after: BOTH, prepare: expireLogin },
      0,
      DEPLOYED,
    ],
    [
      'may be revoked after the sync',
      { before: BOTH, after: NEXT, prepare: (fleet) => fleet.sync('east', 'next') },
      0,
      DEPLOYED,
    ],
    [
      'must not be revoked before the sync',
      { before: BOTH, after: NEXT },
      1,
      /its webhooks call with a token/,
    ],
    [
      'must not be revoked where the webhooks cannot be read',
      { before: BOTH, after: NEXT, prepare: forbid('webhookconfigurations') },
      2,
      /removes one of this cluster's tokens, and the cluster's webhooks could not be read/,
    ],
    [
      'that neither version accepts stops nothing',
      { after: BOTH, prepare: (fleet) => fleet.sync('east', 'lost') },
      0,
      /not caused by this deployment: east: its webhooks have a token that neither/,
    ],
    [
      "that neither version accepts is replaced in Flux's Secret",
      {
        after: BOTH,
        async prepare(fleet) {
          await fleet.sync('east', 'lost')
          for (const each of fleet.clusters.east!.webhooks)
            objectAt(each, 'metadata', 'labels')['kustomize.toolkit.fluxcd.io/name'] = 'hooks'
        },
      },
      0,
      /neither version accepts: put the newest token into the Secret from which Flux/,
    ],
    [
      'of static webhooks must not be replaced at once',
      { after: NEXT, prepare: makeStatic },
      1,
      /error: east: the config removes all of this cluster's current tokens/,
    ],
    [
      'of static webhooks may be revoked beside another, which is said',
      { before: BOTH, after: NEXT, prepare: makeStatic },
      0,
      /warning: east: .* cannot read static webhooks/,
    ],
    [
      'of a cluster whose config names static webhooks must not be replaced, even if none answer',
      {
        after: east({ tokens: ['next'], webhooks: { flavour: 'static' } }),
        prepare: change({ webhooks: [] }),
      },
      1,
      /error: east: the config removes all of this cluster's current tokens/,
    ],
    [
      'of a cluster without webhooks may be replaced',
      { after: NEXT, prepare: change({ webhooks: [] }) },
      0,
      DEPLOYED,
    ],
  ])
})

describe('a condition for callers', () => {
  const bearer = (...names: string[]) => east({ bearer: names.map(hashOf) })
  const cidrs = (range: string) => east({ cidrs: [range] })
  testRows([
    ['stops if it is a new bearer token', { after: bearer('a') }, 1, /requires a new bearer token/],
    [
      'passes if a bearer token stays',
      { before: bearer('a'), after: bearer('a', 'b') },
      0,
      DEPLOYED,
    ],
    [
      'stops if it is a new certificate',
      { after: east({ mtls: { subjects: ['CN=api'] } }) },
      1,
      /requires a new client certificate/,
    ],
    [
      'stops if it allows fewer addresses',
      { before: cidrs('10.0.0.0/8'), after: cidrs('10.1.0.0/16') },
      1,
      /allows fewer addresses/,
    ],
    [
      'passes if it allows more addresses',
      { before: cidrs('10.1.0.0/16'), after: cidrs('10.0.0.0/8') },
      0,
      DEPLOYED,
    ],
    [
      'stops if it is a date that has passed',
      { after: east({ notAfter: '2020-01-01T00:00:00Z' }) },
      1,
      /`notAfter` that has passed/,
    ],
  ])
})
