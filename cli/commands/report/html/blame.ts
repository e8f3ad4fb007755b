import type { EventImage, PolicyEvent } from '#shared/reports/event.ts'

/**
 * Finds the images that caused a finding: those with a reason, else those that its message names,
 * else the unverified ones, else all of them.
 */
export function findFailingImages({
  images,
  reasons = [],
  message = '',
}: PolicyEvent): EventImage[] {
  const words = new Set(message.split(/[.:]?(?:[\s,;"'()[\]]|$)/))
  const candidates = [
    images.filter(({ image }) => reasons.some((each) => each.image === image)),
    images.filter(({ image }) => words.has(image)),
    images.filter(({ verifiedBy }) => verifiedBy.length === 0),
  ]
  return candidates.find((some) => some.length > 0) ?? images
}
