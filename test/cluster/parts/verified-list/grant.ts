import { expect } from 'vitest'
import { VERIFIED_GROUP } from '#shared/tools/webhook/verified-list/names.ts'
import { stage } from '../suite.ts'
import { RBAC, ROLE, shop } from './shop.ts'

async function report(line: string) {
  const { code, stdout } = await stage.project.run(`${line} -o json`)
  return { code, ...JSON.parse(stdout).clusters[0] }
}

/** Binds a role without resource names to all service accounts, which RBAC may then ask first. */
export async function noticeOtherGrant(): Promise<void> {
  const { rules } = JSON.parse(await stage.plane.api('GET', ROLE))
  const [{ resources }] = rules
  const metadata = { name: 'platform' }
  const rule = { apiGroups: [VERIFIED_GROUP], resources, verbs: ['pinned'] }
  await stage.plane.api('POST', `${RBAC}/clusterroles`, { metadata, rules: [rule] })
  await stage.plane.api('POST', `${RBAC}/clusterrolebindings`, {
    metadata,
    roleRef: { kind: 'ClusterRole', ...metadata },
    subjects: [{ kind: 'Group', name: 'system:serviceaccounts:countersign-system' }],
  })
  try {
    await shop.awaitRbac()
    const status = await report('status')
    expect(status).toMatchObject({ code: 1, replacements: { state: 'unused' } })
    expect(status.problems).toContainEqual(
      expect.objectContaining({
        type: 'replacements-not-granted',
        message: expect.stringContaining('ClusterRoleBinding "platform"'),
      }),
    )
    const { replacements } = await report('audit')
    expect([replacements.comeBack, replacements.blocked[0].reason]).toEqual([0, 'not-granted'])
  } finally {
    await shop.kubectl('delete clusterrolebinding/platform clusterrole/platform')
    await shop.awaitRbac()
  }
}
