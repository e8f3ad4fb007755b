import {
  BUILT,
  blocksKey,
  CLEAN_SCAN,
  looksAt,
  signed,
  signedByNow,
  signedOneDay,
} from './checks.ts'
import type { ImageName } from './images.ts'
import type { Exception, Policy, Project } from './project.ts'

// The projects that every run has, whatever its seed. Further policies and objects are drawn for them.

/** What decides which policies and exceptions apply to an object. Only `shop` is in the zone. */
export interface Place {
  namespace: string
  isPod: boolean
  isStrict: boolean
}

/** An image, what default deny does with it, and where. The usual place is `shop`, with the strict label. */
export type Row = [image: ImageName, verdict: 'passes' | 'fails', place?: Partial<Place>]

export interface Situation extends Partial<Project> {
  rows: readonly Row[]
  /** No further policy is drawn, because one could change what the situation is there for. */
  isComplete?: true
}

function policy(name: string, more: Pick<Policy, 'checks'> & Partial<Policy>): Policy {
  return { name, scope: 'all', isRequired: true, ...more }
}

const shop = (more: Partial<Policy> = {}) =>
  policy('shop', { folder: 'shop', checks: [signed('release')], ...more })
const vendor = (more: Partial<Policy> = {}) =>
  policy('vendor', { folder: 'vendor', checks: [signed('audit')], ...more })
const built = (more: Partial<Policy> = {}) =>
  policy('built', { folder: 'built', checks: [BUILT], isAnnotated: true, ...more })
const skip = (...policies: string[]): Exception[] => [{ name: 'skip', policies, isExpired: false }]

export const SITUATIONS: Record<string, Situation> = {
  'signers in webhooks of their own, beside a scan': {
    isComplete: true,
    policies: [
      shop({ quirk: 'timeout' }),
      vendor({ scope: 'strict by selector' }),
      built({ quirk: 'condition' }),
      policy('scanned', { checks: [CLEAN_SCAN] }),
    ],
    rows: [
      ['vendor/db', 'passes'],
      ['vendor/db', 'fails', { isStrict: false }],
      ['shop/api', 'passes'],
      ['built/app', 'passes'],
      ['stranger/tool', 'fails'],
    ],
  },
  'default deny for a zone that the functions cannot read': {
    defaultDeny: { scope: 'zone', pins: false },
    policies: [shop(), vendor({ scope: 'zone' }), built({ scope: 'zone', quirk: 'timeout' })],
    rows: [
      ['shop/api', 'passes'],
      ['vendor/db', 'passes'],
      ['built/app', 'passes'],
      ['stranger/tool', 'passes', { namespace: 'tools' }],
    ],
  },
  'selectors that the functions can decide, and policies that read the time': {
    hasApiLogin: true,
    policies: [
      shop({ scope: 'zone', checks: [signedByNow('release')] }),
      vendor({ scope: 'one day' }),
      built({ isAnnotated: false }),
      policy('grace', {
        folder: 'stranger',
        checks: [signedOneDay('other')],
        isRequired: false,
      }),
    ],
    rows: [
      ['shop/api', 'passes'],
      ['shop/api', 'fails', { namespace: 'tools' }],
      ['vendor/db', 'fails'],
      ['built/app', 'fails'],
      ['stranger/miner', 'fails'],
    ],
  },
  'exceptions to policies that verify more than a signer': {
    defaultDeny: { scope: 'all', quirk: 'timeout', pins: false },
    policies: [
      shop({ checks: [CLEAN_SCAN, signed('release')] }),
      built({ checks: [BUILT, CLEAN_SCAN] }),
      policy('blocked-key', { checks: [blocksKey('other')], isRequired: false }),
    ],
    exceptions: skip('shop', 'built', 'blocked-key'),
    rows: [
      ['shop/vulnerable', 'passes'],
      ['shop/attested', 'fails'],
      ['built/scanned', 'fails'],
      ['stranger/miner', 'fails'],
    ],
  },
  'another policy with `required` in the webhook of default deny': {
    hasConditions: false,
    policies: [
      shop({ quirk: 'timeout' }),
      policy('lenient', { folder: 'shop', checks: [looksAt('other')] }),
      policy('trial', { folder: 'stranger', checks: [signed('other')], isOnTrial: true }),
    ],
    rows: [
      ['shop/api', 'passes'],
      ['shop/both', 'passes'],
      ['vendor/db', 'fails'],
      ['stranger/miner', 'fails'],
    ],
  },
  "a signer's policy that matches only Pods": {
    isComplete: true,
    policies: [vendor({ scope: 'pods' })],
    rows: [
      ['vendor/db', 'passes', { isPod: true }],
      ['vendor/db', 'fails', { isPod: false }],
    ],
  },
}
