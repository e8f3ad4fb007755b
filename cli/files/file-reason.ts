/** Messages for file system error codes. */
const REASONS: Readonly<Record<string, string>> = {
  ENOENT: 'no such file or folder',
  ENOTDIR: 'a parent in the path is not a folder',
  EISDIR: 'is a folder',
  EEXIST: 'there is a file of this name',
  ENOTEMPTY: 'there is a folder of this name',
  EACCES: 'permission denied',
  EPERM: 'permission denied',
  EROFS: 'the file system is read-only',
  ENAMETOOLONG: 'the name is too long',
  ELOOP: 'too many levels of symbolic links',
  ENOSPC: 'no space is left',
  EDQUOT: 'no space is left',
  EBUSY: 'it is in use',
  EMFILE: 'too many files are open',
  ERR_ENCODING_INVALID_ENCODED_DATA: 'is not UTF-8 text',
  Z_DATA_ERROR: 'is not compressed, or damaged',
  ERR_INVALID_ARG_VALUE: 'invalid file name',
}

/** The reason for a file system error, without the path. Undefined for other errors. */
export function knownFileReason(thrown: unknown): string | undefined {
  const { code } = thrown as { code?: unknown }
  return typeof code === 'string' && Object.hasOwn(REASONS, code) ? REASONS[code] : undefined
}

/** Like `knownFileReason`, but falls back to the error's message. */
export function fileReason(thrown: unknown): string {
  const { message } = thrown as { message?: string }
  return knownFileReason(thrown) ?? message ?? String(thrown)
}
