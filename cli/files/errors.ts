/** `1 error`, `2 errors`. */
export function countErrors({ length }: readonly unknown[]): string {
  return length === 1 ? '1 error' : `${length} errors`
}
