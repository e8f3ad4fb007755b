/** The policy that decides the demo's image reviews. */
export const REVIEWED_POLICY = 'reviewed-images'

/**
 * Strips from the policy what an ImageReview lacks, `oldObject` and volumes, and deduplicates the
 * images in its message.
 */
export function reviewPolicy(text: string): string {
  return text
    .replace('name: signed-images', `name: ${REVIEWED_POLICY}`)
    .replace(/^ {2}matchConditions:\n(?: {4}.*\n)+/m, '')
    .replace(/^ {2}images:\n(?: {4}.*\n)+/m, '')
    .replace('variables.unsigned.join', 'variables.unsigned.distinct().join')
}
