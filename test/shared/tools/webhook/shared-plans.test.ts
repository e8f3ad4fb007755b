import { describe, expect, it } from 'vitest'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { policyDocument } from './policies.ts'
import { NO_HOST_NETWORK } from './shared-plans-fixtures.ts'
import { subjectOf } from './verified-list/setup.ts'

describe('plans that clusters share', () => {
  it('clusters of one config share a plan, and each has the hash of its own name', async () => {
    const subject = await subjectOf([policyDocument(NO_HOST_NETWORK)])
    const other = { ...subject, cluster: { ...subject.cluster, name: 'other' } }
    const lists = await Promise.all([subject, other].map(findVerifiedLists))
    const [one, two] = lists.map(({ passing }) => passing[0]!)
    expect(two!.members).toBe(one!.members)
    expect(two!.hash).not.toBe(one!.hash)
    expect(JSON.stringify(two)).not.toContain(one!.hash)
  })
})
