import { policyText } from '#test/fakes/world.ts'
import { world } from './setup.ts'

const BY_TEAM = `    - expression: >-
        object.metadata.?labels.team.orValue('none') != 'other' &&
        images.containers.all(image, verifyImageSignatures(image, [attestors.release]) > 0)
      message: not for this team`
export const policy = (spec = '') =>
  policyText(world.keys, { validations: BY_TEAM, spec }).replace(
    '[pods, pods/ephemeralcontainers]',
    '[pods]',
  )
