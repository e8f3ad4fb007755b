import type { UserInfo } from '#shared/admission/types.ts'

/** The requesting user of tests without `userinfo`. */
export const ADMIN: UserInfo = {
  username: 'kubernetes-admin',
  groups: ['system:masters', 'system:authenticated'],
}
