export const UUID = '1234abcd-12ab-34cd-56ef-1234567890ab'
export const MRK = `mrk-${'0123456789abcdef'.repeat(2)}`
export const KEY_ARN = `arn:aws:kms:eu-west-1:111122223333:key/${UUID}`
export const ALIAS_ARN = 'arn:aws:kms:eu-west-1:111122223333:alias/team/sign_1-a'
