import { checkUrl } from '../apiserver/configuration/client-config.ts'
import { ObjectField } from '../apiserver/kinds/validation/field.ts'
import { causeText, type FieldError } from '../apiserver/status.ts'

/** All errors that the API server's validation reports for a webhook URL. */
export function urlErrors(url: string): string[] {
  const field = new ObjectField(url, 'clientConfig.url')
  checkUrl(field)
  return field.errors.map(causeWithoutToken)
}

/** The API server's text, but without what it quotes of a URL or path: that holds the cluster's token. */
export function causeWithoutToken(error: FieldError): string {
  if (!/clientConfig\.(url|service\.path)$/.test(error.path)) return causeText(error)
  return `${error.type}: ${error.detail?.replace(/: parse .*;/s, ';')}`
}
