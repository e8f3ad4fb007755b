version: 2
updates:
  - package-ecosystem: github-actions
    directories: [/, /infra/github-action]
    schedule: { interval: weekly }
    # A malicious release is usually withdrawn within days.
    cooldown: { default-days: 7 }
    groups:
      actions:
        patterns: ["*"]

  - package-ecosystem: npm
    directories: [/, /infra, /test/clients/sdks, /test/contract/runtimes/aws-client]
    schedule: { interval: weekly }
    cooldown: { default-days: 7 }
    versioning-strategy: increase
    groups:
      # The clients share their packages only when they are updated together.
      aws-sdk:
        patterns: ["@aws-sdk/*", "@smithy/*"]
      others:
        patterns: ["*"]
        exclude-patterns: ["@aws-sdk/*", "@smithy/*"]
        update-types: [minor, patch]
    ignore:
      # It stays on the oldest Node that the package accepts.
      - { dependency-name: "@types/node", update-types: ["version-update:semver-major"] }
